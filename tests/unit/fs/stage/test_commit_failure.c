/* SPDX-License-Identifier: Apache-2.0 */
/* Together, these cases fix the fate of the data for every combination of facts. */
#include "tests/unit/unit.h"

#include "fs/stage/commit_failure.h"

static bool is_abandoned(unsigned facts)
{
	return facts & COMMIT_FILE_IS_CLOSED || (facts & COMMIT_IS_INCOMPLETE && facts & COMMIT_ENDS_WRITING);
}

static void data_stays_as_long_as_a_program_can_still_save_it(void **state)
{
	for (unsigned facts = 0; facts <= COMMIT_FACTS_ALL; facts++) {
		enum unsaved_fate fate = commit_failure_fate(facts);
		bool stays = fate == UNSAVED_RETRY || fate == UNSAVED_KEEP;
		assert_int_equal(stays, !(facts & COMMIT_IS_PERMANENT) && !is_abandoned(facts));
	}
}

static void only_complete_data_of_a_background_commit_is_retried(void **state)
{
	const unsigned irrelevant = COMMIT_WAS_REPORTED | COMMIT_ENDS_WRITING;
	for (unsigned facts = 0; facts <= COMMIT_FACTS_ALL; facts++)
		assert_int_equal(commit_failure_fate(facts) == UNSAVED_RETRY, (facts & ~irrelevant) == 0);
}

static void a_permanent_failure_always_reaches_a_writer(void **state)
{
	for (unsigned facts = 0; facts <= COMMIT_FACTS_ALL; facts++) {
		enum unsaved_fate fate = commit_failure_fate(facts);
		bool is_lost = facts & COMMIT_IS_PERMANENT;
		bool is_unnoticed = !(facts & (COMMIT_IS_AWAITED | COMMIT_WAS_REPORTED)) && !is_abandoned(facts);
		assert_int_equal(fate == UNSAVED_FAIL_ANY_WRITER, is_lost && is_unnoticed);
		assert_int_equal(fate == UNSAVED_FAIL_WRITERS, is_lost && !is_unnoticed);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(data_stays_as_long_as_a_program_can_still_save_it),
	    cmocka_unit_test(only_complete_data_of_a_background_commit_is_retried),
	    cmocka_unit_test(a_permanent_failure_always_reaches_a_writer),
	};
	return UNIT_RUN(tests);
}
