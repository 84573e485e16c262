/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <signal.h>
#include <sys/wait.h>

#include "mountd/supervisor/supervision.h"

enum { TIMEOUT_MS = 30000, HOUR_MS = 3600000, KILLED = W_EXITCODE(0, SIGKILL), FAILED = W_EXITCODE(1, 0) };

static struct supervision serving(void)
{
	return (struct supervision){.holds_mount = true, .timeout_ms = TIMEOUT_MS, .daemon.serving_ms = 1};
}

/* Repeats the samples, given by their initials, for up to an hour. Returns the time until this action. */
static uint64_t time_until(struct supervision *supervision, const char *samples, enum supervision_action expected)
{
	static const enum liveness meanings[] = {
	    ['r'] = LIVENESS_RESPONSIVE, ['b'] = LIVENESS_BUSY, ['f'] = LIVENESS_FROZEN, ['d'] = LIVENESS_DYING};
	uint64_t now_ms = 0;
	for (const char *at = samples; now_ms < HOUR_MS; at = at[1] != '\0' ? at + 1 : samples) {
		enum supervision_action action = supervision_tick(supervision, meanings[(unsigned char)*at]);
		if (action == expected)
			break;
		assert_int_equal(action, ACTION_WAIT);
		now_ms += SUPERVISION_TICK_MS;
	}
	return now_ms;
}

static void a_frozen_daemon_is_killed_after_a_third_of_the_timeout(void **state)
{
	struct supervision stopped = serving(), deadlocked = serving();
	assert_int_equal(time_until(&stopped, "f", ACTION_KILL), 10000);
	assert_in_range(time_until(&deadlocked, "fffffffffb", ACTION_KILL), 10000, 13000);
}

static void a_slow_daemon_is_never_killed(void **state)
{
	static const char *const samples[] = {"r", "b", "fb", "ffffffffffffffffffffr"};
	for (size_t at = 0; at < sizeof samples / sizeof *samples; at++) {
		struct supervision supervision = serving();
		assert_int_equal(time_until(&supervision, samples[at], ACTION_KILL), HOUR_MS);
	}
}

static void a_daemon_that_cannot_die_loses_the_mount_at_the_timeout(void **state)
{
	struct supervision supervision = serving();
	uint64_t killed_ms = time_until(&supervision, "f", ACTION_KILL) + SUPERVISION_TICK_MS;
	assert_int_equal(killed_ms + time_until(&supervision, "d", ACTION_ABORT_MOUNT), TIMEOUT_MS);
}

static void a_restart_leaves_no_frozen_daemon_behind(void **state)
{
	struct supervision supervision = serving();
	supervision.goal = GOAL_LEAVE;
	assert_int_equal(time_until(&supervision, "b", ACTION_LEAVE), 0);
	assert_int_equal(time_until(&supervision, "ffbdr", ACTION_LEAVE), 4 * SUPERVISION_TICK_MS);
}

static void each_exit_has_its_action(void **state)
{
	struct {
		struct supervision supervision;
		int status;
		enum supervision_action action;
	} rows[] = {
	    {{.holds_mount = true, .has_manager = true}, KILLED, ACTION_RECOVER},
	    {{.holds_mount = true, .has_manager = true}, FAILED, ACTION_RECOVER},
	    {{.holds_mount = true, .goal = GOAL_LEAVE}, KILLED, ACTION_RECOVER},
	    {{.holds_mount = true, .goal = GOAL_STOP}, KILLED, ACTION_EXIT},
	    {{.holds_mount = true, .goal = GOAL_ENTRUST}, KILLED, ACTION_EXIT},
	    {{.holds_mount = true, .goal = GOAL_ENTRUST}, 0, ACTION_ENTRUST},
	    {{.holds_mount = true, .daemon.is_stopping = true}, 0, ACTION_START},
	    {{.has_manager = true, .daemon.serving_ms = 1}, KILLED, ACTION_EXIT},
	    {{.has_manager = true, .daemon = {.serving_ms = 1, .is_reloading = true}}, KILLED, ACTION_RECOVER},
	    {{.has_manager = true, .has_failed_reload = true}, KILLED, ACTION_RECOVER},
	    {{.daemon.serving_ms = 1}, FAILED, ACTION_RECOVER},
	    {{.daemon.serving_ms = 0}, FAILED, ACTION_EXIT},
	    {{.daemon = {.serving_ms = 1, .is_stopping = true}}, 0, ACTION_EXIT},
	    {{.daemon = {.serving_ms = 1, .is_stopping = true}}, FAILED, ACTION_EXIT},
	    {{.daemon = {.serving_ms = 1, .is_stopping = true}}, KILLED, ACTION_EXIT},
	    {{.daemon.is_adopted = true}, 0, ACTION_START},
	    {{.daemon.is_adopted = true, .goal = GOAL_STOP}, 0, ACTION_EXIT},
	};
	for (size_t at = 0; at < sizeof rows / sizeof *rows; at++)
		if (supervision_exited(&rows[at].supervision, rows[at].status, HOUR_MS) != rows[at].action)
			fail_msg("row %zu has another action", at);
}

static void only_quick_crashes_in_a_row_make_it_give_up(void **state)
{
	struct supervision supervision = serving();
	for (int round = 0; round < 3; round++) {
		assert_int_equal(supervision_exited(&supervision, KILLED, 1 + SUPERVISION_QUICK_MS), ACTION_RECOVER);
		for (int crash = 1; crash < SUPERVISION_QUICK_CRASHES_MAX; crash++)
			assert_int_equal(supervision_exited(&supervision, KILLED, 2), ACTION_RECOVER);
	}
	assert_int_equal(supervision_exited(&supervision, KILLED, 2), ACTION_EXIT);
}

static void a_recovery_that_times_out_ends_the_mount_but_a_reload_does_not(void **state)
{
	struct supervision reloading = serving(), recovering = {.holds_mount = true};
	assert_false(supervision_gives_up_mount(&reloading, W_EXITCODE(0, SIGALRM)));
	assert_false(supervision_gives_up_mount(&recovering, KILLED));
	assert_true(supervision_gives_up_mount(&recovering, W_EXITCODE(0, SIGALRM)));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_frozen_daemon_is_killed_after_a_third_of_the_timeout),
	    cmocka_unit_test(a_slow_daemon_is_never_killed),
	    cmocka_unit_test(a_daemon_that_cannot_die_loses_the_mount_at_the_timeout),
	    cmocka_unit_test(a_restart_leaves_no_frozen_daemon_behind),
	    cmocka_unit_test(each_exit_has_its_action),
	    cmocka_unit_test(only_quick_crashes_in_a_row_make_it_give_up),
	    cmocka_unit_test(a_recovery_that_times_out_ends_the_mount_but_a_reload_does_not),
	};
	return UNIT_RUN(tests);
}
