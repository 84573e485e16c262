/* SPDX-License-Identifier: Apache-2.0 */
/* Three notifiers in simulated time. They share a record and a claim, as those of a cluster do. */
#include "cli/notify/policy.h"

#include <string.h>

#include "api/control/control.h"
#include "tests/unit/unit.h"

enum { MEMBERS = 3, MINUTE_S = 60, HOUR_S = 3600, PROBLEMS_MAX = 4 };

struct member {
	struct notify_policy policy;
	bool is_dead, is_alone, is_blind, fails, dies_sending;
	unsigned attempts;
};

static struct world {
	struct arena arena;
	struct member members[MEMBERS];
	uint64_t now_ms;
	Notify__Notice *problems[PROBLEMS_MAX];
	size_t problem_count, routine_count;
	const char *silent;
	Notify__State *shared;
	int64_t revision, changed_revision, shared_revision, claim_revision;
	const struct member *claimant;
	bool is_full;
	unsigned messages, appeared, cleared, writes;
	const Notify__Notice *last; /* of the problems that were sent */
} world;

static int world_begin(void **state)
{
	static Notify__State empty = NOTIFY__STATE__INIT;
	world = (struct world){.now_ms = 1, .revision = 1, .shared = &empty};
	for (size_t at = 0; at < MEMBERS; at++)
		notify_policy_init(&world.members[at].policy, NULL);
	return 0;
}

static int world_end(void **state)
{
	for (size_t at = 0; at < MEMBERS; at++)
		notify_policy_fini(&world.members[at].policy);
	arena_fini(&world.arena);
	return 0;
}

static Notify__Notice *problem(const char *name)
{
	Notify__Notice *notice = world.problems[world.problem_count++] = arena_take(&world.arena, sizeof *notice);
	notify__notice__init(notice);
	notice->name = (char *)name;
	notice->member = (char *)"n3";
	notice->level = (char *)"WARN";
	return notice;
}

static void member_restart(struct member *member)
{
	const Notify__State *saved = control_copy(&member->policy.state->base, &world.arena);
	notify_policy_fini(&member->policy);
	notify_policy_init(&member->policy, saved);
}

static void member_send(struct member *member)
{
	Notify__Message message = NOTIFY__MESSAGE__INIT;
	member->attempts++;
	member->is_dead = member->dies_sending;
	if (member->fails || member->is_dead) {
		notify_policy_failed(&member->policy, world.now_ms);
		return;
	}
	notify_policy_fill(&member->policy, &message, &world.arena);
	world.messages +=
	    message.n_problems + message.n_cleared != 0 || world.changed_revision > member->policy.state->revision;
	if (message.n_problems != 0)
		world.last = control_copy(&message.problems[0]->base, &world.arena);
	world.appeared += (unsigned)message.n_problems;
	world.cleared += (unsigned)message.n_cleared;
	notify_policy_sent(&member->policy, member->is_alone ? 0 : world.revision);
	if (member->is_alone || world.is_full)
		return;
	world.shared = control_copy(&member->policy.state->base, &world.arena);
	world.shared_revision = ++world.revision;
	world.writes++;
	notify_policy_shared(&member->policy);
}

static enum notify_action member_step(struct member *member)
{
	const struct observation seen = {.now_ms = world.now_ms,
	                                 .notices = world.problems,
	                                 .notice_count = member->is_blind ? 0 : world.problem_count,
	                                 .routine = world.problems,
	                                 .routine_count = world.routine_count,
	                                 .gaps = &(struct gap){.member = world.silent},
	                                 .gap_count = world.silent != NULL,
	                                 .shared = member->is_alone ? NULL : world.shared,
	                                 .revision = world.revision,
	                                 .changed_revision = world.changed_revision,
	                                 .claim_revision =
	                                     world.claim_revision > world.shared_revision ? world.claim_revision : 0,
	                                 .is_own_claim = world.claimant == member};
	return member->is_dead ? NOTIFY_WAIT : notify_policy_step(&member->policy, &seen);
}

/* All members look before any of them acts, which is the worst case for their claims. */
static void pass(unsigned seconds)
{
	for (uint64_t end_ms = world.now_ms + seconds * UINT64_C(1000); world.now_ms < end_ms;) {
		enum notify_action actions[MEMBERS];
		for (size_t at = 0; at < MEMBERS; at++)
			actions[at] = member_step(&world.members[at]);
		for (size_t at = 0; at < MEMBERS; at++) {
			if (actions[at] == NOTIFY_SEND)
				member_send(&world.members[at]);
			if (actions[at] != NOTIFY_CLAIM || world.is_full)
				continue;
			world.claimant = &world.members[at];
			world.claim_revision = ++world.revision;
			world.writes++;
		}
		world.now_ms += NOTIFY_ROUND_MS;
	}
}

static void an_hour_of_reloads_and_elections_is_no_news(void **state)
{
	for (unsigned minute = 0; minute < 60; minute++) {
		for (size_t at = 0; at < MEMBERS; at++)
			world.members[at].is_alone = minute % 2 == 0 || at == minute % MEMBERS;
		problem(minute % 2 == 0 ? "no_quorum" : "voter_down");
		problem("quorum_at_risk");
		pass(2 + minute % 6 * 2);
		world.problem_count = 0;
		for (size_t at = 0; at < MEMBERS; at++)
			world.members[at].is_alone = false;
		member_restart(&world.members[minute % MEMBERS]);
		pass(58 - minute % 6 * 2);
	}
	assert_int_equal(world.messages, 0);
	assert_int_equal(world.writes, 0);
}

static void the_effects_of_one_cause_are_sent_once_and_together(void **state)
{
	problem("voter_down");
	pass(6);
	problem("quorum_at_risk");
	pass(24);
	assert_int_equal(world.appeared, 2);
	for (size_t at = 0; at < MEMBERS; at++)
		member_restart(&world.members[at]);
	pass(HOUR_S);
	assert_int_equal(world.messages, 1);
	world.problem_count = 0;
	pass(MINUTE_S);
	assert_int_equal(world.cleared, 2);
	pass(HOUR_S);
	assert_int_equal(world.messages, 2);
	assert_true(world.writes <= 2 * (MEMBERS + 1));
}

static void another_member_sends_if_the_sender_dies(void **state)
{
	world.members[MEMBERS - 1].dies_sending = true;
	problem("held_files");
	pass(50);
	assert_true(world.members[MEMBERS - 1].is_dead);
	assert_int_equal(world.messages, 1);
	pass(HOUR_S);
	assert_int_equal(world.messages, 1);
}

static void the_only_working_command_gets_its_turn(void **state)
{
	world.members[1].fails = world.members[2].fails = true;
	problem("held_files");
	pass(3 * MINUTE_S);
	assert_int_equal(world.messages, 1);
}

static void a_problem_outlasts_a_failing_command_and_a_restart(void **state)
{
	world.members[0].fails = world.members[1].is_dead = world.members[2].is_dead = true;
	problem("held_files")->since = (char *)"first";
	pass(4);
	world.problems[0]->since = (char *)"later";
	pass(MINUTE_S);
	world.problem_count = 0;
	pass(HOUR_S);
	assert_in_range(world.members[0].attempts, 5, 20);
	member_restart(&world.members[0]);
	world.members[0].fails = false;
	pass(2 * MINUTE_S);
	assert_int_equal(world.appeared, 1);
	assert_int_equal(world.cleared, 1);
	assert_string_equal(world.last->since, "first");
	assert_true(world.last->is_over);
	problem("held_files")->since = (char *)"again";
	pass(MINUTE_S);
	assert_string_equal(world.last->since, "again");
	assert_false(world.last->is_over);
}

static void a_notifier_that_returns_repeats_nothing(void **state)
{
	problem("held_files");
	problem("rollout_approval")->event = (char *)"1";
	pass(18);
	assert_true(world.members[0].policy.state->tracks[0]->is_due);
	world.members[0].is_dead = true;
	pass(MINUTE_S);
	world.problem_count = 0;
	pass(HOUR_S);
	member_restart(&world.members[0]);
	world.members[0].is_dead = false;
	pass(HOUR_S);
	assert_int_equal(world.messages, 2);
}

static void a_problem_that_comes_and_goes_floods_nobody(void **state)
{
	for (unsigned turn = 0; turn < 100; turn++) {
		problem("lag");
		pass(MINUTE_S);
		world.problem_count = 0;
		pass(4 * MINUTE_S);
	}
	assert_int_equal(world.appeared, 3);
	pass(HOUR_S);
	assert_int_equal(world.cleared, 3);
}

/* The time is split between the problem and its absence in every way. */
static void each_outage_is_sent_once_if_they_are_ten_minutes_apart(void **state)
{
	for (unsigned minutes = 1; minutes < 10; minutes++) {
		for (unsigned turn = 0; turn < 5; turn++) {
			world.appeared = 0;
			problem("voter_down");
			pass(minutes * MINUTE_S);
			assert_int_equal(world.appeared, 1);
			world.problem_count = 0;
			pass((10 - minutes) * MINUTE_S);
		}
	}
}

static void a_problem_that_was_called_over_is_sent_again_when_it_returns(void **state)
{
	world.members[0].fails = world.members[1].is_dead = world.members[2].is_dead = true;
	problem("voter_down");
	pass(MINUTE_S);
	world.problem_count = 0;
	pass(MINUTE_S);
	world.members[0].fails = false;
	while (world.messages == 0)
		pass(2);
	assert_true(world.last->is_over);
	member_restart(&world.members[0]);
	problem("voter_down")->since = (char *)"again";
	pass(HOUR_S);
	assert_int_equal(world.messages, 2);
	assert_false(world.last->is_over);
	assert_string_equal(world.last->since, "again");
}

static void a_problem_with_short_gaps_is_sent(void **state)
{
	for (unsigned turn = 0; turn < 10; turn++) {
		problem("sync_stopped");
		pass(8);
		world.problem_count = 0;
		pass(2);
	}
	assert_int_equal(world.messages, 1);
}

static void a_warning_that_becomes_an_error_is_sent_again(void **state)
{
	Notify__Notice *quota = problem("quota");
	pass(MINUTE_S);
	quota->level = (char *)"ERROR";
	world.is_full = world.members[1].is_dead = world.members[2].is_dead = true;
	pass(MINUTE_S);
	assert_int_equal(world.appeared, 2);
	pass(HOUR_S);
	assert_int_equal(world.messages, 2);
}

static void another_crash_is_sent_while_the_finding_lasts(void **state)
{
	Notify__Notice *crash = problem("crashed");
	static const char *const texts[] = {"recovered", "lost its mount", "lost its mount again"};
	for (size_t at = 0; at < sizeof texts / sizeof *texts; at++) {
		crash->text = (char *)texts[at];
		pass(10 * MINUTE_S);
		assert_int_equal(world.messages, at + 1);
		assert_string_equal(world.last->text, texts[at]);
	}
	world.messages = 0;
	for (unsigned second = 0; second < HOUR_S; second += 10) {
		crash->text = arena_format(&world.arena, "recovered at %u", second);
		pass(10);
	}
	assert_in_range(world.messages, 10, 14);
	assert_int_equal(world.cleared, 0);
}

static void a_member_without_a_quorum_speaks_for_itself(void **state)
{
	world.members[0].is_alone = world.members[1].is_blind = world.members[2].is_dead = true;
	problem("no_quorum");
	pass(20);
	assert_int_equal(world.messages, 1);
	member_restart(&world.members[0]);
	pass(HOUR_S);
	world.members[0].is_alone = false;
	world.problem_count = 0;
	pass(MINUTE_S);
	assert_int_equal(world.cleared, 1);
	pass(HOUR_S);
	assert_int_equal(world.messages, 2);
}

static void what_was_sent_without_a_quorum_is_not_repeated_with_one(void **state)
{
	world.members[0].is_alone = world.members[1].is_dead = world.members[2].is_dead = true;
	problem("held_files");
	pass(MINUTE_S);
	member_restart(&world.members[0]);
	world.members[0].is_alone = world.members[1].is_dead = false;
	pass(HOUR_S);
	assert_int_equal(world.messages, 1);
	assert_int_equal(world.writes, 2);
}

static void what_cannot_be_seen_has_not_cleared(void **state)
{
	world.members[1].is_blind = true;
	problem("held_files");
	pass(HOUR_S);
	world.problem_count = 0;
	world.silent = "n3";
	pass(HOUR_S);
	world.silent = NULL;
	for (size_t at = 0; at < MEMBERS; at++)
		world.members[at].is_alone = true;
	pass(HOUR_S);
	assert_int_equal(world.messages, 1);
}

static void each_approval_is_news_and_its_end_is_not(void **state)
{
	for (unsigned turn = 1; turn <= 5; turn++) {
		problem("rollout_approval")->event = arena_format(&world.arena, "%u", turn);
		pass(30);
		assert_int_equal(world.messages, turn);
		world.problem_count = 0;
		pass(2);
	}
	pass(25 * HOUR_S);
	assert_int_equal(world.messages, 5);
	assert_int_equal(world.members[0].policy.state->n_tracks, 0);
}

static void constant_changes_are_sent_ever_less_often(void **state)
{
	pass(2);
	for (unsigned second = 0; second < HOUR_S; second += 10) {
		world.changed_revision = ++world.revision;
		pass(10);
	}
	assert_in_range(world.messages, 8, 12);
	pass(HOUR_S);
	assert_true(world.shared->revision >= world.changed_revision);
	unsigned before = world.messages;
	world.changed_revision = ++world.revision;
	pass(20);
	assert_int_equal(world.messages, before + 1);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, world_begin, world_end)

static void a_routine_problem_is_news_after_a_day(void **state)
{
	problem("held_files");
	world.members[1].is_dead = world.members[2].is_dead = true;
	for (unsigned upgrade = 0; upgrade < 2; upgrade++) {
		world.problem_count = world.routine_count = 0;
		pass(MINUTE_S);
		world.problem_count = world.routine_count = 1;
		pass(23 * HOUR_S);
	}
	assert_int_equal(world.messages, 0);
	member_restart(&world.members[0]);
	pass(HOUR_S + MINUTE_S);
	assert_int_equal(world.appeared, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(an_hour_of_reloads_and_elections_is_no_news),
	    CASE(the_effects_of_one_cause_are_sent_once_and_together),
	    CASE(another_member_sends_if_the_sender_dies),
	    CASE(the_only_working_command_gets_its_turn),
	    CASE(a_problem_outlasts_a_failing_command_and_a_restart),
	    CASE(a_notifier_that_returns_repeats_nothing),
	    CASE(a_problem_that_comes_and_goes_floods_nobody),
	    CASE(each_outage_is_sent_once_if_they_are_ten_minutes_apart),
	    CASE(a_problem_that_was_called_over_is_sent_again_when_it_returns),
	    CASE(a_problem_with_short_gaps_is_sent),
	    CASE(a_warning_that_becomes_an_error_is_sent_again),
	    CASE(another_crash_is_sent_while_the_finding_lasts),
	    CASE(a_member_without_a_quorum_speaks_for_itself),
	    CASE(what_was_sent_without_a_quorum_is_not_repeated_with_one),
	    CASE(what_cannot_be_seen_has_not_cleared),
	    CASE(each_approval_is_news_and_its_end_is_not),
	    CASE(a_routine_problem_is_news_after_a_day),
	    CASE(constant_changes_are_sent_ever_less_often),
	};
	return UNIT_RUN(tests);
}
