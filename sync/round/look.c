/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A path that has nothing left to do is not necessarily `done`. Its service may have died since the reload, or a file
 * that the check needs may be gone. So the node's questions are answered by looking at the units and the checks.
 *
 *  1. Holds make no difference, because a rollout ignores those of files that it does not ask about.
 *  2. Looking only reports. It reloads nothing, holds nothing, and leaves nothing in the state.
 *  3. The node takes any later report for an answer too, so every round looks until one has found no failure.
 */
#include "sync/round/phases.h"

#include "client/reload/checks.h"

static bool look_awaits_name(const struct name *name)
{
	return name->decision.step == STEP_WAIT && !name_awaits_stage(name);
}

/* A report with any other cause is not `done` for any file. One that awaits its stage can be, for an access file. */
static bool look_may_be_done(struct round *round)
{
	const struct state *state = &round->state;
	if (round->waits.code != CAUSE_NONE || names_have(&state->names, look_awaits_name) ||
	    (state_awaits_reload(state) && !state->verification.is_standby))
		return false;
	enum cause_code code = round_summarize(round, &round->arena).code;
	return code == CAUSE_NONE || code == CAUSE_STANDBY || code == CAUSE_AWAITS_STAGE;
}

/* A check can fail for a moment, as during a DNS outage, so it gets a second run. One that hangs does not, because it
 * would delay a revocation for another minute. Files that await their stage are checked when it comes. */
static void look_at_files(struct round *round)
{
	if (checks_count(round->synced) == 0 || (round->has_run_checks && round->files != FILES_UNCHECKED) ||
	    names_have(&round->state.names, name_awaits_stage))
		return;
	struct shell_result result = commands_check_installed(round);
	if (result.failure != NULL && !result.timed_out)
		result = commands_check_installed(round);
	if (result.failure == NULL)
		return;
	round->finding = cause_with(&round->arena, CAUSE_CHECK_FAILING, result.failure);
	round->finding_output = result.output;
}

/* A standby's test fails, and is repeated only every few seconds. So when its service has been started, the answer
 * waits for a result that arrives after the round which has noticed that. */
static void look_await_test(struct round *round)
{
	const struct state *state = &round->state;
	bool has_new_result = round->past == PAST_JUST_STARTED && round->has_used_probe;
	if (state->verification.is_standby || state->verification.phase != VERIFY_FAILING || has_new_result ||
	    round->past == PAST_ACTIVE || state->trouble.code != CAUSE_NONE ||
	    reload_look(round->synced, &state->units, &round->arena).failure != NULL) {
		round->past = state->verification.is_standby ? PAST_STANDBY : PAST_ACTIVE;
		return;
	}
	round->past = PAST_JUST_STARTED;
	if (round->waits.code == CAUSE_NONE)
		round->waits = cause_of(CAUSE_TESTING);
}

/* The units come first, because a check may need its service. */
void look_answer(struct round *round)
{
	look_await_test(round);
	if (!round->must_look || !look_may_be_done(round))
		return;
	const struct job_sight sight = reload_look(round->synced, &round->state.units, &round->arena);
	if (sight.failure != NULL)
		round->finding = cause_with(&round->arena, CAUSE_RELOAD_FAILED, sight.failure);
	else if (sight.busy != NULL)
		round->waits = cause_with(&round->arena, CAUSE_AWAITS_UNIT, sight.busy);
	else
		look_at_files(round);
	round->must_look = round->finding.code != CAUSE_NONE || round->waits.code != CAUSE_NONE;
}
