/* SPDX-License-Identifier: Apache-2.0 */
/* Installs the cluster's changes. The state is saved before any file changes, with the reload that will be due, so a
 * crash loses no reload. */
#include "sync/round/phases.h"

#include "base/bug.h"
#include "sync/policy/outcome.h"
#include "sync/round/joining.h"
#include "sync/round/turns.h"

static enum err apply_prepare(struct round *round, struct turns *turns, struct problem *problem)
{
	TRY(turns_begin(round, turns, problem));
	TRY(round->source.kind->stage(&round->source, problem));
	if (!HAS_BUG(SYNC_CHANGES_UNCHECKED))
		TRY(commands_check(round, STEP_APPLY, problem));
	joining_advise(round);
	if (names_have(&round->state.names, name_is_partial))
		TRY(round->source.kind->stage(&round->source, problem));
	TRY(commands_confirm_options(round, problem));
	TRY(turns_take(round, turns, problem));
	return tests_admit(round, STEP_APPLY, problem);
}

static bool apply_is_done(const struct name *name)
{
	return name_is_done(name) && name->decision.step != STEP_PUBLISH;
}

/* If only a part gets in place, that is a state which no check has seen. */
static enum err apply_checked(struct round *round, struct problem *problem)
{
	struct state *state = &round->state;
	bool was_due = state->reload_is_due;
	size_t count = names_count(&state->names, name_is_to_apply);
	state->reload_is_due = true;
	TRY(state_save(round->synced, state, problem));
	enum err err = round->source.kind->install(&round->source, problem);
	size_t done = names_count(&state->names, apply_is_done);
	round->files = done == count ? round->files : FILES_UNCHECKED;
	state->reload_is_due = was_due || done != 0;
	return err;
}

enum err apply_steps(struct round *round, struct problem *ret_problem)
{
	const struct names *names = &round->state.names;
	if (!names_have(names, name_is_to_apply))
		return ERR_OK;
	[[gnu::cleanup(turns_end)]] struct turns turns = {.lock = -1};
	enum err err = apply_prepare(round, &turns, ret_problem);
	if (err != ERR_OK)
		outcome_stop_all(names, STEP_APPLY, NO_CAUSE);
	if (round->source.kind->unstage != NULL)
		round->source.kind->unstage(&round->source);
	if (names_have(names, name_is_to_apply))
		return apply_checked(round, ret_problem);
	round->files = FILES_UNCHECKED;
	return err;
}
