/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A replica that is an observer. It has a store and a feed, and no log, consensus core, peers or keeper: the feed's
 * thread has the apply role, and does the regular work, too.
 */
#pragma once

#include <stdatomic.h>

#include "replica/health/health.h"
#include "replica/loop/loop.h"
#include "replica/mirror/mirror.h"

struct observer {
	struct mirror *mirror;
	atomic_uint_fast64_t cluster;
	uint64_t noted_ms; /* when the time of DATA/observer was last written; 0: not yet */
};

/* As the functions of replica/replica.h. */
enum err observer_open(struct replica *replica) MUST_USE;
void observer_stop(struct replica *replica);
void observer_close(struct replica *replica);
enum err observer_barrier(struct replica *replica, const struct barriers_waiter *waiter, bool *ret_pending) MUST_USE;
enum health observer_health(struct replica *replica);
const struct replica_observing *observer_status(struct replica *replica, struct kv_view *view, struct arena *arena);
enum err observer_metrics(struct replica *replica, struct buffer *buffer) MUST_USE;
