/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/call/rewalks.h"

#include "tests/unit/unit.h"

enum { ME = 700, DIRECTORY = 4096 };

static const struct rewalk walking = {.state = REWALK_WALKS, .node = DIRECTORY};

static void an_entry_is_taken_once_by_its_thread(void **state)
{
	struct rewalks rewalks;
	rewalks_init(&rewalks);
	rewalks_put(&rewalks, ME, walking);
	assert_int_equal(rewalks_take(&rewalks, ME + 1).state, REWALK_NONE);
	assert_int_equal(rewalks_take(&rewalks, 0).state, REWALK_NONE);
	assert_int_equal(rewalks_take(&rewalks, ME).node, DIRECTORY);
	assert_int_equal(rewalks_take(&rewalks, ME).state, REWALK_NONE);
	rewalks_fini(&rewalks);
}

static void a_full_table_forgets_its_older_half(void **state)
{
	struct rewalks rewalks;
	rewalks_init(&rewalks);
	for (int32_t thread = 1; thread <= REWALKS_MAX + 1; thread++)
		rewalks_put(&rewalks, thread, walking);
	for (int32_t thread = 1; thread <= REWALKS_MAX + 1; thread++)
		assert_int_equal(rewalks_take(&rewalks, thread).state,
		                 thread <= REWALKS_MAX / 2 ? REWALK_NONE : REWALK_WALKS);
	rewalks_fini(&rewalks);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(an_entry_is_taken_once_by_its_thread),
	    cmocka_unit_test(a_full_table_forgets_its_older_half),
	};
	return UNIT_RUN(tests);
}
