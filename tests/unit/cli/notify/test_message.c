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

static void good_news_names_what_is_still_open(void **state)
{
	AUTO_ARENA struct arena arena = {0};
	Notify__Notice lag = NOTIFY__NOTICE__INIT, down = NOTIFY__NOTICE__INIT;
	Notify__Message message = NOTIFY__MESSAGE__INIT;
	lag.name = (char *)"lag";
	down.name = (char *)"voter_down";
	message.cleared = (Notify__Notice *[]){&lag};
	message.n_cleared = 1;
	const struct invocation invocation = {.exec = "grep -q '^STILL OPEN voter_down'"};
	const struct text_extras extras = {.lasting = (Notify__Notice *[]){&down}, .lasting_count = 1};
	assert_true(
	    message_send(&(struct delivery){.invocation = &invocation, .message = &message, .extras = extras}, &arena));
	assert_string_equal(message.subject, "etcfs: cleared: lag, still open: voter_down");
}

/* Each field of each part is too long for a line, and is not ASCII. */
static bool huge_message_passes(struct delivery delivery)
{
	AUTO_ARENA struct arena arena = {0};
	Notify__Notice notice = NOTIFY__NOTICE__INIT, *notices[] = {&notice, &notice, &notice, &notice, &notice};
	Notify__File file = NOTIFY__FILE__INIT;
	Notify__Change change = NOTIFY__CHANGE__INIT;
	Notify__Message message = NOTIFY__MESSAGE__INIT;
	char *text = (char *)"x";
	for (int count = 0; count < 700; count++)
		text = arena_format(&arena, "%s\u20ac", text);
	notice.level = (char *)"WARN";
	notice.path = notice.text = notice.remedy = file.key = file.diff = change.author = change.message = text;
	notice.details = &text;
	change.files = (Notify__File *[]){&file};
	message.changes = (Notify__Change *[]){&change};
	notice.n_details = change.n_files = message.n_changes = 1;
	message.problems = message.cleared = notices;
	message.n_problems = message.n_cleared = 5;
	delivery.extras = (struct text_extras){text, notices, 5};
	delivery.message = &message;
	return message_send(&delivery, &arena);
}

static void no_line_is_too_long_for_smtp(void **state)
{
	const struct invocation invocation = {
	    .exec = "! LC_ALL=C grep -qE '^.{999}' /dev/stdin && iconv -f UTF-8 -t UTF-8 /dev/stdin >/dev/null"};
	assert_true(huge_message_passes((struct delivery){.invocation = &invocation}));
}

static void a_retry_is_short_ascii_and_counts_the_rest(void **state)
{
	struct invocation invocation = {
	    .exec = "text=$ETCFS_SUBJECT$(iconv -f ASCII -t ASCII) && test ${#text} -lt 1900 && "
	            "echo \"$text\" | grep -qz 'WARN : x.*8 open, 5 cleared.*etcfs health.*files: 1.*etcfs log'"};
	assert_true(huge_message_passes((struct delivery){.invocation = &invocation, .is_retry = true}));
	invocation = (struct invocation){.json = true, .exec = "grep -q '\"diff\": *\"x'"};
	assert_true(huge_message_passes((struct delivery){.invocation = &invocation, .is_retry = true}));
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
	    cmocka_unit_test(good_news_names_what_is_still_open),
	    cmocka_unit_test(no_line_is_too_long_for_smtp),
	    cmocka_unit_test(a_retry_is_short_ascii_and_counts_the_rest),
	    cmocka_unit_test(an_edit_of_a_removed_member_names_no_machine),
	};
	return UNIT_RUN(tests);
}
