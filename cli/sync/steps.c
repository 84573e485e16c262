/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/steps.h"

#include <string.h>

#include "base/clock.h"
#include "cli/local/checks.h"
#include "cli/local/reload.h"
#include "cli/sync/accounts.h"
#include "cli/sync/hosts.h"
#include "cli/sync/template_steps.h"
#include "cli/sync/verify.h"

size_t steps_count(const struct names *names, enum step step)
{
	size_t count = 0;
	for (size_t at = 0; at < names->count; at++)
		count += names->all[at]->step == step && !names->all[at]->is_done;
	return count;
}

enum err steps_read(struct round *round, const struct name *name, enum side side, struct arena *arena,
                    struct bytes *ret_content, struct problem *ret_problem)
{
	struct disk_file file;
	*ret_content = BYTES_NONE;
	if (!name_exists(name, side) || name_is_directory(name))
		return ERR_OK;
	if (side == SIDE_CLUSTER && name->templating != TEMPLATING_NONE) {
		if (name->rendition == NULL)
			return problem_of(ERR_BUSY, ret_problem, "a template has not been rendered yet");
		*ret_content = name->rendition->content;
		return ERR_OK;
	}
	if (side == SIDE_CLUSTER)
		return cluster_read(round->cluster, name_path(name, round->synced->key, arena), arena, ret_content,
		                    ret_problem);
	if (round->accounts != NULL) {
		*ret_content = accounts_content(round->accounts, name, arena);
		return ERR_OK;
	}
	const char *path = name_path(name, round->synced->path, arena);
	int error = disk_read_path(path, &round->owners, arena, &file);
	if (error != 0)
		return problem_set(ret_problem, "%s: %s", path, strerror(error));
	*ret_content = strcmp(path, HOSTS_PATH) == 0 && S_ISREG(file.version.mode) ? hosts_shared(file.content, arena)
	                                                                           : file.content;
	version_set_content(&file.version, *ret_content);
	if (file.is_orphan && name->at[SIDE_LOCAL].refusal == NULL)
		file.version.owner = name->at[SIDE_LOCAL].version.owner;
	uint64_t stamp = name->at[SIDE_LOCAL].stamp;
	if (file.is_busy || !version_equal(&file.version, &name->at[SIDE_LOCAL].version) ||
	    (stamp != 0 && stamp != file.stamp))
		return problem_of(ERR_BUSY, ret_problem, "%s is being modified", path);
	return ERR_OK;
}

void steps_wait(struct round *round, enum err err, const struct problem *problem)
{
	bool is_race = err == ERR_BUSY || err == ERR_CONFLICT || err == ERR_STALE_SESSION;
	if (round->waits.reason == REASON_NONE)
		round->waits = (struct cause){is_race                  ? REASON_CHANGING
		                              : round->cluster == NULL ? REASON_NO_NODE
		                                                       : REASON_NO_QUORUM,
		                              arena_format(&round->arena, "%s", problem->text)};
}

enum err steps_check_options(const struct round *round, struct problem *ret_problem)
{
	if (round->watcher == NULL || synced_is_current(round->synced))
		return ERR_OK;
	return problem_of(ERR_BUSY, ret_problem, "the path's sync options changed while it was being synced");
}

/* ---- commands ---- */

static bool steps_is_new_edit(const struct name *name)
{
	return name->at[SIDE_LOCAL].has_changed && !name_is_base(name, SIDE_LOCAL);
}

/* A shutdown does not wait for a slow command, and an edit that is not recorded by then is first seen after the reboot.
 * Staged files must not be recorded before they have passed their check. round_save() reports a failure. */
static void steps_record_edits(struct round *round)
{
	struct problem problem;
	const struct names *names = &round->state.names;
	if (round_is_first(round) || !names_have(names, steps_is_new_edit) || names_have(names, name_is_staged))
		return;
	enum err err = state_save(round->synced, &round->state, &problem);
	(void)err;
}

static uint64_t steps_begin_commands(struct round *round, unsigned count)
{
	steps_record_edits(round);
	if (round->watcher != NULL)
		round->watcher->runs(round->watcher->argument, count);
	return clock_steady_ms();
}

/* The time of a command that ends before its deadline does not count towards the age of a change. */
static void steps_end_commands(struct round *round, uint64_t began_ms, const struct shell_result *result)
{
	uint64_t spent_ms = clock_steady_ms() - began_ms;
	for (size_t at = 0; at < round->state.names.count && !result->timed_out; at++)
		if (round->state.names.all[at]->pending_ms != 0)
			round->state.names.all[at]->pending_ms += spent_ms;
	if (round->watcher != NULL)
		round->watcher->runs(round->watcher->argument, 0);
}

struct shell_result steps_check(struct round *round, const struct preview *preview)
{
	uint64_t began_ms = steps_begin_commands(round, checks_count(round->synced));
	struct shell_result result = checks_run(round->synced, preview, &round->arena);
	steps_end_commands(round, began_ms, &result);
	return result;
}

/* An edit takes effect on its own machine even if it cannot be published yet. */
void steps_find_offline_edits(struct round *round)
{
	if (!round_is_offline(round) || round_is_first(round) || round->synced->is_receive_only)
		return;
	for (size_t at = 0; at < round->state.names.count; at++) {
		struct name *name = round->state.names.all[at];
		if (name->is_busy || name->is_reloaded || name->is_ignored || name->mark != MARK_NONE)
			continue;
		if (generated_is_suspect(name) && name->step == STEP_WAIT)
			name->reason = REASON_GENERATED;
		else if (name->at[SIDE_LOCAL].has_changed ||
		         (name->step == STEP_WAIT && !name_is_base(name, SIDE_LOCAL)))
			round->state.reload_is_due |= !generated_is_suspect(name) && !verify_is_needed(round, name);
	}
}

static bool steps_is_being_saved(const struct name *name)
{
	return name->is_busy && name->step == STEP_WAIT && name_age_ms(name, clock_steady_ms()) < ROUND_SETTLE_MS;
}

static void steps_run_reload(struct round *round)
{
	struct state *state = &round->state;
	uint64_t began_ms = steps_begin_commands(round, reload_count(round->synced));
	state->reload = (struct reload_run){.began_ns = disk_now_ns(),
	                                    .was_quiet = generated_is_quiet(&state->names, clock_wall_ns())};
	struct shell_result result = reload_run(round->synced, &round->arena);
	state->reload.ended_ns = clock_wall_ns() - (result.failure == NULL ? reload_idle_ns(round->synced) : 0);
	steps_end_commands(round, began_ms, &result);
	for (size_t at = 0; at < state->names.count; at++)
		state->names.all[at]->is_reloaded = !name_is_base(state->names.all[at], SIDE_LOCAL);
	state->reload_is_due = result.failure != NULL;
	round->reload_failure = result.failure;
	if (result.failure != NULL) {
		state->trouble = (struct cause){
		    REASON_RELOAD, arena_format(&round->arena, "the files were updated, but %s", result.failure)};
		state->output = result.output;
		return;
	}
	round->files = FILES_RELOADED;
	if (state->trouble.reason != REASON_ERROR)
		state->trouble = (struct cause){0};
}

static bool steps_is_unpublished(const struct name *name)
{
	return name_is_pending(name) && (name->is_busy || !name_is_base(name, SIDE_LOCAL));
}

/* A reload puts all local files into force, so it waits for work that is paused, and a moment for a save. */
static bool steps_delay_reload(const struct round *round)
{
	const struct names *names = &round->state.names;
	if (round->state.verification.phase == VERIFY_TESTING || round->state.verification.phase == VERIFY_REVERTED)
		return false;
	if (round->synced->is_paused)
		return !names_have(names, name_is_done) ||
		       (round->choice == NULL && names_have(names, steps_is_unpublished));
	return round->watcher != NULL && names_have(names, steps_is_being_saved) &&
	       round->watcher->unrest_ms(round->watcher->argument) < ROUND_SETTLE_MS;
}

bool steps_may_reload(struct round *round)
{
	const struct setting_list *reloads = &round->synced->reloads;
	struct shell_result result =
	    round->files == FILES_UNCHECKED ? steps_check(round, NULL) : (struct shell_result){0};
	if (result.failure == NULL)
		return true;
	round->state.output = result.output;
	round->state.trouble = (struct cause){
	    REASON_CHECK,
	    reload_count(round->synced) == 0
	        ? arena_format(&round->arena, "the test is postponed until you fix the local files: %s", result.failure)
	        : arena_format(&round->arena, "the reload '%s' is postponed until you fix the local files: %s",
	                       reloads->count != 0 ? reloads->words[0] : "systemctl daemon-reload", result.failure)};
	return false;
}

void steps_reload(struct round *round)
{
	struct state *state = &round->state;
	state->reload_is_due |=
	    !verify_is_running(&state->verification) && generated_needs_reload(&state->names, clock_wall_ns());
	if (reload_count(round->synced) == 0) {
		state->reload_is_due = false;
		for (size_t at = 0; at < state->names.count; at++)
			state->names.all[at]->rewrites = 0;
	}
	if (!state->reload_is_due || names_have(&state->names, name_is_staged))
		return;
	if (steps_delay_reload(round)) {
		state->trouble = state->trouble.reason != REASON_NONE ? state->trouble : round->trouble_before;
		if (round->synced->is_paused && round->waits.reason == REASON_NONE)
			round->waits =
			    (struct cause){REASON_PAUSED, "the reload is postponed until you run 'etcfs sync resume'"};
		return;
	}
	if (steps_may_reload(round))
		steps_run_reload(round);
}
