/* SPDX-License-Identifier: Apache-2.0 */
/* Counters and gauges in the text format of Prometheus. */
#pragma once

#include <stddef.h>

#include "base/buffer.h"

struct metric {
	const char *name, *type, *help; /* type: "counter" or "gauge" */
	uint64_t value;
};

/* Appends the metrics. ERR_TOO_LARGE. */
enum err metrics_write(const struct metric *metrics, size_t count, struct buffer *buffer) MUST_USE;

/* A part of the program with metrics of its own. It writes them on request, on any thread. */
struct metrics_source {
	enum err (*write)(void *argument, struct buffer *buffer);
	void *argument;
};

/* All sources of a program. Their metrics make one text. {0} has no source. */
enum { METRICS_SOURCES_MAX = 9 };
struct metrics_sources {
	struct metrics_source all[METRICS_SOURCES_MAX];
	size_t count;
};
void metrics_sources_add(struct metrics_sources *sources, const struct metrics_source *source);
enum err metrics_sources_write(const struct metrics_sources *sources, struct buffer *buffer) MUST_USE;
