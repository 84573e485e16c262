/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/vet.h"

#include <string.h>

#include "cli/local/checks.h"
#include "cli/sync/install.h"
#include "cli/sync/rule.h"
#include "cli/sync/steps.h"

enum { VET_CHANGES_MAX = 4 /* of access files, checked separately in one round */ };

/* The steps that one run of the checks is about. The steps of one change have been pending since the same moment. */
struct trial {
	enum step step;
	enum { TRIAL_ALL, TRIAL_ACCESS, TRIAL_REVOCATIONS, TRIAL_NONE } part;
	const struct name *change; /* one of its names, for TRIAL_ACCESS and TRIAL_REVOCATIONS */
	bool hides_local;          /* other local changes are replaced by the cluster's versions */
};

static bool trial_has(const struct trial *trial, const struct name *name)
{
	if (name->step != trial->step || name->is_done || trial->part == TRIAL_NONE)
		return false;
	return trial->part == TRIAL_ALL ||
	       (name->access != ACCESS_NONE && name->pending_ms == trial->change->pending_ms &&
	        (trial->part == TRIAL_ACCESS || name->is_revocation));
}

static size_t trial_count(const struct trial *trial, const struct names *names)
{
	size_t count = 0;
	for (size_t at = 0; at < names->count; at++)
		count += trial_has(trial, names->all[at]);
	return count;
}

/* Every machine makes its own generated files. An untrusted key is never shown to a check, which runs as root. */
static bool vet_is_unpublished(const struct name *name)
{
	return name_is_pending(name) && (name->is_busy || !name_is_base(name, SIDE_LOCAL)) &&
	       name->mark != MARK_GENERATED && name->at[SIDE_CLUSTER].refusal == NULL;
}

static bool vet_has_unpublished(const struct names *names, const struct trial *trial)
{
	for (size_t at = 0; at < names->count; at++)
		if (!trial_has(trial, names->all[at]) && vet_is_unpublished(names->all[at]))
			return true;
	return false;
}

/* Shows the cluster's version of the name. */
static enum err vet_show(struct round *round, const struct name *name, struct preview *preview, struct arena *arena,
                         struct problem *problem)
{
	const struct version *version = name_is_staged(name) ? &name->taking.new : &name->at[SIDE_CLUSTER].version;
	const struct owner *owner = version->mode != 0 ? owners_find(&round->owners, version->owner) : NULL;
	struct preview_file file = {.path = name_path(name, round->synced->path, arena),
	                            .mode = version->mode,
	                            .has_owner = owner != NULL,
	                            .uid = owner != NULL ? owner->uid : 0,
	                            .gid = owner != NULL ? owner->gid : 0};
	if (name_is_staged(name) && S_ISREG(version->mode))
		file.source =
		    install_slot(&(struct install){.synced = round->synced, .location = &round->location}, name, arena);
	else
		TRY(steps_read(round, name, SIDE_CLUSTER, arena, &file.content, problem));
	preview_add(preview, &file, arena);
	return ERR_OK;
}

static enum err vet_run(struct round *round, const struct trial *trial, struct shell_result *ret_result,
                        struct problem *problem)
{
	AUTO_ARENA struct arena arena = {0};
	struct preview preview = {0};
	for (size_t at = 0; at < round->state.names.count; at++) {
		const struct name *name = round->state.names.all[at];
		if (trial_has(trial, name) ? trial->step == STEP_TAKE : trial->hides_local && vet_is_unpublished(name))
			TRY(vet_show(round, name, &preview, &arena, problem));
	}
	*ret_result = steps_check(round, preview.count != 0 ? &preview : NULL);
	return ERR_OK;
}

/* ---- access files ---- */

/* A name of the newest change of access files before this time. NULL: there is none. */
static const struct name *vet_find_change(const struct names *names, enum step step, uint64_t before_ms)
{
	const struct name *newest = NULL;
	for (size_t at = 0; at < names->count; at++) {
		const struct name *name = names->all[at];
		if (name->step == step && !name->is_done && name->access != ACCESS_NONE &&
		    name->pending_ms < before_ms && (newest == NULL || name->pending_ms > newest->pending_ms))
			newest = name;
	}
	return newest;
}

/* Then its deletions may be halves of renames. */
static bool vet_creates(const struct names *names, const struct trial *trial)
{
	for (size_t at = 0; at < names->count; at++)
		if (trial_has(trial, names->all[at]) && names->all[at]->base.mode == 0)
			return true;
	return false;
}

static bool vet_is_no_worse(const struct shell_result *with, const struct shell_result *without)
{
	return with->failure == NULL ||
	       (without->failure != NULL && !with->timed_out && with->output != NULL && without->output != NULL &&
	        strcmp(with->failure, without->failure) == 0 && strcmp(with->output, without->output) == 0);
}

/* Narrows the trial to one change that passes, or to TRIAL_NONE. The next round tries the others again. */
static enum err vet_narrow(struct round *round, struct trial *trial, struct problem *problem)
{
	const struct names *names = &round->state.names;
	struct shell_result with, without;
	trial->part = TRIAL_NONE;
	trial->change = vet_find_change(names, trial->step, UINT64_MAX);
	if (trial->change == NULL)
		return ERR_OK;
	TRY(vet_run(round, trial, &without, problem));
	for (size_t tried = 0; tried < VET_CHANGES_MAX && trial->change != NULL; tried++) {
		trial->part = TRIAL_ACCESS;
		TRY(vet_run(round, trial, &with, problem));
		if (!vet_is_no_worse(&with, &without) && !vet_creates(names, trial)) {
			trial->part = TRIAL_REVOCATIONS;
			if (trial_count(trial, names) != 0)
				TRY(vet_run(round, trial, &with, problem));
		}
		if (vet_is_no_worse(&with, &without))
			return ERR_OK;
		trial->change = vet_find_change(names, trial->step, trial->change->pending_ms);
	}
	trial->part = TRIAL_NONE;
	return ERR_OK;
}

/* ---- all steps ---- */

static void vet_hold_others(struct round *round, const struct trial *trial, const char *files,
                            const struct shell_result *result)
{
	struct names *names = &round->state.names;
	const char *text = arena_format(&round->arena, "%s %s", files, result->failure);
	for (size_t at = 0; at < names->count; at++)
		if (names->all[at]->step == trial->step && !names->all[at]->is_done &&
		    !trial_has(trial, names->all[at]))
			name_hold_for(names->all[at], REASON_CHECK, text);
	round->state.output = result->output;
	rule_fit_tree(names);
}

enum err vet_steps(struct round *round, enum step step, struct problem *ret_problem)
{
	struct trial trial = {.step = step, .part = TRIAL_ALL};
	struct shell_result result = {0};
	const char *files =
	    step == STEP_SEND ? "it was not published, because" : "the cluster's change was not applied, because";
	if (checks_count(round->synced) == 0)
		return ERR_OK;
	TRY(vet_run(round, &trial, &result, ret_problem));
	bool passes = result.failure == NULL, has_others = vet_has_unpublished(&round->state.names, &trial);
	round->files = passes ? FILES_CHECKED : FILES_UNCHECKED;
	/* Local files that pass as they are must not be broken by a change that only passes without them. */
	trial.hides_local = step == STEP_SEND ||
	                    (!passes && !result.timed_out && has_others && steps_check(round, NULL).failure != NULL);
	if (has_others && trial.hides_local && (passes || step == STEP_TAKE)) {
		TRY(vet_run(round, &trial, &result, ret_problem));
		files = step == STEP_SEND
		            ? "it was not published, because it depends on a file that is on hold; without that file,"
		            : files;
	}
	if (result.failure == NULL)
		return ERR_OK;
	trial.part = TRIAL_NONE;
	if (!result.timed_out)
		TRY(vet_narrow(round, &trial, ret_problem));
	vet_hold_others(round, &trial, files, &result);
	return ERR_OK;
}
