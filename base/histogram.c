/* SPDX-License-Identifier: Apache-2.0 */
#include "base/histogram.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/check.h"
#include "base/clock.h"

enum { HISTOGRAM_NUMBER_BYTES = sizeof "18446744073.709551615" };

static uint64_t histogram_bound_ns(size_t at)
{
	return (uint64_t)HISTOGRAM_FIRST_BOUND_NS << at;
}

void histogram_add(struct histogram *histogram, uint64_t ns)
{
	size_t at = 0;
	while (at < HISTOGRAM_BOUNDS && ns > histogram_bound_ns(at))
		at++;
	atomic_fetch_add_explicit(&histogram->counts[at], 1, memory_order_relaxed);
	atomic_fetch_add_explicit(&histogram->sum_ns, ns, memory_order_relaxed);
}

/* Without zeros at the end, because Prometheus compares bounds as text. Returns `text`. */
static const char *histogram_seconds(uint64_t ns, char text[HISTOGRAM_NUMBER_BYTES])
{
	int size =
	    snprintf(text, HISTOGRAM_NUMBER_BYTES, "%" PRIu64 ".%09" PRIu64, ns / CLOCK_NS_PER_S, ns % CLOCK_NS_PER_S);
	while (text[size - 1] == '0' && text[size - 2] != '.')
		text[--size] = '\0';
	return text;
}

void histogram_sample(struct metric_writer *writer, const struct metric_label *labels,
                      const struct histogram *histogram, enum histogram_from from)
{
	struct metric_label with_bound[HISTOGRAM_LABELS_MAX + 2] = {0}, *last = with_bound;
	for (size_t at = 0; labels != NULL && labels[at].name != NULL; at++) {
		check(at < HISTOGRAM_LABELS_MAX);
		*last++ = labels[at];
	}
	char seconds[HISTOGRAM_NUMBER_BYTES], number[HISTOGRAM_NUMBER_BYTES];
	uint64_t count = 0, sum_ns = atomic_load(&histogram->sum_ns);
	for (size_t at = 0; at <= HISTOGRAM_BOUNDS; at++) {
		count += atomic_load(&histogram->counts[at]);
		if (at < from)
			continue;
		*last = (struct metric_label){
		    "le", at < HISTOGRAM_BOUNDS ? histogram_seconds(histogram_bound_ns(at), seconds) : "+Inf"};
		snprintf(number, sizeof number, "%" PRIu64, count);
		metric_sample_text(writer, "_bucket", with_bound, number);
	}
	metric_sample_text(writer, "_sum", labels, histogram_seconds(sum_ns, seconds));
	metric_sample_text(writer, "_count", labels, number);
}

enum err histogram_write(const struct histogram *histogram, const char *name, const char *help, struct buffer *buffer)
{
	struct metric_writer writer = {.buffer = buffer};
	metric_begin(&writer, name, "histogram", help);
	histogram_sample(&writer, NULL, histogram, HISTOGRAM_FROM_1_MS);
	return writer.err;
}
