/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/state/last_lookups.h"

#include "tests/unit/unit.h"

enum { ME = 700, OTHER = 701, RIVAL = ME + LAST_LOOKUPS_THREADS, PARENT = 4096, X = 4097, Y = 4098 };

static void the_last_two_lookups_of_a_thread_are_known(void **state)
{
	struct last_lookups lookups;
	lookups = LAST_LOOKUPS_INIT;
	assert_int_equal(last_lookups_find(&lookups, ME, PARENT, "x"), 0);
	last_lookups_set(&lookups, ME, PARENT, "x", X);
	last_lookups_set(&lookups, ME, PARENT, "y", Y);
	assert_int_equal(last_lookups_find(&lookups, ME, PARENT, "x"), X);
	assert_int_equal(last_lookups_find(&lookups, ME, PARENT, "y"), Y);
	assert_int_equal(last_lookups_find(&lookups, ME, X, "y"), 0);
	assert_int_equal(last_lookups_find(&lookups, OTHER, PARENT, "y"), 0);
	last_lookups_set(&lookups, ME, PARENT, "y", X);
	assert_int_equal(last_lookups_find(&lookups, ME, PARENT, "y"), X);
	last_lookups_set(&lookups, RIVAL, PARENT, "z", Y);
	assert_int_equal(last_lookups_find(&lookups, ME, PARENT, "x"), 0);
	last_lookups_set(&lookups, 0, PARENT, "x", X); /* a thread without a number in this pid namespace */
	assert_int_equal(last_lookups_find(&lookups, 0, PARENT, "x"), 0);
}

static void the_next_daemon_knows_the_lookups(void **state)
{
	struct last_lookups lookups, next;
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, SIZE_MAX);
	lookups = LAST_LOOKUPS_INIT;
	last_lookups_set(&lookups, ME, PARENT, "x", X);
	last_lookups_set(&lookups, ME, X, "y", Y);
	last_lookups_set(&lookups, OTHER, PARENT, "x", Y);
	last_lookups_save(&lookups, &buffer);
	struct cursor cursor = cursor_over(buffer_bytes(&buffer));
	next = LAST_LOOKUPS_INIT;
	assert_int_equal(last_lookups_load(&next, &cursor), ERR_OK);
	assert_true(cursor_is_done(&cursor));
	assert_int_equal(last_lookups_find(&next, ME, PARENT, "x"), X);
	assert_int_equal(last_lookups_find(&next, ME, X, "y"), Y);
	assert_int_equal(last_lookups_find(&next, OTHER, PARENT, "x"), Y);
	cursor = cursor_over(bytes_of(buffer.data, buffer.size - 1));
	next = LAST_LOOKUPS_INIT;
	assert_int_equal(last_lookups_load(&next, &cursor), ERR_CORRUPT);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_last_two_lookups_of_a_thread_are_known),
	                                   cmocka_unit_test(the_next_daemon_knows_the_lookups)};
	return UNIT_RUN(tests);
}
