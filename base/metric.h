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
enum err metrics_write(const struct metric *metrics, size_t count, struct buffer *buffer);

/* ---- metrics with labels ---- */

/* Appends to the buffer. After the first failure it appends nothing, so check `err` once, at the end. */
struct metric_writer {
	struct buffer *buffer;
	enum err err;     /* ERR_TOO_LARGE */
	const char *name; /* of the metric that was begun last */
};

/* A value may be any text: it is escaped, and a byte that is not UTF-8 becomes U+FFFD. */
struct metric_label {
	const char *name, *value;
};
/* A list of labels ends with one that has no name: METRIC_LABELS({"member", name}, {"level", "WARN"}). */
#define METRIC_LABELS(...) ((const struct metric_label[]){__VA_ARGS__, {0}})

/* Writes the lines HELP and TYPE. All samples of the metric must follow, before the next one begins. */
void metric_begin(struct metric_writer *writer, const char *name, const char *type, const char *help);
/* labels: NULL if there are none. */
void metric_sample(struct metric_writer *writer, const struct metric_label *labels, uint64_t value);
/* For a value that is no integer, or a part of a histogram. The suffix follows the name. */
void metric_sample_text(struct metric_writer *writer, const char *suffix, const struct metric_label *labels,
                        const char *value);

/* ---- sources ---- */

/* A part of the program with metrics of its own. It writes them on request, on any thread. */
struct metrics_source {
	enum err (*write)(void *argument, struct buffer *buffer);
	void *argument;
};

/* All sources of a program. Their metrics make one text. {0} has no source. */
enum { METRICS_SOURCES_MAX = 16 };
struct metrics_sources {
	struct metrics_source all[METRICS_SOURCES_MAX];
	size_t count;
};
void metrics_sources_add(struct metrics_sources *sources, const struct metrics_source *source);
enum err metrics_sources_write(const struct metrics_sources *sources, struct buffer *buffer);
