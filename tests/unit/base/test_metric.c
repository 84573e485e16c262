/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include "base/metric.h"

static const struct metric apples = {"apples", "gauge", "Those there are.", 3},
                           eaten = {"eaten_total", "counter", "Those there were.", UINT64_MAX};

static enum err write_one(void *metric, struct buffer *buffer)
{
	return metrics_write(metric, 1, buffer);
}

static void those_of_all_sources_make_one_text(void **state)
{
	static const char expected[] =
	    "# HELP apples Those there are.\n# TYPE apples gauge\napples 3\n"
	    "# HELP eaten_total Those there were.\n# TYPE eaten_total counter\neaten_total 18446744073709551615\n";
	struct metrics_sources sources = {0};
	AUTO_BUFFER struct buffer text;
	buffer_init(&text, sizeof expected - 1);
	assert_int_equal(metrics_sources_write(&sources, &text), ERR_OK);
	assert_int_equal(text.size, 0);
	metrics_sources_add(&sources, &(struct metrics_source){write_one, (void *)&apples});
	metrics_sources_add(&sources, &(struct metrics_source){write_one, (void *)&eaten});
	assert_int_equal(metrics_sources_write(&sources, &text), ERR_OK);
	assert_int_equal(text.size, sizeof expected - 1);
	assert_memory_equal(text.data, expected, text.size);
	assert_int_equal(metrics_sources_write(&sources, &text), ERR_TOO_LARGE);
}

static void any_text_can_be_the_value_of_a_label(void **state)
{
	AUTO_BUFFER struct buffer text;
	buffer_init(&text, 1000);
	struct metric_writer writer = {.buffer = &text};
	metric_begin(&writer, "apples", "gauge", "Those there are.");
	metric_sample(&writer, METRIC_LABELS({"tree", ""}), 1);
	metric_sample(&writer, METRIC_LABELS({"tree", "a\"} 1\n\\"}, {"place", "K\xc3\xb6ln\xff"}), 2);
	assert_int_equal(writer.err, ERR_OK);
	buffer_put_u8(&text, '\0');
	assert_string_equal((const char *)text.data,
	                    "# HELP apples Those there are.\n# TYPE apples gauge\napples{tree=\"\"} 1\n"
	                    "apples{tree=\"a\\\"} 1\\n\\\\\",place=\"K\xc3\xb6ln\xef\xbf\xbd\"} 2\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(those_of_all_sources_make_one_text),
	    cmocka_unit_test(any_text_can_be_the_value_of_a_label),
	};
	return UNIT_RUN(tests);
}
