/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Durations as a histogram in the text format of Prometheus. Each bound is twice the one before, and one of them is
 * 1 ms, as in etcd's histograms of its disk. An empty histogram is all zeros. histogram_add() takes no lock, so a text
 * that is written at the same time may lack the newest durations in its sum.
 */
#pragma once

#include <stdatomic.h>

#include "base/metric.h"

enum { HISTOGRAM_BOUNDS = 20, HISTOGRAM_FIRST_BOUND_NS = 15625 }; /* 1/64 ms to 8.192 s */

struct histogram {
	/* Durations up to each bound and above the one before. The last counter has the longer ones. */
	atomic_uint_fast64_t counts[HISTOGRAM_BOUNDS + 1];
	atomic_uint_fast64_t sum_ns;
};

void histogram_add(struct histogram *histogram, uint64_t ns); /* ON_ANY_THREAD */

/* The first bound that is written. Each bound is a time series for Prometheus to store. */
enum histogram_from { HISTOGRAM_FROM_16_US = 0, HISTOGRAM_FROM_125_US = 3, HISTOGRAM_FROM_1_MS = 6 };
enum { HISTOGRAM_LABELS_MAX = 3 };
/* Writes the samples, after metric_begin() with the type "histogram". labels: NULL if there are none. */
void histogram_sample(struct metric_writer *writer, const struct metric_label *labels,
                      const struct histogram *histogram, enum histogram_from from);
/* Writes a whole metric without labels, from 1 ms. ERR_TOO_LARGE. */
enum err histogram_write(const struct histogram *histogram, const char *name, const char *help, struct buffer *buffer);
