/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides when read barriers have failed for so long that it counts as an outage (outage.h). It is pure: the caller
 * passes the time of the steady clock.
 *
 * The wait starts with the first barrier that is not answered, and lasts OUTAGE_ELECTION_TIMEOUTS. Two events show that
 * the silence may have another cause than a lost quorum, and start the wait again:
 *
 *  - This process did not run for a while, so it could neither send requests nor read answers.
 *  - The Raft term has grown. A candidate raises it only after a majority has answered its pre-vote, so an election is
 *    in progress that can succeed.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum {
	OUTAGE_ELECTION_TIMEOUTS = 3, /* An election begins within two timeouts of the leader's death. */
	OUTAGE_PAUSE_MS = 700,        /* A longer gap between two observations means that the process was paused. */
	OUTAGE_RESTARTS_MAX = 3,      /* Programs must not wait for ever on a machine that stalls all the time. */
};

struct outage_timer {
	uint64_t wait_ns;      /* The length of the wait. */
	uint64_t due_ns;       /* When the wait ends, or 0 if no barrier is unanswered. */
	unsigned restarts;     /* How often this wait has started again. */
	uint64_t passed_ns;    /* When a barrier last passed. */
	uint64_t observed_ns;  /* When outage_timer_observe() was last called. */
	uint64_t term;         /* The term at that time. */
	uint64_t disturbed_ns; /* When a pause or a new term was last noticed. */
};

/* Call this several times within OUTAGE_PAUSE_MS, and before outage_timer_expires(). */
void outage_timer_observe(struct outage_timer *timer, uint64_t now_ns, uint64_t term);
/* A request that began at this time needs a barrier. Returns the deadline for that barrier. */
uint64_t outage_timer_start(struct outage_timer *timer, uint64_t begun_ns);
void outage_timer_pass(struct outage_timer *timer, uint64_t now_ns);
/* A barrier has timed out. Returns true if that makes it an outage; otherwise the caller tries again. */
bool outage_timer_expires(struct outage_timer *timer, uint64_t now_ns);
