/* SPDX-License-Identifier: Apache-2.0 */
#include "base/metric.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/check.h"
#include "base/visible.h"

static void metric_put(struct metric_writer *writer, struct bytes bytes)
{
	if (writer->err == ERR_OK)
		writer->err = buffer_append(writer->buffer, bytes);
}

/* The list ends with NULL. */
static void metric_put_all(struct metric_writer *writer, const char *const *texts)
{
	for (; *texts != NULL; texts++)
		metric_put(writer, bytes_of_string(*texts));
}
#define METRIC_PUT(writer, ...) metric_put_all(writer, (const char *const[]){__VA_ARGS__, NULL})

/* Prometheus refuses the whole text if one value is not UTF-8. */
static void metric_put_escaped(struct metric_writer *writer, struct bytes text)
{
	while (text.size != 0) {
		struct visible_character next = visible_character(text);
		if (next.kind == VISIBLE_INVALID)
			METRIC_PUT(writer, "\xef\xbf\xbd");
		else if (next.code == '\n')
			METRIC_PUT(writer, "\\n");
		else if (next.code == '"' || next.code == '\\')
			METRIC_PUT(writer, next.code == '"' ? "\\\"" : "\\\\");
		else
			metric_put(writer, bytes_of(text.data, next.size));
		text = bytes_of(text.data + next.size, text.size - next.size);
	}
}

void metric_begin(struct metric_writer *writer, const char *name, const char *type, const char *help)
{
	writer->name = name;
	METRIC_PUT(writer, "# HELP ", name, " ", help, "\n# TYPE ", name, " ", type, "\n");
}

void metric_sample_text(struct metric_writer *writer, const char *suffix, const struct metric_label *labels,
                        const char *value)
{
	METRIC_PUT(writer, writer->name, suffix);
	for (size_t at = 0; labels != NULL && labels[at].name != NULL; at++) {
		METRIC_PUT(writer, at == 0 ? "{" : ",", labels[at].name, "=\"");
		metric_put_escaped(writer, bytes_of_string(labels[at].value));
		METRIC_PUT(writer, labels[at + 1].name != NULL ? "\"" : "\"}");
	}
	METRIC_PUT(writer, " ", value, "\n");
}

void metric_sample(struct metric_writer *writer, const struct metric_label *labels, uint64_t value)
{
	char text[sizeof "18446744073709551615"];
	snprintf(text, sizeof text, "%" PRIu64, value);
	metric_sample_text(writer, "", labels, text);
}

enum err metrics_write(const struct metric *metrics, size_t count, struct buffer *buffer)
{
	struct metric_writer writer = {.buffer = buffer};
	for (size_t at = 0; at < count; at++) {
		metric_begin(&writer, metrics[at].name, metrics[at].type, metrics[at].help);
		metric_sample(&writer, NULL, metrics[at].value);
	}
	return writer.err;
}

void metrics_sources_add(struct metrics_sources *sources, const struct metrics_source *source)
{
	check(sources->count < METRICS_SOURCES_MAX);
	sources->all[sources->count++] = *source;
}

enum err metrics_sources_write(const struct metrics_sources *sources, struct buffer *buffer)
{
	enum err err = ERR_OK;
	for (size_t at = 0; at < sources->count && err == ERR_OK; at++)
		err = sources->all[at].write(sources->all[at].argument, buffer);
	return err;
}
