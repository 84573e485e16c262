/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A voter that is running, but does not accept this member, may have gone on alone after `etcfs recover`. If it has
 * also revoked this member's certificate, the two never get to compare their cluster ids. So every refusal counts.
 *
 * The evidence is gone once that machine is switched off. Therefore the file DATA/refused keeps it, until this member
 * has a leader again. Meanwhile, a recovery here cannot claim to have every change.
 */
#include <errno.h>
#include <unistd.h>

#include "base/file.h"
#include "replica/health/health.h"
#include "replica/node/node.h"

static const char *refused_path(const struct replica *replica, struct arena *arena)
{
	return arena_format(arena, "%s/" REFUSED_FILE, replica->options.data_directory);
}

static bool refused_now(struct replica *replica, enum refusal_evidence least)
{
	AUTO_ARENA struct arena arena = {0};
	uint64_t *voters = NULL;
	size_t count = replica_voters(replica, &arena, &voters);
	for (size_t at = 0; at < count; at++) {
		const struct refusal *refusal = transport_trouble(replica->transport, voters[at]);
		if (refusal != NULL && refusal->evidence >= least)
			return true;
	}
	return false;
}

void refused_load(struct replica *replica)
{
	AUTO_ARENA struct arena arena = {0};
	atomic_store(&replica->was_refused, access(refused_path(replica, &arena), F_OK) == 0 || errno != ENOENT);
}

void refused_review(struct replica *replica)
{
	AUTO_ARENA struct arena arena = {0};
	bool was = atomic_load(&replica->was_refused);
	bool is = atomic_load(&replica->shown.leader) == 0 && (was || refused_now(replica, REFUSAL_ANSWERED));
	if (is == was)
		return;
	const char *path = refused_path(replica, &arena);
	if (is) {
		enum err err = file_replace(path, BYTES_LITERAL("another voter has refused this member\n"), 0600);
		(void)err; /* logged; this process still remembers it */
	} else if (unlink(path) == 0) {
		enum err err = file_sync_directory(replica->options.data_directory);
		(void)err; /* logged; the next leader removes it again */
	}
	atomic_store(&replica->was_refused, is);
}

bool refused_since_leader(struct replica *replica)
{
	return atomic_load(&replica->was_refused) || refused_now(replica, REFUSAL_UNCLEAR);
}
