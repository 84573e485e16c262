/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include "base/clock.h"
#include "base/histogram.h"

static void what_is_as_long_as_a_bound_counts_below_it(void **state)
{
	static const char expected[] = "# HELP a_seconds How long.\n"
	                               "# TYPE a_seconds histogram\n"
	                               "a_seconds_bucket{le=\"0.001\"} 2\n"
	                               "a_seconds_bucket{le=\"0.002\"} 3\n"
	                               "a_seconds_bucket{le=\"0.004\"} 3\n"
	                               "a_seconds_bucket{le=\"0.008\"} 3\n"
	                               "a_seconds_bucket{le=\"0.016\"} 3\n"
	                               "a_seconds_bucket{le=\"0.032\"} 3\n"
	                               "a_seconds_bucket{le=\"0.064\"} 3\n"
	                               "a_seconds_bucket{le=\"0.128\"} 3\n"
	                               "a_seconds_bucket{le=\"0.256\"} 3\n"
	                               "a_seconds_bucket{le=\"0.512\"} 3\n"
	                               "a_seconds_bucket{le=\"1.024\"} 3\n"
	                               "a_seconds_bucket{le=\"2.048\"} 3\n"
	                               "a_seconds_bucket{le=\"4.096\"} 3\n"
	                               "a_seconds_bucket{le=\"8.192\"} 4\n"
	                               "a_seconds_bucket{le=\"+Inf\"} 5\n"
	                               "a_seconds_sum 18.194000001\n"
	                               "a_seconds_count 5\n";
	struct histogram histogram = {0};
	histogram_add(&histogram, 0);
	histogram_add(&histogram, CLOCK_NS_PER_MS);
	histogram_add(&histogram, CLOCK_NS_PER_MS + 1);
	histogram_add(&histogram, 8192 * CLOCK_NS_PER_MS);
	histogram_add(&histogram, 10 * CLOCK_NS_PER_S);
	AUTO_BUFFER struct buffer text;
	buffer_init(&text, sizeof expected);
	assert_int_equal(histogram_write(&histogram, "a_seconds", "How long.", &text), ERR_OK);
	buffer_put_u8(&text, '\0');
	assert_string_equal((const char *)text.data, expected);
}

static void short_durations_have_bounds_of_their_own_if_asked(void **state)
{
	static const char expected[] = "a_bucket{to=\"b\",le=\"0.000015625\"} 1\n"
	                               "a_bucket{to=\"b\",le=\"0.00003125\"} 2\n"
	                               "a_bucket{to=\"b\",le=\"0.0000625\"} 2\n"
	                               "a_bucket{to=\"b\",le=\"0.000125\"} 3\n";
	struct histogram histogram = {0};
	histogram_add(&histogram, 15625);
	histogram_add(&histogram, 15626);
	histogram_add(&histogram, 125000);
	AUTO_BUFFER struct buffer text;
	buffer_init(&text, 4096);
	struct metric_writer writer = {.buffer = &text, .name = "a"};
	histogram_sample(&writer, METRIC_LABELS({"to", "b"}), &histogram, HISTOGRAM_FROM_16_US);
	buffer_put_u8(&text, '\0');
	assert_memory_equal(text.data, expected, sizeof expected - 1);
	assert_non_null(strstr((const char *)text.data, "\na_sum{to=\"b\"} 0.000156251\na_count{to=\"b\"} 3\n"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(what_is_as_long_as_a_bound_counts_below_it),
	    cmocka_unit_test(short_durations_have_bounds_of_their_own_if_asked),
	};
	return UNIT_RUN(tests);
}
