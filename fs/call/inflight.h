/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The operations of this mount that were proposed and have no result yet. The observer of changes uses them to
 * recognise the mount's own changes. A change counts as own only if its caller gets success: if the caller was
 * interrupted or got an error, the change is replayed like a remote one.
 */
#pragma once

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/map.h"

struct call;

struct inflight {
	pthread_mutex_t mutex; /* protects all */
	struct map calls;      /* by operation number */
	uint64_t last;
};

#define INFLIGHT_INIT ((struct inflight){.mutex = PTHREAD_MUTEX_INITIALIZER})
void inflight_fini(struct inflight *inflight);
/* The number of a new operation. */
uint64_t inflight_add(struct inflight *inflight, struct call *call);
void inflight_remove(struct inflight *inflight, uint64_t op);
size_t inflight_count(struct inflight *inflight);
/* On the apply role: the operation was committed. True: it is under way here, its caller will get success, and
 * the kernel raises its events under the right names. */
bool inflight_claim(struct inflight *inflight, uint64_t op);
