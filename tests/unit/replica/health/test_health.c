/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/health/health.h"

#include <string.h>

#include "base/clock.h"
#include "tests/unit/unit.h"

/* A healthy node: its last read was answered half a second ago. */
static const struct health_facts well = {
    .confirmed = true,
    .has_leader = true,
    .asked_ns = 100 * CLOCK_NS_PER_S,
    .answered_ns = 100 * CLOCK_NS_PER_S + 1,
    .now_ns = 100 * CLOCK_NS_PER_S + CLOCK_NS_PER_S / 2,
};

static void a_node_whose_reads_are_answered_is_well(void **state)
{
	assert_int_equal(health_of(&well), HEALTH_WELL);
	assert_null(health_trouble(HEALTH_WELL));
}

static void a_leader_that_does_not_answer_is_no_leader(void **state)
{
	struct health_facts facts = well;
	facts.asked_ns = facts.now_ns; /* the next read */
	assert_int_equal(health_of(&facts), HEALTH_WELL);
	facts.now_ns += HEALTH_PATIENCE_MS * CLOCK_NS_PER_MS;
	assert_int_equal(health_of(&facts), HEALTH_WELL);
	facts.now_ns++;
	assert_int_equal(health_of(&facts), HEALTH_UNANSWERED);
	facts.has_leader = false;
	assert_int_equal(health_of(&facts), HEALTH_NO_LEADER);
}

static void a_node_that_has_read_nothing_yet_is_not_well(void **state)
{
	struct health_facts facts = well;
	facts.answered_ns = 0;
	assert_int_equal(health_of(&facts), HEALTH_STARTING);
	facts.now_ns = facts.asked_ns + HEALTH_PATIENCE_MS * CLOCK_NS_PER_MS + 1;
	assert_int_equal(health_of(&facts), HEALTH_UNANSWERED);
}

static void what_is_worse_is_told_first(void **state)
{
	struct health_facts facts = well;
	facts.confirmed = false;
	assert_int_equal(health_of(&facts), HEALTH_FIRST_START);
	facts.damaged = true;
	assert_int_equal(health_of(&facts), HEALTH_DAMAGED);
	facts.differs = true;
	assert_int_equal(health_of(&facts), HEALTH_DIFFERS);
	facts.verdict = ERR_WRONG_MEMBER;
	assert_int_equal(health_of(&facts), HEALTH_OTHER_DIRECTORY);
	facts.verdict = ERR_REMOVED;
	assert_int_equal(health_of(&facts), HEALTH_REMOVED);
}

static void each_trouble_has_its_cause_and_remedy(void **state)
{
	for (int health = HEALTH_WELL + 1; health < HEALTH_KINDS; health++) {
		const struct replica_trouble *trouble = health_trouble((enum health)health);
		assert_true(strlen(trouble->name) > 0 && strlen(trouble->reason) > 0 && strlen(trouble->remedy) > 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_node_whose_reads_are_answered_is_well),
	    cmocka_unit_test(a_leader_that_does_not_answer_is_no_leader),
	    cmocka_unit_test(a_node_that_has_read_nothing_yet_is_not_well),
	    cmocka_unit_test(what_is_worse_is_told_first),
	    cmocka_unit_test(each_trouble_has_its_cause_and_remedy),
	};
	return UNIT_RUN(tests);
}
