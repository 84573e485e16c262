/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Answers that are gathered in memory before they are sent may be as large as the store, so all of a node share a
 * limit. An answer that does not fit waits until clients have read others.
 *
 *     small ──> large, if it has the turn ──> gathered
 *       │          │ ^
 *       '──waits <─┘ │
 *            '───────'
 *
 * 1. Only one large answer is gathered at a time. So it can always be completed, and no two wait for memory that the
 *    other holds.
 * 2. Answers that wait for the turn are small. A quarter of the limit is added for them, and another for the small
 *    ones.
 *
 * On the api role.
 */
#pragma once

#include "api/rpc/call.h"

enum {
	GATHERING_SMALL_BYTES = 512 << 10, /* one piece that was read, and the next */
	GATHERING_WAIT_MS_MAX = 60 * 1000, /* a client may stop reading for as long */
};

/* Embedded in the row's state of a call. */
struct gathering {
	struct tick tick; /* added while it waits */
	struct rpc_call *call;
	size_t bytes, waiting_bytes; /* held; of these, counted as waiting for the turn */
	uint64_t waits_ns;           /* since when it waits; 0: it does not */
	void (*go_on)(struct gathering *gathering);
};

/* The totals of this node. */
struct gatherings {
	const struct gathering *turn; /* the answer that may be large; NULL: none */
	size_t waiting_bytes;         /* held by answers that wait for the turn */
};

/* go_on: called after gathering_add() returned false, when there is room, unless the call has ended. */
void gathering_begin(struct gathering *gathering, struct rpc_call *call, void (*go_on)(struct gathering *gathering));
/* Adds `size` bytes. False: the answer waits, or the call is finished because the answer exceeds the limit. */
[[nodiscard]] bool gathering_add(struct gathering *gathering, size_t size);
/* The answer is complete: the next one may have the turn. Its bytes stay counted. */
void gathering_done(struct gathering *gathering);
/* The call has ended. */
void gathering_end(struct gathering *gathering);
