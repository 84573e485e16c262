/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/mirror/timeline.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/crc32c.h"
#include "base/cursor.h"
#include "base/file.h"
#include "base/memory.h"
#include "base/proto.h"
#include "replica/mirror/mirror.h"
#include "replica/mirror/piece.pb-c.h"

enum {
	TIMELINE_PAUSE_NS_MIN = 250 * 1000 * 1000, /* no rollback is faster */
	TIMELINE_START_FACTOR = 1000, /* most rollbacks include a start of the daemon, and few other pauses do */
	TIMELINE_FILE_BYTES_MAX = 64 << 10,
	TIMELINE_FILE_MODE = 0600,
};

struct timeline {
	char *path;
	int64_t started_ns;
	int64_t saved_revision;  /* `last` in the file */
	pthread_mutex_t mutex;   /* for the rest */
	struct feed_moment last; /* all pauses up to here have been considered */
	struct timeline_moments moments;
	int64_t weights[TIMELINE_MOMENTS_MAX]; /* of the pause before each moment */
};

/* ---- pauses ---- */

static double timeline_significance(const struct timeline *timeline, size_t at, int64_t now_ns)
{
	return (double)timeline->weights[at] / ((double)now_ns - (double)timeline->moments.all[at].time_ns + 1);
}

/* Drops the pause that is shortest for its age. */
static void timeline_make_room(struct timeline *timeline, int64_t now_ns)
{
	struct timeline_moments *moments = &timeline->moments;
	size_t least = 0;
	for (size_t at = 1; at < moments->count; at++)
		if (timeline_significance(timeline, at, now_ns) < timeline_significance(timeline, least, now_ns))
			least = at;
	for (moments->count--; least < moments->count; least++) {
		moments->all[least] = moments->all[least + 1];
		timeline->weights[least] = timeline->weights[least + 1];
	}
}

static void timeline_add(struct timeline *timeline, struct feed_moment change)
{
	int64_t pause_ns = change.time_ns - timeline->last.time_ns;
	bool has_start = timeline->last.time_ns < timeline->started_ns && change.time_ns >= timeline->started_ns;
	if (pause_ns < TIMELINE_PAUSE_NS_MIN)
		return;
	if (timeline->moments.count == TIMELINE_MOMENTS_MAX)
		timeline_make_room(timeline, change.time_ns);
	timeline->weights[timeline->moments.count] = has_start ? pause_ns : pause_ns / TIMELINE_START_FACTOR;
	timeline->moments.all[timeline->moments.count++] = change;
}

static struct feed_moment timeline_last(struct timeline *timeline)
{
	pthread_mutex_lock(&timeline->mutex);
	const struct feed_moment last = timeline->last;
	pthread_mutex_unlock(&timeline->mutex);
	return last;
}

/* Does nothing if another thread has already moved on from that revision. */
static void timeline_advance(struct timeline *timeline, int64_t from, struct feed_moment to, bool may_follow_pause)
{
	pthread_mutex_lock(&timeline->mutex);
	if (timeline->last.revision == from) {
		if (may_follow_pause)
			timeline_add(timeline, to);
		timeline->last = to;
	}
	pthread_mutex_unlock(&timeline->mutex);
}

void timeline_note(struct timeline *timeline, struct feed_moment change)
{
	timeline_advance(timeline, change.revision - 1, change, true);
}

/* A galloping search skips stretches that are too short for their age, so it needs only a few thousand reads. */
void timeline_extend(struct timeline *timeline, struct kv_view *view)
{
	const int64_t first = MAX(kv_view_compacted(view), ORIGIN_FIRST_CHANGE), end = kv_view_revision(view);
	struct feed_moment last = timeline_last(timeline);
	const int64_t end_ns = last.revision < end ? origin_at(view, end).time_ns : 0;
	for (int64_t step = 1; last.revision < end; last = timeline_last(timeline)) {
		int64_t next = MAX(last.revision + 1, first);
		const struct feed_moment to = origin_at(view, MIN(next + step - 1, end));
		if (to.revision == 0)
			return;
		int64_t short_ns = MAX(TIMELINE_PAUSE_NS_MIN, (end_ns - to.time_ns) / TIMELINE_MOMENTS_MAX);
		bool is_short = to.time_ns - last.time_ns < short_ns;
		if (is_short || to.revision == next)
			timeline_advance(timeline, last.revision, to, !is_short);
		step = is_short ? MIN(2 * step, end) : MAX(step / 2, 1);
	}
}

void timeline_copy(struct timeline *timeline, struct timeline_moments *ret_moments)
{
	pthread_mutex_lock(&timeline->mutex);
	*ret_moments = timeline->moments;
	pthread_mutex_unlock(&timeline->mutex);
}

/* ---- the file ---- */

/* A failure is logged, and the next compaction or stop tries again. */
static void timeline_save(struct timeline *timeline)
{
	int64_t revisions[TIMELINE_MOMENTS_MAX], times_ns[TIMELINE_MOMENTS_MAX];
	Mirror__Timeline message = {.base = PROTO_BASE(mirror__timeline),
	                            .revisions = revisions,
	                            .times_ns = times_ns,
	                            .weights = timeline->weights};
	AUTO_BUFFER struct buffer content;
	buffer_init(&content, TIMELINE_FILE_BYTES_MAX);
	pthread_mutex_lock(&timeline->mutex);
	message.n_revisions = message.n_times_ns = message.n_weights = timeline->moments.count;
	for (size_t at = 0; at < timeline->moments.count; at++) {
		revisions[at] = timeline->moments.all[at].revision;
		times_ns[at] = timeline->moments.all[at].time_ns;
	}
	message.last_revision = timeline->saved_revision = timeline->last.revision;
	message.last_time_ns = timeline->last.time_ns;
	AUTO_FREE uint8_t *packed = memory_new(mirror__timeline__get_packed_size(&message) + 1);
	buffer_put(&content, bytes_of(packed, mirror__timeline__pack(&message, packed)));
	pthread_mutex_unlock(&timeline->mutex);
	buffer_put_u32(&content, crc32c(0, buffer_bytes(&content)));
	enum err ignored = file_replace(timeline->path, buffer_bytes(&content), TIMELINE_FILE_MODE);
	(void)ignored;
}

/* NULL: the file is missing or damaged. */
static const Mirror__Timeline *timeline_read(const char *path, struct arena *arena)
{
	ProtobufCAllocator allocator = proto_allocator(arena);
	struct bytes content;
	if (file_read(path, TIMELINE_FILE_BYTES_MAX, arena, &content) != ERR_OK || content.size < sizeof(uint32_t))
		return NULL;
	const struct bytes packed = bytes_of(content.data, content.size - sizeof(uint32_t));
	struct cursor checksum = cursor_over(bytes_from(content, packed.size));
	if (cursor_u32(&checksum) != crc32c(0, packed))
		return NULL;
	const Mirror__Timeline *message = mirror__timeline__unpack(&allocator, packed.size, packed.data);
	if (message == NULL || message->n_revisions > TIMELINE_MOMENTS_MAX)
		return NULL;
	return message->n_times_ns == message->n_revisions && message->n_weights == message->n_revisions ? message
	                                                                                                 : NULL;
}

/* After a crash, the store can be behind the file. The rest is then noted again when the log is applied. */
static void timeline_load(struct timeline *timeline, int64_t store_revision)
{
	AUTO_ARENA struct arena arena = {0};
	const Mirror__Timeline *message = timeline_read(timeline->path, &arena);
	if (message == NULL)
		return;
	for (size_t at = 0; at < message->n_revisions && message->revisions[at] <= store_revision; at++) {
		timeline->last = (struct feed_moment){message->revisions[at], message->times_ns[at]};
		timeline->weights[at] = message->weights[at];
		timeline->moments.all[timeline->moments.count++] = timeline->last;
	}
	if (message->last_revision <= store_revision)
		timeline->last = (struct feed_moment){message->last_revision, message->last_time_ns};
	timeline->saved_revision = timeline->last.revision;
}

void timeline_review(struct timeline *timeline, struct kv_view *view)
{
	timeline_extend(timeline, view);
	if (timeline->saved_revision < MIN(kv_view_complete_from(view), timeline_last(timeline).revision))
		timeline_save(timeline);
}

struct timeline *timeline_open(const char *path, struct kv_view *view, int64_t started_ns)
{
	struct timeline *timeline = memory_new(sizeof *timeline);
	timeline->path = memory_dup_string(path);
	timeline->started_ns = started_ns;
	timeline->last.revision = timeline->saved_revision = ORIGIN_FIRST_CHANGE - 1;
	pthread_mutex_init(&timeline->mutex, NULL);
	timeline_load(timeline, kv_view_revision(view));
	timeline_extend(timeline, view);
	return timeline;
}

void timeline_close(struct timeline *timeline)
{
	if (timeline == NULL)
		return;
	if (timeline->saved_revision < timeline->last.revision)
		timeline_save(timeline);
	pthread_mutex_destroy(&timeline->mutex);
	free(timeline->path);
	free(timeline);
}
