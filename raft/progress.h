/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The leader's knowledge of one member, and the messages in flight to it.
 *
 *              accepted                    rejected, or the connection is gone
 *     PROBE ------------> REPLICATE ---------------------------------------> PROBE
 *       |                     |
 *       +---------+-----------+   the entries that it needs are trimmed, or its log is damaged
 *                 v
 *             SNAPSHOT ----> PROBE  it has installed the snapshot or a later one, or the snapshot could not be made
 *
 * PROBE sends one message, and waits for its answer or the answer to the next heartbeat. REPLICATE advances `next` as
 * it sends, within the limits in flight. SNAPSHOT sends no entries.
 *
 * Invariants:
 *  1. match < next.
 *  2. Within a term of the leader, match only grows. There are two exceptions: the member says that its log is damaged,
 *     or it rejects the probe of the very entry that it had acknowledged.
 *  3. Only REPLICATE has messages in flight.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raft/quorum.h"
#include "raft/raft.h"

enum raft_progress { RAFT_PROBE, RAFT_REPLICATE, RAFT_SNAPSHOTTING };

struct raft_inflight {
	uint64_t last;
	size_t size_bytes;
};

/* The snapshot for a member in SNAPSHOT. */
struct raft_offer {
	bool asked;           /* the driver has been asked for it */
	uint64_t index, term; /* index 0: the snapshot is not ready yet */
	uint8_t *payload;     /* owned */
	size_t payload_size;
	uint64_t again_ms; /* when to repeat the request to the driver, or the offer to the member */
	/* the member's log is damaged, and it needs everything up to repair_index; 0: the log is not damaged */
	uint64_t repair_id;
	uint64_t repair_index;
};

struct raft_peer {
	uint64_t id;
	enum raft_ballot ballot; /* its answer to this candidacy */
	uint64_t match, next;
	enum raft_progress progress;
	bool paused;          /* PROBE: a message is under way */
	bool ask;             /* REPLICATE: send an append, even an empty one, to learn which entries the member has */
	uint64_t commit_sent; /* the greatest commit index that was sent to it */
	uint64_t heard_ms;    /* the time of its last message in this term */
	bool parted;          /* the connection broke, and the member has sent nothing since */
	uint64_t round_acked;
	bool is_slow;                   /* A quorum confirmed the last round without it. */
	struct raft_inflight *inflight; /* a ring */
	size_t inflight_capacity, inflight_head, inflight_count, inflight_bytes;
	struct raft_offer offer;
};

struct raft_peers {
	struct raft_peer *items; /* the members of the current configuration, ascending */
	size_t count;
};

void raft_peers_fini(struct raft_peers *peers);
struct raft_peer *raft_peers_find(const struct raft_peers *peers, uint64_t id); /* or NULL */
struct raft_peer *raft_peers_get(const struct raft_peers *peers, uint64_t id);  /* `id` must be a member */
/* Adopts the members of the configuration. Old members keep their state. New ones start at `next`, and count as
 * heard now. */
void raft_peers_follow(struct raft_peers *peers, const struct raft_config *config, uint64_t next, uint64_t now_ms,
                       size_t inflight_max);
/* Forgets the state of all members, for a new role. */
void raft_peers_reset(struct raft_peers *peers, uint64_t next, uint64_t now_ms);

void raft_peer_probe(struct raft_peer *peer);
void raft_peer_replicate(struct raft_peer *peer);
void raft_peer_snapshot(struct raft_peer *peer);
/* Sets the snapshot to offer. The payload is copied. Index 0: there is none. */
void raft_peer_offer(struct raft_peer *peer, uint64_t index, uint64_t term, struct bytes payload);

/* True if match grew. */
bool raft_peer_accepted(struct raft_peer *peer, uint64_t index);
/* The entry at `rejected` did not match; `hint` is the last one that could. False: the answer is outdated. */
bool raft_peer_rejected(struct raft_peer *peer, uint64_t rejected, uint64_t hint);

void raft_peer_sent(struct raft_peer *peer, uint64_t last, size_t size_bytes);
bool raft_peer_is_full(const struct raft_peer *peer, size_t inflight_bytes_max);
/* Frees one place in flight. A message may have been lost, and otherwise nothing more would be sent. */
void raft_peer_free_oldest(struct raft_peer *peer);
void raft_peer_holds(const struct raft_peer *peer);
