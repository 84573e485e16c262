/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/state/writing.h"

#include "base/clock.h"
#include "tests/unit/unit.h"

enum { THEM = 7, OTHERS = 8, LOG = 5000, BOOK = 5001 };

static struct writing writing;
static const uint64_t second = 1000 * CLOCK_NS_PER_MS;

static int setup(void **state)
{
	writing = WRITING_INIT;
	return 0;
}

static int teardown(void **state)
{
	writing_fini(&writing);
	return 0;
}

static bool hear(uint64_t member, uint64_t applied, uint64_t file, uint64_t now_ns)
{
	const struct writing_report report = {.member = member, .applied = applied, .files = &file, .count = file != 0};
	return writing_receive(&writing, &report, now_ns);
}

static void a_file_that_a_member_no_longer_reports_is_closed(void **state)
{
	assert_true(writing_goes_on(&writing, THEM, LOG, 10, second));
	assert_false(hear(THEM, 10, LOG, second));
	assert_int_equal(writing_take(&writing, second), 0);
	assert_true(hear(THEM, 11, 0, second));
	assert_int_equal(writing_take(&writing, second), LOG);
	assert_int_equal(writing_take(&writing, second), 0);
}

static void a_report_from_before_the_change_does_not_close_the_file(void **state)
{
	assert_true(writing_goes_on(&writing, THEM, LOG, 10, second));
	assert_false(hear(THEM, 9, 0, second));
	assert_true(hear(THEM, 10, 0, second));
}

/* The status is sent directly, but the change comes through the log. */
static void a_file_can_be_closed_before_its_change_is_applied_here(void **state)
{
	assert_false(hear(THEM, 10, BOOK, second));
	assert_false(writing_goes_on(&writing, THEM, LOG, 10, second));
	assert_true(writing_goes_on(&writing, THEM, BOOK, 10, second));
	assert_true(writing_goes_on(&writing, THEM, LOG, 11, second));
}

static void a_change_that_closes_the_file_needs_no_report(void **state)
{
	assert_true(writing_goes_on(&writing, THEM, LOG, 10, second));
	writing_ended(&writing, OTHERS, LOG); /* another member has saved the file, too */
	writing_ended(&writing, THEM, BOOK);
	assert_true(hear(THEM, 12, 0, second));
	assert_int_equal(writing_take(&writing, second), LOG);
	assert_true(writing_goes_on(&writing, THEM, LOG, 13, second));
	writing_ended(&writing, THEM, LOG);
	assert_false(hear(THEM, 14, 0, second));
}

static void the_files_of_a_silent_member_count_as_closed(void **state)
{
	uint64_t end = second + WRITING_SILENT_MS * CLOCK_NS_PER_MS;
	assert_true(writing_goes_on(&writing, THEM, LOG, 10, second));
	assert_true(writing_goes_on(&writing, OTHERS, BOOK, 11, second));
	assert_false(hear(OTHERS, 11, BOOK, end));
	assert_int_equal(writing_take(&writing, end), 0);
	assert_int_equal(writing_take(&writing, end + 1), LOG);
	assert_int_equal(writing_take(&writing, end + 1), 0);
	assert_false(writing_goes_on(&writing, THEM, LOG, 12, end + 1));
	assert_false(hear(THEM, 12, LOG, end + 2)); /* the member is back */
	assert_true(writing_goes_on(&writing, THEM, LOG, 13, end + 2));
}

static void this_member_reports_each_open_file_once(void **state)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	writing_add(&writing, LOG, 10);
	writing_add(&writing, LOG, 12);
	writing_add(&writing, BOOK, 13);
	struct writing_report report = writing_report(&writing, second, &arena);
	assert_int_equal(report.count, 2);
	assert_int_equal(report.applied, 13);
	assert_true(writing_remove(&writing, LOG));
	assert_false(writing_remove(&writing, LOG));
	report = writing_report(&writing, second, &arena);
	assert_int_equal(report.count, 1);
	assert_int_equal(report.files[0], BOOK);
}

static void files_over_the_limit_count_as_closed(void **state)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	for (uint64_t i = 0; i <= WRITING_FILES_MAX; i++)
		writing_add(&writing, LOG + i, i);
	assert_int_equal(writing_report(&writing, second, &arena).count, WRITING_FILES_MAX);
}

static void a_close_is_reported_at_once(void **state)
{
	writing_add(&writing, BOOK, 9);
	for (uint64_t index = 10; index < 100; index++) {
		writing_add(&writing, LOG, index);
		assert_false(writing_take_turn(&writing, second));
		assert_true(writing_remove(&writing, LOG));
		assert_true(writing_take_turn(&writing, second));
	}
}

static void a_burst_of_closes_needs_few_reports_and_the_last_one_follows(void **state)
{
	size_t reports = 0;
	for (uint64_t i = 0; i < WRITING_FILES_MAX; i++)
		writing_add(&writing, LOG + i, i);
	for (uint64_t i = 0; i < WRITING_FILES_MAX; i++) {
		assert_true(writing_remove(&writing, LOG + i));
		reports += writing_take_turn(&writing, second);
	}
	assert_int_equal(reports, 2);
	assert_true(writing_take_turn(&writing, second + WRITING_PERIOD_MS * CLOCK_NS_PER_MS));
	assert_false(writing_take_turn(&writing, 2 * second));
}

static void a_report_may_have_any_order(void **state)
{
	const uint64_t files[] = {LOG + 4, LOG, LOG + 3, LOG + 1};
	for (uint64_t i = 0; i < 5; i++)
		assert_true(writing_goes_on(&writing, THEM, LOG + i, 10, second));
	assert_true(writing_receive(&writing, &(struct writing_report){THEM, 10, files, 4, BYTES_NONE}, second));
	assert_int_equal(writing_take(&writing, second), LOG + 2);
	assert_int_equal(writing_take(&writing, second), 0);
}

/* The own report stands for that of another member. */
static bool hear_own(uint64_t now_ns)
{
	AUTO_ARENA struct arena arena = {0};
	struct writing_report report = writing_report(&writing, now_ns, &arena);
	report.member = THEM;
	report.applied = 1000;
	return writing_receive(&writing, &report, now_ns);
}

static void a_close_waits_for_the_last_save(void **state)
{
	assert_true(writing_goes_on(&writing, THEM, LOG, 10, second));
	writing_save_again(&writing, LOG, 11, second);
	writing_save_again(&writing, LOG, 12, second);
	writing_save_again(&writing, BOOK, 13, second);
	assert_false(hear_own(second));
	assert_false(writing_is_closed(&writing, THEM, LOG, 11, second));
	assert_true(writing_is_closed(&writing, THEM, LOG, 12, second));
}

static void a_close_does_not_wait_forever(void **state)
{
	for (uint64_t i = 0; i <= WRITING_SAVES_MAX; i++)
		writing_save_again(&writing, LOG + i, 20 + i, second);
	assert_false(hear_own(second));
	assert_false(writing_goes_on(&writing, THEM, LOG, 10, second));
	assert_true(writing_goes_on(&writing, THEM, LOG + 1, 11, second));
	assert_true(hear_own(second + WRITING_SAVE_MS * CLOCK_NS_PER_MS));
}

static void the_next_daemon_awaits_the_same_closes(void **state)
{
	AUTO_BUFFER struct buffer saved;
	buffer_init(&saved, 1024);
	assert_true(writing_goes_on(&writing, THEM, LOG, 10, second));
	assert_true(writing_goes_on(&writing, OTHERS, BOOK, 11, second));
	assert_true(hear(OTHERS, 11, 0, second));
	writing_save_awaited(&writing, &saved);
	teardown(state);
	setup(state);

	struct cursor cursor = cursor_over(buffer_bytes(&saved));
	assert_true(writing_load_awaited(&writing, &cursor, second));
	assert_int_equal(writing_take(&writing, second), BOOK);
	assert_false(hear(THEM, 9, 0, second));
	assert_true(hear(THEM, 10, 0, second));
	assert_int_equal(writing_take(&writing, second), LOG);
	cursor = cursor_over(bytes_of(saved.data, saved.size - 1));
	assert_false(writing_load_awaited(&writing, &cursor, second));
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(a_file_that_a_member_no_longer_reports_is_closed),
	    CASE(a_report_from_before_the_change_does_not_close_the_file),
	    CASE(a_file_can_be_closed_before_its_change_is_applied_here),
	    CASE(a_change_that_closes_the_file_needs_no_report),
	    CASE(the_files_of_a_silent_member_count_as_closed),
	    CASE(this_member_reports_each_open_file_once),
	    CASE(files_over_the_limit_count_as_closed),
	    CASE(a_close_is_reported_at_once),
	    CASE(a_burst_of_closes_needs_few_reports_and_the_last_one_follows),
	    CASE(a_report_may_have_any_order),
	    CASE(a_close_waits_for_the_last_save),
	    CASE(a_close_does_not_wait_forever),
	    CASE(the_next_daemon_awaits_the_same_closes),
	};
	return UNIT_RUN(tests);
}
