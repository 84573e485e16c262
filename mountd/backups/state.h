/* SPDX-License-Identifier: Apache-2.0 */
/* The state of automatic backups as the status, the warnings and the metrics of the node show it. */
#pragma once

#include "base/buffer.h"
#include "mountd/backups/shelf.h"
#include "mountd/backups/timing.h"
#include "replica/replica.h"

struct schedule_state {
	struct timing timing;
	struct shelf_found found;
	int64_t failed_ns; /* of the last failure: wall clock; current while timing.failures is not 0 */
	struct problem problem;
	uint64_t failures, took_ns; /* the duration of the last success */
	int64_t begun_ns;           /* wall clock; 0: no backup is being made */
};

/* Both clocks at the same moment. */
struct schedule_now {
	int64_t steady_ns, wall_ns;
};

void schedule_state_show(const struct schedule_state *state, const char *directory, const struct schedule_now *now,
                         struct arena *arena, struct replica_status *status);
enum err schedule_state_measure(const struct schedule_state *state, const struct schedule_now *now,
                                struct buffer *buffer);
