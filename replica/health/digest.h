/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Learners have no connections to each other (replica/node/topology.h). So each one subscribes to a voter, which
 * forwards the statuses of the others in digests. This is the voter's table: the latest status of each learner, and who
 * subscribes. It sends nothing itself. Thread-safe.
 *
 * Invariants:
 *  1. A subscriber gets the whole table first, and again after a message to it may have been lost. Then it gets news.
 *  2. A learner's status is news at most once in DIGEST_TURN_MS times the number of learners. So a subscriber gets at
 *     most 50 statuses a second, however many learners and saves there are.
 *  3. The exceptions are news at once: a learner is new, is silent, is back, or has closed a file.
 *  4. An entry has nothing that consensus or the scrub acts on, and no field that this program does not know.
 */
#pragma once

#include "base/arena.h"
#include "raft/raft.h"
#include "replica/peer/peer.h"

enum {
	DIGEST_TURN_MS = 20,
	/* An entry counts for this long after the next one was due: the time to notice that the voter is gone, and to
	 * subscribe to another one. */
	DIGEST_GRACE_MS = 6000,
	DIGEST_VALID_MS_MAX = LIMIT_MEMBERS * DIGEST_TURN_MS + DIGEST_GRACE_MS,
	/* For closes between two rounds, to all subscribers together. Further ones wait for the next round. */
	DIGEST_URGENT_BYTES_MAX = 1 << 20,
};

/* A status as it came to the voter. */
struct digest_status {
	uint64_t member, heard_ns;
	const Peer__Status *status;
	uint64_t commit; /* that the voter knew then */
	bool is_late;    /* as in replica_member_status */
};

/* A digest, and the members to send it to. In the arena. */
struct digest_batch {
	Peer__Digest digest;
	uint64_t *to;
	size_t count;
};

struct digest_round {
	struct digest_batch whole, news;
};

struct digests;
struct digests *digests_new(void);
void digests_free(struct digests *digests); /* NULL is allowed */

/* Notes a learner's status. Returns what cannot wait for the next round; usually it is for nobody. */
struct digest_batch digests_heard(struct digests *digests, const struct digest_status *heard, struct arena *arena);
/* Messages to this member may have been lost. */
void digests_lost(struct digests *digests, uint64_t member);
/* Forgets all members except the learners of this configuration. */
void digests_keep(struct digests *digests, const struct raft_config *config);
/* The digests that are due. Call it a few times a second. */
struct digest_round digests_round(struct digests *digests, uint64_t now_ns, struct arena *arena);

/* The status in an entry; in the arena. NULL: the entry is invalid. */
Peer__Status *digest_entry_status(const Peer__DigestEntry *entry, struct arena *arena);
