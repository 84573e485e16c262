/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a cluster that has lost data from the one that an observer followed: see replica/mirror/mirror.h. */
#include <sys/param.h>

#include "replica/mirror/mirror.h"
#include "store/object/profile.h"

/* After a compaction, the oldest known times are usually those of the two directories that every served cluster has. */
struct feed_moment origin_of_member(struct kv_view *view)
{
	int64_t compacted = kv_view_compacted(view);
	struct feed_moment origin = origin_at(view, compacted > ORIGIN_FIRST_CHANGE ? compacted : ORIGIN_FIRST_CHANGE);
	const struct bytes prefixes[] = {BYTES_LITERAL("/"), BYTES_LITERAL(PROFILE_PREFIX)};
	for (size_t at = 0; at < sizeof prefixes / sizeof *prefixes; at++) {
		struct kv_directory directory;
		if (kv_directory(view, prefixes[at], &directory) == ERR_OK &&
		    directory.create_revision < origin.revision)
			origin = (struct feed_moment){directory.create_revision, directory.create_time_ns};
	}
	return origin;
}

struct feed_moment origin_at(struct kv_view *view, int64_t revision)
{
	struct feed_moment moment = {.revision = revision};
	if (revision < ORIGIN_FIRST_CHANGE || revision < kv_view_compacted(view) || revision > kv_view_revision(view) ||
	    kv_revision_time(view, revision, &moment.time_ns) != ERR_OK)
		return (struct feed_moment){0};
	return moment;
}

/*
 * An older upstream sends no time. Then a profile is used, because a mirror always has one. Its own time can be too
 * early: a history imported from an etcd snapshot has the time of the import. The mirror's latest time never is.
 */
struct feed_moment origin_seen_by_mirror(struct kv_view *view)
{
	const struct feed_moment reached = origin_reached_by_mirror(view);
	if (reached.time_ns != 0)
		return reached;
	AUTO_ARENA struct arena arena = {0};
	struct profile *profiles = NULL;
	size_t count = 0;
	if (profile_list(view, &arena, &profiles, &count) != ERR_OK || count == 0)
		return (struct feed_moment){0};
	const struct feed_moment latest = origin_at(view, kv_view_revision(view));
	return (struct feed_moment){profiles[0].revision, MAX(profiles[0].time_ns, latest.time_ns)};
}

bool origin_contradicts(struct feed_moment origin, struct feed_moment seen)
{
	return origin.revision >= ORIGIN_FIRST_CHANGE && origin.revision <= seen.revision &&
	       origin.time_ns > seen.time_ns;
}
