/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cache/reader.h"

#include "tests/unit/unit.h"

struct world {
	struct budget *budget;
	struct reader reader;
	struct arena arena;
};

static struct world world;

static int setup(void **state)
{
	world.budget = budget_new(READER_BYTES_MAX);
	reader_init(&world.reader, budget_account(world.budget, 1), 1);
	arena_init(&world.arena);
	return 0;
}

static int teardown(void **state)
{
	reader_stop(&world.reader);
	budget_free(world.budget);
	arena_fini(&world.arena);
	return 0;
}

static void assert_continues(size_t offset, const char *expected)
{
	struct bytes data = {0};
	assert_true(reader_continue(&world.reader, offset, 4, &world.arena, &data));
	assert_int_equal(data.size, strlen(expected));
	assert_true(data.size == 0 || memcmp(data.data, expected, data.size) == 0);
}

static void assert_looks_again(size_t offset)
{
	struct bytes data = {0};
	assert_false(reader_continue(&world.reader, offset, 4, &world.arena, &data));
}

static void a_reader_continues_in_the_content_that_it_began_with(void **state)
{
	reader_begin(&world.reader, BYTES_LITERAL("0123456789"), 4);
	assert_continues(4, "4567");
	assert_continues(8, "89");
	assert_continues(10, "");
}

static void after_the_end_of_the_file_a_reader_sees_the_current_content(void **state)
{
	reader_begin(&world.reader, BYTES_LITERAL("0123"), 4);
	assert_continues(4, "");
	assert_looks_again(4);
}

static void a_reader_goes_on_in_a_content_that_has_grown(void **state)
{
	reader_begin(&world.reader, BYTES_LITERAL("0123"), 4);
	assert_int_equal(reader_reach(&world.reader, 4, 4), READER_BEYOND);
	reader_grow(&world.reader, BYTES_LITERAL("0123456789"));
	assert_int_equal(reader_reach(&world.reader, 4, 6), READER_INSIDE);
	assert_int_equal(reader_reach(&world.reader, 5, 1), READER_ELSEWHERE);
	assert_continues(4, "4567");
	reader_grow(&world.reader, BYTES_LITERAL("0123456789ab"));
	assert_continues(8, "89ab");
	assert_continues(12, "");
}

static void a_longer_content_that_begins_differently_is_not_joined_to_the_old_one(void **state)
{
	reader_begin(&world.reader, BYTES_LITERAL("0123"), 4);
	reader_grow(&world.reader, BYTES_LITERAL("012x456789"));
	assert_continues(4, "");
}

static void a_read_elsewhere_or_at_the_start_sees_the_current_content(void **state)
{
	reader_begin(&world.reader, BYTES_LITERAL("0123456789"), 4);
	assert_looks_again(0);
	reader_begin(&world.reader, BYTES_LITERAL("0123456789"), 4);
	assert_looks_again(6);
	assert_looks_again(4); /* the reader was elsewhere in between */
}

static void an_empty_file_has_no_content_to_continue_in(void **state)
{
	reader_begin(&world.reader, BYTES_NONE, 0);
	assert_looks_again(0);
}

static void large_contents_are_not_kept(void **state)
{
	size_t size = READER_BYTES_MAX + 1;
	reader_begin(&world.reader, bytes_of(arena_zero(&world.arena, size, 1), size), 4);
	assert_looks_again(4);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(a_reader_continues_in_the_content_that_it_began_with),
	    CASE(after_the_end_of_the_file_a_reader_sees_the_current_content),
	    CASE(a_reader_goes_on_in_a_content_that_has_grown),
	    CASE(a_longer_content_that_begins_differently_is_not_joined_to_the_old_one),
	    CASE(a_read_elsewhere_or_at_the_start_sees_the_current_content),
	    CASE(an_empty_file_has_no_content_to_continue_in),
	    CASE(large_contents_are_not_kept),
	};
	return UNIT_RUN(tests);
}
