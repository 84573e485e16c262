/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The proposals of this node that have no answer yet. Each is tried (handed to a leader) until this node applies it or
 * its deadline comes. Thread-safe. Completions run only in the functions that say so, and never with the mutex held.
 *
 *     preparing --pending_queue--> queued --pending_take--> tried --pending_finish--> (answered)
 *                                    ^                        |
 *                                    +------ refused, dead, ---+   or doubtful: unanswered, or another leader came
 *
 * Invariants:
 *  1. A proposal is answered exactly once.
 *  2. The answer says that a proposal was not applied only if none of its tries can still be applied: each was refused,
 *     or is dead (another entry was applied at its index), or there was none. A try without an answer makes the
 *     proposal doubtful for good.
 *  3. done_below never exceeds the sequence of a proposal without an answer.
 */
#pragma once

#include "base/err.h"
#include "replica/loop/entry.h"
#include "replica/types.h"
#include "store/kv.h"

enum {
	PENDING_COUNT_MAX = 8192,      /* the state machine remembers more outcomes per session */
	PENDING_BYTES_MAX = 512 << 20, /* of commands; room for a few values of the maximum size */
	PENDING_GATHER_MS = 20,
	PENDING_QUIET_MS = 1,
	PENDING_TAKE_MAX = 512,          /* proposals handed on at once */
	PENDING_TAKE_BYTES_MAX = 1 << 20 /* one proposal always fits */
};

struct pending;
/* `member`: this node. */
struct pending *pending_new(uint64_t member);
void pending_free(struct pending *pending); /* nothing is pending */

/* Gives the command a sequence, and queues it. It gets the session now, or once there is one. ERR_BUSY, ERR_STOPPED,
 * ERR_TOO_LARGE. ON_ANY_THREAD */
enum err pending_add(struct pending *pending, const struct kv_command *command, uint64_t deadline_ns,
                     replica_proposed done, void *argument);

/* ---- the session ---- */

uint64_t pending_session(struct pending *pending);
/* Queues the command that opens a session, unless there is a session or such a command is under way. The command itself
 * has no session. `done` gets the result, and must pass it to pending_session_opened(). */
void pending_session_ask(struct pending *pending, replica_proposed done, void *argument);
void pending_session_opened(struct pending *pending, uint64_t session);

/* ---- tries: by the raft role ---- */

struct pending_try {
	uint64_t attempt;
	struct blob *command;    /* the caller gets a reference */
	uint64_t shown_until_ns; /* with kv_command.is_shown: the deadline; otherwise 0 */
};
/* A batch costs each member a sync and some messages, whatever its size. So the queue waits until half of the recent
 * writers have a proposal in it, and one or two writers never wait. A larger share would make the batches grow without
 * end when proposals arrive at a steady rate. The wait ends PENDING_GATHER_MS after the last batch was taken, or when
 * that batch is answered and nothing has happened for PENDING_QUIET_MS.
 *
 * Returns the time at which the caller must ask again; 0: the queue does not wait. */
uint64_t pending_gathers_until(struct pending *pending, uint64_t now_ns);
/* True: the queue still waits, so a new proposal need not wake the raft role. ON_ANY_THREAD */
bool pending_is_awaited(struct pending *pending);
/* Queued proposals that can be tried now, in order. */
size_t pending_take(struct pending *pending, uint64_t now_ns, struct pending_try tries[PENDING_TAKE_MAX]);
void pending_accepted(struct pending *pending, uint64_t attempt, uint64_t index, uint64_t term);
void pending_refused(struct pending *pending, uint64_t attempt);
/* Another member leads in `term`. Every try that this leader has not accepted is doubtful, and repeated. */
void pending_leader_changed(struct pending *pending, uint64_t term);

/* This node's progress in the log. It will apply the entries up to `committed`, whatever the other members do. The
 * completions up to `applied` have all run. */
struct pending_progress {
	uint64_t applied, committed;
};
/* Handles time and progress. Answers proposals that are past their deadline, except those at a committed index: their
 * outcome is known once they are applied. Repeats tries that got no answer since unanswered_since_ns, or that are dead
 * at or below `applied`. Returns the next deadline, or UINT64_MAX. Calls completions. */
uint64_t pending_review(struct pending *pending, uint64_t now_ns, uint64_t unanswered_since_ns,
                        const struct pending_progress *progress, enum err why_not);
/* Refuses new proposals, and answers all. Calls completions. */
void pending_stop(struct pending *pending);

/* ---- outcomes: by the apply role ---- */

bool pending_is_empty(struct pending *pending);
/* The sequence of the proposal to which an applied command of this member belongs; 0: nobody here waits for it. */
uint64_t pending_match(struct pending *pending, uint64_t session, uint64_t sequence);
uint64_t pending_match_session(struct pending *pending, uint64_t nonce);
/* Answers the proposal with the result, which is taken. If its session has expired, it is tried again in a new one.
 * Calls its completion. */
void pending_finish(struct pending *pending, uint64_t sequence, struct kv_result *result);

/* Call it after a snapshot replaced the state. Calls fn for each (session, sequence) that was tried. ERR_OK:
 * *ret_result is the answer. ERR_NOT_FOUND: not applied yet. Anything else: the outcome is unknown. Calls
 * completions. */
typedef enum err (*pending_outcome)(void *argument, uint64_t session, uint64_t sequence, struct kv_result **ret_result);
void pending_skipped(struct pending *pending, pending_outcome fn, void *argument);

size_t pending_count(struct pending *pending);
/* The number of proposals that were given up at their deadline since the start. */
uint64_t pending_failed(struct pending *pending);
/* Of the transactions that were applied, or given up at their deadline. */
struct replica_latency pending_latency(struct pending *pending);
