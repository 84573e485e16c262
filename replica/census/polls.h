/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rollouts that a member collects answers for. A poll keeps the newest answer of each observer, unread. Members
 * that only read have polls and memory of their own, so they can neither see nor push out the answers to others.
 */
#pragma once

#include "base/map.h"
#include "replica/census/record.h"

enum {
	POLLS_MAX = 64,
	POLLS_OF_READERS_MAX = 4,
	POLLS_BYTES_MAX = 128 << 20, /* of all answers; readers have a quarter of that besides */
	POLL_SMALL_BYTES = 512,      /* larger answers may use only half of the memory */
	POLL_IDLE_MS = 10000,        /* then its command has ended */
	POLL_READER_MS = 1000, /* between two new polls of readers: each makes the followers of all machines work */
	POLL_AGAIN_MS = 15,    /* between two questions of a poll, */
	POLL_OBSERVERS_PER_MS = 20, /* and a millisecond more for so many observers */
};

struct poll {
	uint64_t asker, command; /* the member, and the id that it has chosen */
	uint64_t question;       /* the id that observers get; 0: this place is free */
	int64_t used_ms, due_ms;
	struct map answers; /* by census_hash() */
};

/* {0} has none. */
struct polls {
	struct poll all[POLLS_MAX + POLLS_OF_READERS_MAX];
	size_t bytes, reader_bytes;
	int64_t reader_due_ms;
};

/* Finds the poll, or begins it with the id `fresh`, in place of the one that was idle longest. NULL: it is too early
 * for a reader. */
struct poll *polls_open(struct polls *polls, uint64_t asker, const struct census_question *rollout, uint64_t fresh,
                        int64_t now_ms);
/* Whether the question is to be sent again now. */
bool poll_take_turn(struct poll *poll, size_t observers, int64_t now_ms);
/* If the answer does not fit, the observer has none. */
void polls_put(struct polls *polls, uint64_t observer, const struct census_answer *answer);
/* Empty: none. Lent until the polls change. */
struct bytes poll_answer(const struct poll *poll, uint64_t observer);
void polls_expire(struct polls *polls, int64_t now_ms);
void polls_fini(struct polls *polls);
