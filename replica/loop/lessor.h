/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts the time of the leases, on the leader. The caller passes the time. By the raft role alone.
 *
 * A new leader gives each lease the remaining time that the state says, plus a grace, which no checkpoint includes. The
 * state says that the full time is left, unless a checkpoint said less. Checkpoints are made as time passes, so leases
 * end even if leaders change often. To keep a lease with a checkpoint alive, a command must first clear the checkpoint;
 * the request is answered after that. Clients that renew in time cost no commands: they renew before half of the time
 * has passed, and a lease that was kept alive gets no checkpoint until then.
 *
 *     steady --lessor_next--> under way (a checkpoint, a clearing, or its end) --applied--> steady, or gone
 *                                  '------ refused ------> steady
 *
 * Invariants:
 *  1. A lease that was answered as kept alive does not end before its full time has passed since then. That holds for
 *     later leaders, too: at the time of the answer the state says that the full time is left, and no command under way
 *     says less.
 *  2. At most one command about a lease is under way.
 *
 * Source: etcd lease/lessor.go; docs/internals/decisions/0014-leases-are-counted-by-the-leader.md.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/kv.h"

enum {
	/* Ends of leases under way at once, and begun per second. Many leases that end together must not delay
	 * everybody else. */
	LESSOR_ENDING_MAX = 64,
	LESSOR_ENDS_PER_S = 2000,
	LESSOR_STEPS_MAX = 256, /* at once */
	/* The remaining time gets a checkpoint once it is this much below the state's. */
	LESSOR_CHECKPOINT_PARTS = 16, /* a fraction of the full time, so a lease ends even if no leader lasts, */
	LESSOR_CHECKPOINT_MS_MIN = 500,
	LESSOR_CHECKPOINT_MS_MAX = 60 * 1000, /* within these */
	LESSOR_CHECKPOINTS_MAX = 512,         /* during the life of a long lease */
};

struct lessor;
struct lessor *lessor_new(void);
void lessor_free(struct lessor *lessor);
/* Forgets all leases. Each lease that lessor_add() adds from now on gets this much more time than the state says. */
void lessor_begin(struct lessor *lessor, uint64_t grace_ms);
void lessor_clear(struct lessor *lessor);

/* Adds a lease from the state, when a leader begins. A known lease is ignored. */
void lessor_add(struct lessor *lessor, const struct kv_lease *lease, uint64_t now_ns);
/* An applied change, in order. */
void lessor_event(struct lessor *lessor, const struct kv_lease_event *event, uint64_t now_ns);

enum lessor_answer {
	LESSOR_ALIVE,
	LESSOR_GONE,
	LESSOR_LATER, /* ask again after more was applied */
};
struct lessor_time {
	int64_t ttl_s, left_ms; /* as granted; left: >= 0 */
};
enum lessor_answer lessor_keep_alive(struct lessor *lessor, int64_t id, uint64_t now_ns, struct lessor_time *ret_time);
enum lessor_answer lessor_look(const struct lessor *lessor, int64_t id, uint64_t now_ns, struct lessor_time *ret_time);

/* A command to propose now. */
struct lessor_step {
	int64_t id;
	bool ends;
	int64_t left_ms; /* for a checkpoint: the remaining time, or the full time to clear an earlier one */
};
/* Each step is under way from now on, until its event comes or it is refused. */
size_t lessor_next(struct lessor *lessor, uint64_t now_ns, struct lessor_step steps[LESSOR_STEPS_MAX]);
/* The steps come again, but not before this time. */
void lessor_refused(struct lessor *lessor, const struct lessor_step *steps, size_t count, uint64_t again_ns);
/* Time of the next proposal; UINT64_MAX: none. */
uint64_t lessor_wake_ns(const struct lessor *lessor);
size_t lessor_count(const struct lessor *lessor);
