/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/node/topology.h"

#include "base/clock.h"
#include "tests/unit/unit.h"

enum { MEMBERS = 250, VOTERS = 3, SELF = 100, ROUND_MS = 250 };

static struct raft_member seats[MEMBERS];
static struct report report;
static struct topology topology;
static struct topology_facts facts;

/* The ids are 1 to MEMBERS. The first ones vote, and 1 leads. */
static int given_a_learner(void **state)
{
	static struct kv_member members[MEMBERS];
	static const struct kv_member_list list = {.members = members, .count = MEMBERS};
	static const struct raft_config config = {.members = seats, .count = MEMBERS};
	for (size_t i = 0; i < MEMBERS; i++) {
		members[i].id = i + 1;
		seats[i] = (struct raft_member){.id = i + 1, .voter = i < VOTERS};
	}
	report = (struct report){.member = 7, .valid_until_ns = UINT64_MAX};
	topology = (struct topology){0};
	facts = (struct topology_facts){
	    .self = SELF, .leader = 1, .config = &config, .members = &list, .reports = &report, .report_count = 1};
	return 0;
}

static size_t dialled_after(uint64_t ms)
{
	facts.now_ns += ms * CLOCK_NS_PER_MS;
	topology_review(&topology, &facts);
	return topology.count;
}

static void a_learner_dials_the_voters_and_its_leader(void **state)
{
	assert_int_equal(dialled_after(0), VOTERS);
	assert_int_equal(dialled_after(TOPOLOGY_PROBE_MS), VOTERS);
	facts.leader = 9;
	seats[19].voter_outgoing = true;
	assert_int_equal(dialled_after(0), VOTERS + 2);
	assert_true(topology_dials(&topology, 9) && topology_dials(&topology, 20) && topology_dials(&topology, 3));
}

static void a_voter_dials_all_until_a_while_after_its_demotion(void **state)
{
	seats[SELF - 1].voter = true;
	assert_int_equal(dialled_after(0), MEMBERS);
	seats[SELF - 1].voter = false;
	assert_int_equal(dialled_after(TOPOLOGY_LINGER_MS - 1), MEMBERS);
	assert_int_equal(dialled_after(1), VOTERS);
}

static void without_a_leader_all_are_probed_three_at_a_time(void **state)
{
	bool was_dialled[MEMBERS + 1] = {0};
	facts.leader = 0;
	assert_int_equal(dialled_after(TOPOLOGY_PROBE_MS), VOTERS); /* it has just started */
	for (size_t ms = 0; ms < (size_t)MEMBERS * TOPOLOGY_PROBE_MS; ms += ROUND_MS) {
		assert_in_range(dialled_after(ROUND_MS), VOTERS, VOTERS + 3);
		for (size_t i = 0; i < topology.count; i++)
			was_dialled[topology.dialled[i].member] = true;
	}
	for (size_t id = 1; id <= MEMBERS; id++)
		assert_int_equal(was_dialled[id], id != SELF);
}

static void without_a_leader_that_of_another_member_is_dialled(void **state)
{
	report.leader = 42;
	assert_int_equal(dialled_after(0), VOTERS);
	facts.leader = 0;
	assert_int_equal(dialled_after(0), VOTERS + 1);
	assert_true(topology_dials(&topology, 42));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(a_learner_dials_the_voters_and_its_leader, given_a_learner),
	    cmocka_unit_test_setup(a_voter_dials_all_until_a_while_after_its_demotion, given_a_learner),
	    cmocka_unit_test_setup(without_a_leader_all_are_probed_three_at_a_time, given_a_learner),
	    cmocka_unit_test_setup(without_a_leader_that_of_another_member_is_dialled, given_a_learner),
	};
	return UNIT_RUN(tests);
}
