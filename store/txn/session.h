/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Proposal sessions remember which proposals were applied, and their outcomes (thesis §6.3). They are in memory, and in
 * rows of meta. The outcomes of each batch have one row, which is deleted when none of them is needed any more.
 *
 * Invariants:
 *  1. The content depends only on the applied entries.
 *  2. A session remembers all outcomes with a sequence >= its floor, at most SESSION_OUTCOMES_MAX.
 *  3. A member has at most one session.
 */
#pragma once

#include <pthread.h>

#include "base/map.h"
#include "store/mvcc/batch.h"

enum {
	/* More than any node has under way. A session with more forgets its lowest sequences. */
	SESSION_OUTCOMES_MAX = 16384,
	SESSIONS_MAX = 4096, /* former members leave one each; the oldest is dropped first */
};

struct outcome_row;
struct sessions {
	pthread_mutex_t lock;    /* the apply role writes, any thread reads */
	struct map sessions;     /* number -> struct session */
	struct outcome_row *row; /* of the current batch; NULL: none yet */
	struct buffer pending;   /* the outcomes in this row */
	uint64_t *dead_rows;     /* to be deleted with the next write */
	size_t dead_count, dead_capacity;
};

void sessions_init(struct sessions *sessions);
void sessions_fini(struct sessions *sessions);
/* Forgets everything, and reads the sessions of the view. ERR_CORRUPT, ERR_IO. */
enum err sessions_load(struct sessions *sessions, struct kv_view *view);

enum session_answer {
	SESSION_NEW,      /* not applied yet */
	SESSION_REPEATED, /* applied before: *ret_outcome has the outcome */
	SESSION_STALE,    /* the session is gone, or the outcome was forgotten after the answer */
};
/* ON_ANY_THREAD */
enum session_answer sessions_ask(struct sessions *sessions, uint64_t session, uint64_t sequence,
                                 struct row_outcome *ret_outcome);

/* The member that opened the session. 0: there is no such session. ON_ANY_THREAD */
uint64_t sessions_owner(struct sessions *sessions, uint64_t session);

/* Returns the number of a new session, and drops the member's earlier one. The same nonce returns the same session. */
uint64_t sessions_open(struct sessions *sessions, struct batch *batch, uint64_t member, uint64_t nonce);
/* Remembers the outcome of a new sequence in an existing session. done_below becomes the session's floor. */
void sessions_note(struct sessions *sessions, const struct row_outcome *outcome);
/* Adds the rows to a batch that is about to be written. */
void sessions_write(struct sessions *sessions, struct batch *batch);
