/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The last hour, minute by minute, in a ring of fixed size. It reads no clock. Its minutes count from its first sample.
 *
 * Invariants:
 *  1. A minute without a sample has no numbers, rather than zeros.
 *  2. Saves that were made while this node did not see the cluster for more than a minute count for no minute.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "replica/replica.h"

enum { HOUR_MINUTES = 60 };

struct hour_sample {
	uint64_t time_ns; /* steady clock */
	struct replica_latency latency;
	bool sees_cluster; /* false: the following numbers are unknown */
	int64_t revision;  /* of the cluster, also if this node is behind */
	uint64_t lag;      /* the largest one of the members that answer */
};
struct hour_sample hour_sample_of(const struct replica_status *status, uint64_t now_ns);

struct hour_minute {
	uint64_t number;
	bool is_sampled, saw_cluster;
	uint64_t saves, lag;            /* if saw_cluster: revisions of the cluster; the largest lag */
	struct replica_latency latency; /* of the saves that ended in this minute */
};

/* {0} is empty. */
struct hour {
	struct hour_minute minutes[HOUR_MINUTES]; /* at their number modulo HOUR_MINUTES */
	struct hour_sample last, last_seeing;     /* the latest sample, and the latest one that saw the cluster */
	uint64_t began_ns;
};

/* The times of the samples are above 0, and never decrease. */
void hour_add(struct hour *hour, const struct hour_sample *sample);
/* The minute that is `age` before that of the latest sample. All zero if there was no sample in it. */
struct hour_minute hour_minute(const struct hour *hour, unsigned age);
