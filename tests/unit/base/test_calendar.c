/* SPDX-License-Identifier: Apache-2.0 */
#include "base/calendar.h"

#include <stdlib.h>

#include "tests/unit/unit.h"

#define NOON_S INT64_C(1796126405)
#define NOON_NS (NOON_S * 1000000000 + 12999999)

static void expect_text(struct calendar_text found, const char *text)
{
	assert_string_equal(found.text, text);
}

static void digits_of_the_second_are_cut_off_and_not_rounded(void **state)
{
	expect_text(calendar_rfc3339(NOON_NS, 0), "2026-12-01T12:00:05Z");
	expect_text(calendar_rfc3339(NOON_NS, 3), "2026-12-01T12:00:05.012Z");
	expect_text(calendar_rfc3339(NOON_NS, 6), "2026-12-01T12:00:05.012999Z");
	expect_text(calendar_rfc3339(NOON_NS, 9), "2026-12-01T12:00:05.012999999Z");
}

static void only_local_times_follow_the_time_zone(void **state)
{
	setenv("TZ", "CET-1", 1);
	tzset();
	expect_text(calendar_local("%H:%M %Z", NOON_S), "13:00 CET");
	expect_text(calendar_utc("%H:%M", NOON_S), "12:00");
}

static void a_time_without_a_year_has_no_text(void **state)
{
	if (sizeof(time_t) == sizeof(int64_t))
		expect_text(calendar_utc("%Y", INT64_MAX), "");
}

static void nanoseconds_count_forward_before_1970(void **state)
{
	assert_int_equal(calendar_timespec(-1).tv_sec, -1);
	assert_int_equal(calendar_timespec(-1).tv_nsec, 999999999);
	assert_int_equal(calendar_timespec(-2000000000).tv_sec, -2);
	assert_int_equal(calendar_timespec(-2000000000).tv_nsec, 0);
	expect_text(calendar_rfc3339(-1, 3), "1969-12-31T23:59:59.999Z");
}

static void a_span_has_at_least_two_of_its_unit(void **state)
{
	expect_text(calendar_span(119, CALENDAR_SYMBOLS), "119 s");
	expect_text(calendar_span(120, CALENDAR_SYMBOLS), "2 min");
	expect_text(calendar_span(172799, CALENDAR_SYMBOLS), "47 h");
	expect_text(calendar_span(172800, CALENDAR_SYMBOLS), "2 days");
	expect_text(calendar_span(0, CALENDAR_WORDS), "0 seconds");
	expect_text(calendar_span(1, CALENDAR_WORDS), "1 second");
	expect_text(calendar_span(7199, CALENDAR_WORDS), "119 minutes");
	expect_text(calendar_span(172800, CALENDAR_WORDS), "2 days");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(digits_of_the_second_are_cut_off_and_not_rounded),
	    cmocka_unit_test(only_local_times_follow_the_time_zone),
	    cmocka_unit_test(a_time_without_a_year_has_no_text),
	    cmocka_unit_test(nanoseconds_count_forward_before_1970),
	    cmocka_unit_test(a_span_has_at_least_two_of_its_unit),
	};
	return UNIT_RUN(tests);
}
