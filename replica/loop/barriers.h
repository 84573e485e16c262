/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Readers that wait for a read barrier. A reader first waits for a round: the leader is asked for a read index, for all
 * readers that came before the round began (thesis §6.4). Then it waits until the state is applied up to that index.
 * Thread-safe. `ready` runs exactly once per reader, only in the functions that say so, and never with the mutex held.
 */
#pragma once

#include "base/err.h"
#include "replica/types.h"

enum {
	BARRIERS_WAITERS_MAX = 65536, /* requests of the kernel and of clients, which have limits of their own */
	BARRIERS_ROUNDS_MAX = 2,      /* under way at once: the next one is requested while one is being answered */
};

struct barriers;
struct barriers *barriers_new(void);
void barriers_free(struct barriers *barriers); /* no reader waits */

struct barriers_waiter {
	uint64_t came_ns; /* steady clock; a round that began at an older time does not serve this reader */
	uint64_t deadline_ns;
	replica_ready ready;
	void *argument;
	bool needs_quorum; /* A lease is not enough. */
};
/* Waits for the next round. ERR_BUSY, ERR_STOPPED. ON_ANY_THREAD */
enum err barriers_add(struct barriers *barriers, const struct barriers_waiter *waiter);
/* Waits only for applied >= index. The caller then calls barriers_applied() once. ON_ANY_THREAD */
enum err barriers_add_at(struct barriers *barriers, const struct barriers_waiter *waiter, uint64_t index);

/* ---- by the raft role ---- */

/* True if a reader that came at or before now_ns waits for a round, and another round may begin. */
bool barriers_want_round(struct barriers *barriers, uint64_t now_ns);
/* Begins a round for the readers that came by now_ns. The core's answer may depend on this time (a lease that was still
 * valid), and the thread may have been paused since it read the clock. So later readers wait for the next round.
 * Returns whether one of the round's readers needs a quorum. */
bool barriers_begin(struct barriers *barriers, uint64_t read_id, uint64_t now_ns);
/* err other than ERR_OK: the readers wait for another round. An unknown round is ignored. */
void barriers_resolved(struct barriers *barriers, uint64_t read_id, enum err err, uint64_t index);
/* Answers readers that are past their deadline. Gives up rounds that began at or before begun_ns: their readers wait
 * for another one. A reader with a committed index waits until this node has applied it, even past its deadline.
 * Returns the next deadline, or UINT64_MAX. Calls `ready`. */
uint64_t barriers_review(struct barriers *barriers, uint64_t now_ns, uint64_t begun_ns, uint64_t committed);
/* Answers all readers. Calls `ready`. */
void barriers_drop(struct barriers *barriers, enum err why);
/* The same, and refuses new readers. */
void barriers_stop(struct barriers *barriers, enum err why);

/* ---- by the raft or apply role ---- */

/* The state is applied up to this index: answers the readers that wait for it. Calls `ready`. */
void barriers_applied(struct barriers *barriers, uint64_t applied);

size_t barriers_count(struct barriers *barriers);
