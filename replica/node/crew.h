/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A crew of threads that share duties. At most one thread at a time does a duty, and any thread can do it. A thread
 * that finds work finishes it: the one that stepped the core also writes the log, steps the core again and applies. It
 * wakes another thread only when there is more to do at the same time. So a lone proposal costs one hand-over in and
 * one out, where a thread per role would need five; and a duty that blocks (a sync) never keeps the others from being
 * done.
 *
 * A thread from outside that brings work can do it as a guest, and so save the hand-over in: see crew_help().
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* In the order of preference. The disk must not idle. Results free waiters only after the core has continued. */
enum crew_duty { CREW_LOG, CREW_RAFT, CREW_APPLY, CREW_DUTIES };

/* The duties that a guest may do. */
enum crew_reach {
	CREW_REACH_NONE,
	CREW_REACH_RAFT, /* one run of the raft duty, which does not write to the disk */
	CREW_REACH_ALL,  /* up to CREW_GUEST_RUNS_MAX runs of any duty: a stalled disk may keep the thread */
};

/* A follower needs five runs for a message: raft, log, raft, apply, raft. Under load, work never ends by itself. */
enum { CREW_GUEST_RUNS_MAX = 8 };

struct crew;
typedef void (*crew_work)(void *argument);

/* Runs nothing until crew_start(). One call of work[duty](argument) serves all crew_want() since the last one began. */
struct crew *crew_new(const crew_work work[CREW_DUTIES], void *argument);
void crew_start(struct crew *crew);
/* Begins no more duties. Returns when all threads have ended, and no guest is in a duty. */
void crew_stop(struct crew *crew);
void crew_free(struct crew *crew);

/* Says that the duty has something to do. ON_ANY_THREAD */
void crew_want(struct crew *crew, enum crew_duty duty);
/* As crew_want(), but wakes no thread: the caller calls crew_help() soon. ON_ANY_THREAD */
void crew_note(struct crew *crew, enum crew_duty duty);
/* Does the wanted duties that are free and within reach on the calling thread, and wakes the crew for the others. Never
 * waits for a duty that another thread has. Does nothing unless the crew is running. Call it outside of duties, and
 * without any lock: completions run in it. ON_ANY_THREAD */
void crew_help(struct crew *crew, enum crew_reach reach);
/* Requests CREW_RAFT at that time (clock_steady_ns()). Replaces the earlier time. By the raft duty. */
void crew_wake_at(struct crew *crew, uint64_t time_ns);
/* Ends the process if the calling thread does not hold the duty while the crew is running. */
void crew_check(struct crew *crew, enum crew_duty duty);
