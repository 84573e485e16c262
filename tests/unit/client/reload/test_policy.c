/* SPDX-License-Identifier: Apache-2.0 */
/* Rows begin with what `systemctl show` prints, so the parser is tested too. A property's first value wins. */
#include "tests/unit/unit.h"

#include <string.h>

#include "client/reload/job.h"

#define DEFAULTS                                                                                                       \
	"LoadState=loaded\nResult=success\nReloadResult=success\nCanReload=yes\nType=simple\nJob=\nNRestarts=0\n"
#define STATE(active, sub) "ActiveState=" active "\nSubState=" sub "\n"
#define RUNNING STATE("active", "running")
#define RELOADING STATE("reloading", "reload")
#define STARTING STATE("activating", "start-post")
#define STOPPING STATE("deactivating", "stop-sigterm")
#define RESTING STATE("activating", "auto-restart")
#define INACTIVE STATE("inactive", "dead")
#define FAILED STATE("failed", "failed")
#define CRASH "Result=exit-code\nExecMainStatus=1\n"
#define SIGTERM_STATUS "Result=exit-code\nExecMainStatus=143\n"
#define JOB "Job=17\n"
#define FOR_AN_HOUR "StateChangeTimestampMonotonic=1\n"
#define FOR_75_S "StateChangeTimestampMonotonic=3525000000\n"
#define NOW_US UINT64_C(3600000000)

static struct unit unit_of(const char *shown, struct arena *arena)
{
	return unit_parse("app", arena_format(arena, "%s" DEFAULTS, shown), NOW_US, arena);
}

/* An action is a lower-case letter, and a failure an upper-case one. */
static char letter_of(struct reload_decision decision)
{
	static const char actions[] = {[ACTION_LEAVE] = '.',
	                               [ACTION_WAIT] = 'w',
	                               [ACTION_OBSERVE] = 'o',
	                               [ACTION_RELOAD] = 'v',
	                               [ACTION_RESTART] = 's'};
	static const char failures[] = {
	    [FAILURE_STUCK] = 'T',        [FAILURE_NOT_RESTARTED] = 'N', [FAILURE_CANNOT_RELOAD] = 'U',
	    [FAILURE_EXITED] = 'E',       [FAILURE_CRASHED] = 'C',       [FAILURE_REFUSED] = 'R',
	    [FAILURE_NOT_STARTED] = 'D',  [FAILURE_FAILED] = 'F',        [FAILURE_LOOPING] = 'L',
	    [FAILURE_CANNOT_START] = 'M', [FAILURE_STALE] = 'O'};
	return (char)(decision.action == ACTION_FAIL ? failures[decision.failure] : actions[decision.action]);
}

struct row {
	const char *shown, *wanted;
};

static void expect_row(const struct row *row, const char *got)
{
	if (strcmp(got, row->wanted) != 0)
		fail_msg("%s instead of %s for:\n%s", got, row->wanted, row->shown);
}

static void each_state_has_its_plan(void **state)
{
	const struct reload_request requests[] = {
	    job_parse("app").request,
	    job_parse("systemctl restart app").request,
	    job_parse("systemctl reload-or-restart app").request,
	    job_parse("systemctl reload app").request,
	    job_parse("systemctl try-restart app").request,
	    job_parse("systemctl try-reload-or-restart app").request,
	    {VERB_RELOAD_OR_RESTART, .starts_failed = true, .never_restarts = true}, /* etcfs service add */
	    {VERB_NONE, .starts_failed = true}, /* it has started with these files */
	    {VERB_RELOAD_OR_RESTART, .starts_failed = true, .has_exited = true},
	};
	/* One letter for each request. v: run its verb, s: start it again, o: observe, w: wait, and a dot: leave it. */
	static const struct row rows[] = {
	    {RUNNING, "vvvvvvvov"},
	    {RUNNING "CanReload=no\n", "vvvvvvUov"},
	    {RUNNING "NRestarts=9\n", "vvvvvvvov"},
	    {STATE("active", "exited") "Type=oneshot\nRemainAfterExit=yes\n", "vvvvvvvov"},
	    {"", "vvvvvvvos"},
	    {STARTING, "wwwwwwwww"},
	    {STARTING FOR_75_S, "wwwwwwwww"},
	    {STARTING "NRestarts=1\n", "wwwwwwwww"},
	    {STATE("activating", "start") "Type=oneshot\n", "wwwwwwwww"},
	    {STOPPING JOB, "wwwwwwwww"},
	    {RELOADING, "wwwwwwwww"},
	    {STATE("refreshing", "mounting"), "wwwwwwwww"},
	    {STATE("maintenance", "cleaning"), "wwwwwwwww"},
	    {STARTING FOR_AN_HOUR, "TvTTvTTTT"},
	    {STARTING FOR_AN_HOUR "CanReload=no\n", "vvvTvvTTv"},
	    {STOPPING FOR_AN_HOUR, "TTTTTTTTT"},
	    {RELOADING FOR_75_S, "TvTTvTTTT"},
	    {FAILED CRASH, "sssNNNsss"},
	    {FAILED "Result=timeout\nExecMainStatus=143\n", "sssNNNsss"},
	    {RESTING CRASH, "sssNvNsss"},
	    {STATE("activating", "auto-restart-queued") CRASH JOB, "sssNvNsss"},
	    {STARTING "NRestarts=2\n", "sssNvNsss"},
	    {RESTING, ".vvvv...s"},
	    {INACTIVE, ".vv.....s"},
	    {FAILED SIGTERM_STATUS, ".vv.....s"},
	    {INACTIVE "LoadState=masked\n", ".vv.....s"},
	    {INACTIVE JOB, ".vvv....s"},
	    {INACTIVE "TriggeredBy=app.socket\n", ".vvv....s"},
	    {INACTIVE "Result=exec-condition\n", ".vvv....s"},
	    {INACTIVE "Type=oneshot\n", "sssv..s.s"},
	    {INACTIVE "Type=oneshot\n" JOB, ".vvv....s"},
	    {INACTIVE "Type=oneshot\nTriggeredBy=app.timer\n", ".vvv....s"},
	    {INACTIVE "Type=oneshot\nRemainAfterExit=yes\n", ".vv.....s"},
	    {INACTIVE "LoadState=not-found\n", "vvvvvvv.s"},
	};
	AUTO_ARENA struct arena arena = {0};
	for (const struct row *row = rows; row < rows + sizeof rows / sizeof *rows; row++) {
		const struct unit unit = unit_of(row->shown, &arena);
		char got[sizeof requests / sizeof *requests + 1] = "";
		for (size_t at = 0; at < sizeof got - 1; at++)
			got[at] = letter_of(policy_plan_reload(&unit, &requests[at]));
		expect_row(row, got);
	}
}

static void each_state_has_its_verdict(void **state)
{
	/* The job was sent to an idle unit, to a running one, or long ago; then the last two for a part. */
	static const struct row rows[] = {
	    {RUNNING, "... .."},
	    {"", "... .."},
	    {RUNNING "NRestarts=1\n", "... .."},
	    {RUNNING "NRestarts=2\n", "CCC CC"},
	    {RUNNING "ReloadResult=exit-code\n", "..R RR"},
	    {RUNNING "ReloadResult=timeout\n", "..R RR"},
	    {RUNNING JOB FOR_AN_HOUR, "..w ww"},
	    {STARTING JOB FOR_75_S, "..w ww"},
	    {STOPPING JOB FOR_75_S, "..w ww"},
	    {INACTIVE JOB FOR_AN_HOUR, "..w ww"},
	    {FAILED CRASH JOB, "CCw ww"},
	    {RELOADING JOB, "..w ww"},
	    {RELOADING JOB FOR_75_S, "..T TT"},
	    {STARTING JOB FOR_AN_HOUR, "..T TT"},
	    {STARTING JOB "NRestarts=2\n", "CCC CC"},
	    {RESTING CRASH, "CCC CC"},
	    {FAILED CRASH, "CCC CC"},
	    {FAILED SIGTERM_STATUS, "CED E."},
	    {INACTIVE, ".ED E."},
	    {RESTING, ".ED E."},
	    {STOPPING, ".Ew ww"},
	    {INACTIVE "TriggeredBy=app.path\n", ".ED E."},
	    {INACTIVE "TriggeredBy=app.path app.socket\n", "... .."},
	    {INACTIVE "TriggeredBy=app.timer\n", "... .."},
	    {INACTIVE "Type=oneshot\n", "... .."},
	    {INACTIVE "Result=exec-condition\n", "... .."},
	};
	AUTO_ARENA struct arena arena = {0};
	for (const struct row *row = rows; row < rows + sizeof rows / sizeof *rows; row++) {
		const struct unit unit = unit_of(row->shown, &arena);
		expect_row(row, arena_format(&arena, "%c%c%c %c%c", letter_of(policy_judge_reload(&unit, SENT_TO_IDLE)),
		                             letter_of(policy_judge_reload(&unit, SENT_TO_RUNNING)),
		                             letter_of(policy_judge_reload(&unit, SENT_LONG_AGO)),
		                             letter_of(policy_judge_part(&unit, SENT_TO_RUNNING)),
		                             letter_of(policy_judge_part(&unit, SENT_LONG_AGO))));
	}
}

static void each_state_has_its_look(void **state)
{
	/* The files have changed a minute ago. */
	static const struct row rows[] = {
	    {RUNNING, "."},
	    {"", "."},
	    {RUNNING "StateChangeTimestampMonotonic=3590000000\n", "."},
	    {RUNNING FOR_75_S, "O"},
	    {INACTIVE FOR_75_S, "."},
	    {FAILED SIGTERM_STATUS, "."},
	    {INACTIVE JOB, "w"},
	    {STARTING FOR_75_S, "w"},
	    {STARTING "NRestarts=2\n", "w"},
	    {STARTING FOR_AN_HOUR, "T"},
	    {STARTING FOR_AN_HOUR "Type=oneshot\n", "."},
	    {FAILED CRASH, "F"},
	    {FAILED CRASH "Type=oneshot\n", "F"},
	    {RESTING CRASH, "L"},
	    {INACTIVE "LoadState=not-found\n", "M"},
	};
	AUTO_ARENA struct arena arena = {0};
	for (const struct row *row = rows; row < rows + sizeof rows / sizeof *rows; row++) {
		const struct unit unit = unit_of(row->shown, &arena);
		expect_row(row, arena_format(&arena, "%c", letter_of(policy_look(&unit, NOW_US - 60000000))));
	}
}

static void only_a_unit_without_processes_stands_for_all_of_its_parts(void **state)
{
	static const struct row rows[] = {
	    {RUNNING, "0"},
	    {STATE("active", "exited"), "1"},
	    {RELOADING "Type=oneshot\nRemainAfterExit=yes\n", "1"},
	};
	AUTO_ARENA struct arena arena = {0};
	for (const struct row *row = rows; row < rows + sizeof rows / sizeof *rows; row++) {
		const struct unit unit = unit_of(arena_format(&arena, "%sConsistsOf=a.service\n", row->shown), &arena);
		expect_row(row, arena_format(&arena, "%zu", unit.parts.count));
	}
}

static void only_some_inactive_units_were_stopped_on_purpose(void **state)
{
	static const struct row rows[] = {
	    {INACTIVE, "yes"},
	    {INACTIVE "LoadState=masked\n", "yes"},
	    {INACTIVE "Type=oneshot\nRemainAfterExit=yes\n", "yes"},
	    {FAILED SIGTERM_STATUS, "yes"},
	    {INACTIVE "Type=oneshot\nRemainAfterExit=no\n", "no"},
	    {INACTIVE "LoadState=not-found\n", "no"},
	    {INACTIVE "TriggeredBy=app.path\n", "no"},
	    {INACTIVE JOB, "no"},
	    {INACTIVE CRASH, "no"},
	    {FAILED CRASH, "no"},
	    {RESTING, "no"},
	    {"", "no"},
	};
	AUTO_ARENA struct arena arena = {0};
	for (const struct row *row = rows; row < rows + sizeof rows / sizeof *rows; row++) {
		struct unit unit = unit_of(row->shown, &arena);
		expect_row(row, policy_unit_is_stopped(&unit) ? "yes" : "no");
		unit.lacks_dependency = true;
		assert_false(policy_unit_is_stopped(&unit));
	}
}

static void names_with_escapes_are_unquoted(void **state)
{
	AUTO_ARENA struct arena arena = {0};
	const struct unit unit =
	    unit_of("PropagatesReloadTo=a.service \"b@x\\\\x2dy.service\"\nRequires=\nBindsTo=c\n", &arena);
	assert_int_equal(unit.parts.count, 2);
	assert_string_equal(unit.parts.all[1], "b@x\\x2dy.service");
	assert_int_equal(unit.needs.count, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(each_state_has_its_plan),
	    cmocka_unit_test(each_state_has_its_verdict),
	    cmocka_unit_test(each_state_has_its_look),
	    cmocka_unit_test(only_a_unit_without_processes_stands_for_all_of_its_parts),
	    cmocka_unit_test(only_some_inactive_units_were_stopped_on_purpose),
	    cmocka_unit_test(names_with_escapes_are_unquoted),
	};
	return UNIT_RUN(tests);
}
