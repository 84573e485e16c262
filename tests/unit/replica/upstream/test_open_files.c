/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/upstream/open_files.h"

#include "tests/unit/unit.h"

enum { MEMBER = 7 };

static struct open_files *files;
static size_t heard_count;
static struct replica_writing last;

static void heard(void *argument, const struct replica_writing *writing)
{
	assert_true(bytes_equal(writing->last_saves, BYTES_LITERAL("saves")));
	heard_count++;
	last = *writing;
}

static void pass_on(void *argument, struct bytes body)
{
	open_files_unpack(body, &(struct replica_writers){.heard = heard});
}

static void hear(uint64_t member, uint64_t applied, size_t count)
{
	static const uint64_t ids[REPLICA_WRITING_MAX] = {1};
	open_files_hear(files, &(struct replica_writing){member, applied, ids, count, BYTES_LITERAL("saves")});
}

static int setup(void **state)
{
	files = open_files_new(pass_on, NULL);
	hear(MEMBER, 1, 0);
	heard_count = 0;
	return 0;
}

static int teardown(void **state)
{
	open_files_free(files);
	return 0;
}

static void only_a_list_that_may_tell_of_a_close_is_sent_at_once(void **state)
{
	hear(MEMBER, 2, 0);
	open_files_await(files, MEMBER, 3);
	assert_int_equal(heard_count, 0);
	hear(MEMBER, 3, 1);
	hear(MEMBER, 4, 1);
	assert_int_equal(heard_count, 1);
	hear(MEMBER, 4, 0);
	assert_true(heard_count == 2 && last.count == 0);
	open_files_await(files, MEMBER, 5);
	hear(MEMBER, 5, 0);
	assert_true(heard_count == 3 && last.applied == 5);
}

static void a_close_that_overtakes_its_change_is_sent_once(void **state)
{
	hear(MEMBER, 5, 0);
	open_files_await(files, MEMBER, 4);
	open_files_await(files, MEMBER, 5);
	assert_true(heard_count == 1 && last.applied == 5);
}

static void the_lists_of_members_that_run_are_repeated(void **state)
{
	open_files_repeat(files, OPEN_FILES_REPEAT_MS);
	assert_int_equal(heard_count, 1);
	for (uint64_t member = 100; member < 120; member++)
		hear(member, 1, REPLICA_WRITING_MAX);
	heard_count = 0;
	open_files_repeat(files, 2 * OPEN_FILES_REPEAT_MS - 1);
	assert_int_equal(heard_count, 0);
	open_files_repeat(files, UINT64_C(2) * OPEN_FILES_REPEAT_MS);
	assert_int_equal(heard_count, 20);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(only_a_list_that_may_tell_of_a_close_is_sent_at_once, setup, teardown),
	    cmocka_unit_test_setup_teardown(a_close_that_overtakes_its_change_is_sent_once, setup, teardown),
	    cmocka_unit_test_setup_teardown(the_lists_of_members_that_run_are_repeated, setup, teardown),
	};
	return UNIT_RUN(tests);
}
