/* SPDX-License-Identifier: Apache-2.0 */
/* How long a service may take to start after a reboot, and what is reported after a failed test. */
#include "tests/unit/unit.h"

#include <string.h>

#include "base/clock.h"
#include "sync/machine/machine.h"
#include "sync/round/phases.h"

enum { MINUTE_MS = 60 * 1000 };

static const struct synced tested = {.path = "/etc/app", .key = "/app", .tests.count = 1};

static uint64_t minutes_left(struct round *round)
{
	assert_int_equal(tests_resume(round, &(struct problem){0}), ERR_OK);
	round->state.boot_id = machine_boot_id(&round->arena);
	return (round->state.ready_by_ms - clock_steady_ms() + MINUTE_MS / 2) / MINUTE_MS;
}

static void reboot(struct round *round, bool has_plan, struct verification verification)
{
	*round = (struct round){.synced = &tested, .source.kind = source_kind_of(&tested)};
	round->state = state_empty(&round->arena);
	round->state.boot_id = "an earlier boot";
	round->state.verification = verification;
	round->state.has_plan = has_plan;
}

static uint64_t minutes_after_reboot(bool has_plan, struct verification verification, bool has_change)
{
	struct round round;
	reboot(&round, has_plan, verification);
	names_get(&round.state.names, "")->saved.tested.is_incoming = has_change;
	uint64_t minutes = minutes_left(&round);
	round_fini(&round);
	return minutes;
}

static void a_change_that_is_baking_outlasts_the_stage_timeout(void **state)
{
	assert_int_equal(minutes_after_reboot(true, (struct verification){.phase = VERIFY_IDLE}, true), 60);
	assert_int_equal(minutes_after_reboot(true, (struct verification){.phase = VERIFY_REPEATING}, true), 60);
}

static void any_other_service_has_a_minute(void **state)
{
	const struct verification failing = {.phase = VERIFY_FAILING, .was_failing = true};
	assert_int_equal(minutes_after_reboot(false, (struct verification){.phase = VERIFY_IDLE}, true), 1);
	assert_int_equal(minutes_after_reboot(true, (struct verification){.phase = VERIFY_IDLE}, false), 1);
	assert_int_equal(minutes_after_reboot(true, (struct verification){.phase = VERIFY_TESTING}, true), 1);
	assert_int_equal(minutes_after_reboot(true, failing, false), 1);
}

static void the_next_change_ends_the_long_wait(void **state)
{
	struct round round;
	reboot(&round, true, (struct verification){.phase = VERIFY_REPEATING});
	assert_int_equal(minutes_left(&round), 60);
	round.state.verification.phase = VERIFY_FAILING;
	assert_int_equal(minutes_left(&round), 60);
	round.state.verification.was_failing = true;
	assert_int_equal(minutes_left(&round), 1);
	round_fini(&round);
}

static void a_change_that_is_still_in_place_is_not_called_reverted(void **state)
{
	struct round round;
	reboot(&round, false, (struct verification){.phase = VERIFY_SUSPENDED, .failure = "the test failed"});
	struct name *name = names_get(&round.state.names, "");
	name->saved.tested.is_incoming = true;
	assert_non_null(strstr(verify_cause(&round.state, &round.arena).text, "was reverted"));
	name->saved.tested.is_stuck = true;
	name->base = (struct version){.mode = S_IFREG | 0644, .owner = "root:root"};
	struct cause cause = verify_cause(&round.state, &round.arena);
	assert_int_equal(cause.code, CAUSE_TEST_SUSPENDED);
	assert_string_equal(cause.text, "the test failed; the last change could not be reverted");
	memset(&name->saved.tested, 0, sizeof name->saved.tested); /* as after a push */
	assert_string_equal(verify_cause(&round.state, &round.arena).text, "the test failed");
	round_fini(&round);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_change_that_is_baking_outlasts_the_stage_timeout),
	    cmocka_unit_test(any_other_service_has_a_minute),
	    cmocka_unit_test(the_next_change_ends_the_long_wait),
	    cmocka_unit_test(a_change_that_is_still_in_place_is_not_called_reverted),
	};
	return UNIT_RUN(tests);
}
