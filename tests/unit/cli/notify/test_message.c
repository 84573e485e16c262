/* SPDX-License-Identifier: Apache-2.0 */
/* The wording of messages. The command of each case succeeds only if it gets the expected text. */
#include "cli/notify/message.h"

#include "base/proto.h"
#include "cli/notify/survey.h"
#include "tests/unit/unit.h"

static bool problem_passes(Notify__Notice *notice, const char *command)
{
	AUTO_ARENA struct arena arena = {0};
	Notify__Message message = NOTIFY__MESSAGE__INIT;
	message.problems = &notice;
	message.n_problems = 1;
	return message_send(
	    &(struct delivery){.invocation = &(struct invocation){.exec = command}, .message = &message}, &arena);
}

static void observers_without_a_zone_are_named_by_their_profile(void **state)
{
	Notify__Notice notice = NOTIFY__NOTICE__INIT;
	notice.level = (char *)"WARN";
	notice.name = (char *)"held_files";
	notice.member = (char *)"web@";
	assert_true(problem_passes(&notice, "test \"$ETCFS_SUBJECT\" = 'etcfs: WARN held_files on web observers'"));
}

static void a_late_message_says_that_the_problem_is_over(void **state)
{
	Notify__Notice notice = NOTIFY__NOTICE__INIT;
	notice.since = (char *)"2026-12-01T13:00:05Z";
	assert_true(problem_passes(&notice, "grep -qx '  First seen at 2026-12-01T13:00:05Z.'"));
	notice.is_over = true;
	assert_true(problem_passes(&notice, "grep -qx '  First seen at 2026-12-01T13:00:05Z. It is over now.'"));
}

static void an_edit_of_a_removed_member_names_no_machine(void **state)
{
	AUTO_ARENA struct arena arena = {0};
	Etcfs__Control__FileEdit edit = ETCFS__CONTROL__FILE_EDIT__INIT;
	Etcfs__Control__FileEdits edits = ETCFS__CONTROL__FILE_EDITS__INIT;
	Etcfs__Control__PlanStatus plan = ETCFS__CONTROL__PLAN_STATUS__INIT;
	Etcfs__Control__PlansResponse plans = ETCFS__CONTROL__PLANS_RESPONSE__INIT;
	struct observation seen = {0};
	edit.key = proto_data(BYTES_LITERAL("/app/a"));
	edit.author = (char *)"root";
	edit.revision = 13;
	edits.edits = (Etcfs__Control__FileEdit *[]){&edit};
	plan.state = (char *)"stopped";
	plan.edits = &edits;
	plans.plans = (Etcfs__Control__PlanStatus *[]){&plan};
	plans.n_plans = edits.n_edits = 1;
	survey_add_plans(&plans, &seen, &arena);
	assert_string_equal(seen.notices[0]->details[0], "/app/a, changed by root in revision 13");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(observers_without_a_zone_are_named_by_their_profile),
	    cmocka_unit_test(a_late_message_says_that_the_problem_is_over),
	    cmocka_unit_test(an_edit_of_a_removed_member_names_no_machine),
	};
	return UNIT_RUN(tests);
}
