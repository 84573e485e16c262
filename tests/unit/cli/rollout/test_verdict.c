/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include "base/proto.h"
#include "cli/rollout/verdict.h"

enum { OLD = 10, TARGET = 20, NOW = 30 };

static int64_t newest(void *argument, struct bytes scope, int64_t until)
{
	return until >= TARGET ? TARGET : until >= OLD ? OLD : 0;
}

static Etcfs__Control__Followed answered(Etcfs__Control__FollowedState state, int64_t seen)
{
	Etcfs__Control__Followed followed = ETCFS__CONTROL__FOLLOWED__INIT;
	followed.path = proto_data(BYTES_LITERAL("/etc/app"));
	followed.key = proto_data(BYTES_LITERAL("/app"));
	followed.state = state;
	followed.seen = seen;
	followed.is_connected = followed.has_answered = true;
	return followed;
}

/* The state is static. */
static const char *judge_machine(const Etcfs__Control__Machine *machine, const char *path)
{
	AUTO_ARENA struct arena arena = {0};
	Etcfs__Control__RolloutSummary summary = ETCFS__CONTROL__ROLLOUT_SUMMARY__INIT;
	const struct verdict_goal goal = {.path = bytes_of_string(path), .revision = NOW, .newest = newest};
	verdict_add(&summary, machine, &goal, &arena);
	assert_int_equal(summary.n_rows, 1);
	return summary.rows[0]->state;
}

static const char *judge(Etcfs__Control__Followed followed, const char *path)
{
	Etcfs__Control__MachineReport report = ETCFS__CONTROL__MACHINE_REPORT__INIT;
	report.revision = NOW;
	report.n_paths = 1;
	report.paths = (Etcfs__Control__Followed *[]){&followed};
	return judge_machine(&(Etcfs__Control__Machine){.report = &report}, path);
}

static void an_outcome_counts_only_for_the_change_that_it_has_seen(void **state)
{
	assert_string_equal(judge(answered(ETCFS__CONTROL__FOLLOWED_STATE__done, TARGET), "/app"), "done");
	assert_string_equal(judge(answered(ETCFS__CONTROL__FOLLOWED_STATE__done, TARGET - 1), "/app"), "waiting");
	assert_string_equal(judge(answered(ETCFS__CONTROL__FOLLOWED_STATE__held, TARGET), "/app"), "held");
	assert_string_equal(judge(answered(ETCFS__CONTROL__FOLLOWED_STATE__held, TARGET - 1), "/app"), "waiting");
}

static void a_follower_must_answer_and_stay(void **state)
{
	Etcfs__Control__Followed followed = answered(ETCFS__CONTROL__FOLLOWED_STATE__done, NOW);
	followed.has_answered = false;
	assert_string_equal(judge(followed, "/app"), "waiting");
	followed.has_answered = true;
	followed.is_connected = false;
	assert_string_equal(judge(followed, "/app"), "silent");
}

static void a_state_of_a_later_version_is_no_success(void **state)
{
	assert_string_equal(judge(answered((Etcfs__Control__FollowedState)99, NOW), "/app"), "waiting");
}

static void a_hold_of_another_file_counts_unless_all_holds_are_known(void **state)
{
	Etcfs__Control__Followed followed = answered(ETCFS__CONTROL__FOLLOWED_STATE__held, NOW);
	followed.files = (Etcfs__Control__HeldFile *[]){
	    &(Etcfs__Control__HeldFile){.key = proto_data(BYTES_LITERAL("/app/d")), .cause = (char *)""}};
	followed.n_files = followed.held = 1;
	assert_string_equal(judge(followed, "/app/dd"), "done");
	assert_string_equal(judge(followed, "/app/d/file"), "held");
	assert_string_equal(judge(followed, ""), "held");
	followed.held = 2;
	assert_string_equal(judge(followed, "/app/dd"), "held");
}

static void a_hold_from_a_package_counts_only_if_the_cluster_has_changed_that_file(void **state)
{
	Etcfs__Control__Followed followed = answered(ETCFS__CONTROL__FOLLOWED_STATE__held, NOW);
	Etcfs__Control__HeldFile file = {
	    .key = proto_data(BYTES_LITERAL("/app/d")), .cause = (char *)"", .is_from_package = true};
	followed.files = (Etcfs__Control__HeldFile *[]){&file};
	followed.n_files = 1;
	followed.held = followed.package_holds = 20;
	assert_string_equal(judge(followed, "/app"), "done");
	followed.held++;
	assert_string_equal(judge(followed, "/app/other"), "held");
	file.is_from_package = false;
	assert_string_equal(judge(followed, "/app/other"), "done");
	assert_string_equal(judge(followed, "/app"), "held");
}

static void a_failing_service_may_be_waiting_for_its_fix(void **state)
{
	Etcfs__Control__Followed followed = answered(ETCFS__CONTROL__FOLLOWED_STATE__check_failed, NOW);
	followed.cause = (char *)"test-failing";
	followed.was_failing = true;
	assert_string_equal(judge(followed, "/app"), "check_failed");
	followed.awaits_stage = true;
	assert_string_equal(judge(followed, "/app"), "waiting");
	assert_string_equal(judge(followed, "/app/authorized_keys"), "check_failed");
	followed.was_failing = false;
	assert_string_equal(judge(followed, "/app"), "check_failed");
	followed.state = ETCFS__CONTROL__FOLLOWED_STATE__reload_failed;
	followed.cause = (char *)"reload-failed";
	assert_string_equal(judge(followed, "/app"), "waiting");
	followed.held = 1;
	assert_string_equal(judge(followed, "/app"), "reload_failed");
}

static void a_store_must_have_applied_the_change(void **state)
{
	Etcfs__Control__MachineReport report = ETCFS__CONTROL__MACHINE_REPORT__INIT;
	const Etcfs__Control__Machine machine = {.report = &report};
	report.revision = TARGET - 1;
	assert_string_equal(judge_machine(&machine, "/app"), "waiting");
	report.revision = TARGET;
	assert_string_equal(judge_machine(&machine, "/app"), "done");
	report.trouble = (char *)"its state differs";
	assert_string_equal(judge_machine(&machine, "/app"), "silent");
	assert_string_equal(judge_machine(&(Etcfs__Control__Machine){.report = NULL}, "/app"), "silent");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(an_outcome_counts_only_for_the_change_that_it_has_seen),
	    cmocka_unit_test(a_follower_must_answer_and_stay),
	    cmocka_unit_test(a_state_of_a_later_version_is_no_success),
	    cmocka_unit_test(a_hold_of_another_file_counts_unless_all_holds_are_known),
	    cmocka_unit_test(a_hold_from_a_package_counts_only_if_the_cluster_has_changed_that_file),
	    cmocka_unit_test(a_failing_service_may_be_waiting_for_its_fix),
	    cmocka_unit_test(a_store_must_have_applied_the_change),
	};
	return UNIT_RUN(tests);
}
