/* SPDX-License-Identifier: Apache-2.0 */
/* Waiting reads: on a leader for a round (thesis §6.4), on a follower for the leader's answer. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	/* More reads are refused. The driver lets many readers share one read. */
	RAFT_READS_MAX = 4096,
	/* The maximum of rounds that reads begin before the first one is confirmed. Later reads share the next
	 * round. */
	RAFT_READ_ROUNDS_MAX = 8,
};

struct raft_waiting_read {
	uint64_t read_id; /* the id that the driver, or the asking member, gave it */
	uint64_t from;    /* the member that asks; 0: this one */
	uint64_t index;   /* leader: the answer after the confirmation */
	uint64_t round;   /* leader: the round that confirms it; 0: it has not begun */
	uint64_t wire_id; /* follower: the id in the request to the leader */
	/* follower: the times of giving up and of the next request */
	uint64_t until_ms, again_ms;
	bool needs_quorum; /* see struct raft_event */
};

struct raft_reads {
	struct raft_waiting_read *items;
	size_t count, capacity;
	uint64_t next_wire_id; /* starts at a random number, so that answers from before a restart match nothing */
};

void raft_reads_init(struct raft_reads *reads, uint64_t first_wire_id);
void raft_reads_fini(struct raft_reads *reads);
/* False: there are too many reads. */
bool raft_reads_add(struct raft_reads *reads, struct raft_waiting_read read);
struct raft_waiting_read raft_reads_take(struct raft_reads *reads, size_t nth);
