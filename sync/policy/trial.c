/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/policy/trial.h"

#include <ctype.h>
#include <string.h>
#include <sys/stat.h>

#include "sync/policy/access.h"
#include "sync/policy/earlier.h"
#include "sync/policy/outcome.h"
#include "sync/policy/partial.h"
#include "sync/policy/tree.h"
#include "sync/policy/verify.h"

enum { TRIAL_CHANGES_MAX = 4 /* of access files, checked separately in one round */ };

static bool trial_has(const struct trial *trial, const struct name *name)
{
	if (name->decision.step != trial->step || name->decision.is_done)
		return false;
	if (name_is_partial(name) || trial->part == TRIAL_NONE)
		return name_is_partial(name);
	for (size_t at = 0; at < trial->left_out_count; at++)
		if (trial->left_out[at] == name)
			return false;
	if (trial->part == TRIAL_CHOSEN)
		return name->decision.is_chosen;
	return trial->part == TRIAL_ALL ||
	       (name_controls_access(name) && name->saved.pending_ms == trial->change->saved.pending_ms &&
	        (trial->part == TRIAL_ACCESS || name->decision.is_revocation));
}

/* Every machine makes its own generated files. An untrusted key is never shown to a check, which runs as root. */
static bool trial_is_unpublished(const struct name *name)
{
	return name_is_unpublished(name) && name->saved.mark != CAUSE_GENERATED && !name_is_refused(name, SIDE_CLUSTER);
}

static bool trial_has_unpublished(const struct names *names, const struct trial *trial)
{
	for (size_t at = 0; at < names->count; at++)
		if (!trial_has(trial, names->all[at]) && trial_is_unpublished(names->all[at]))
			return true;
	return false;
}

bool trial_shows_cluster(const struct trial *trial, const struct name *name)
{
	if (trial_has(trial, name))
		return trial->step == STEP_APPLY;
	/* A change that is being judged must not be part of the files that it is compared with. */
	if (trial->step == STEP_APPLY && name_is_to_apply(name))
		return false;
	return trial->hides_local && trial_is_unpublished(name);
}

/* Runs the checks on the files that the trial's steps would change. */
static enum err trial_run_without(const struct checker *checker, const struct trial *trial,
                                  struct shell_result *ret_result, struct problem *problem)
{
	struct trial none = *trial;
	none.part = TRIAL_NONE;
	return checker->run(checker->argument, &none, ret_result, problem);
}

/* ---- sudoers files that depend on each other ---- */

/* A side that has no regular file is empty. False: so is one that has changed since it was listed. */
static bool trial_read(const struct policy *policy, const struct name *name, struct bytes ret_contents[SIDES])
{
	bool is_complete = true;
	for (enum side side = 0; side < SIDES; side++)
		if (S_ISREG(name->at[side].mode) &&
		    policy->ask->read(policy->source, name, side, policy->arena, &ret_contents[side],
		                      &(struct problem){0}) != ERR_OK) {
			ret_contents[side] = BYTES_NONE;
			is_complete = false;
		}
	return is_complete;
}

/* If one change deletes a sudoers file and creates another that has only garbage, the file was probably renamed. That
 * garbage then counts as its new version. */
static bool trial_describe(const struct policy *policy, const struct trial *trial, const struct name *name,
                           struct partial *partial)
{
	partial->access = name->facts.access;
	partial->members = policy->ask->members;
	partial->machine = trial->sudoers;
	bool is_complete = trial_read(policy, name, partial->contents);
	FOR_EACH_NAME(other, policy->names) {
		if (other == name || other->facts.access != ACCESS_SUDOERS || name_is_base(other, SIDE_CLUSTER) ||
		    (trial_has(trial, other) && !name_is_partial(other)))
			continue;
		struct partial *held = arena_zero(policy->arena, 1, sizeof *held);
		trial_read(policy, other, held->contents);
		held->held = partial->held;
		partial->held = held;
		if (!name_exists(name, SIDE_CLUSTER) && other->base.mode == 0 &&
		    other->saved.pending_ms == name->saved.pending_ms &&
		    partial_is_garbage(held->contents[SIDE_CLUSTER], ACCESS_SUDOERS))
			partial->contents[SIDE_CLUSTER] = held->contents[SIDE_CLUSTER];
	}
	return is_complete;
}

/* A file that is left out is held too, and others may depend on it, so this repeats until nothing changes. */
static void trial_leave_out_dependents(const struct policy *policy, struct trial *trial)
{
	trial->left_out = arena_zero(policy->arena, policy->names->count, sizeof(void *));
	trial->left_out_count = 0;
	for (size_t before = SIZE_MAX; trial->step == STEP_APPLY && before != trial->left_out_count;) {
		before = trial->left_out_count;
		FOR_EACH_NAME(name, policy->names) {
			struct partial partial = {0};
			if (name->facts.access == ACCESS_SUDOERS && trial_has(trial, name) &&
			    !name->decision.is_chosen && trial_describe(policy, trial, name, &partial) &&
			    partial.held != NULL && partial_needs_held(&partial))
				trial->left_out[trial->left_out_count++] = name;
		}
	}
}

/* ---- access files ---- */

/* A name of the newest change of access files before this time. NULL: there is none. */
static const struct name *trial_find_change(const struct names *names, enum step step, uint64_t before_ms)
{
	const struct name *newest = NULL;
	FOR_EACH_NAME(name, names) {
		if (name->decision.step == step && !name->decision.is_done && name_controls_access(name) &&
		    name->saved.pending_ms < before_ms &&
		    (newest == NULL || name->saved.pending_ms > newest->saved.pending_ms))
			newest = name;
	}
	return newest;
}

static bool trial_has_any(const struct trial *trial, const struct names *names, bool must_be_new)
{
	FOR_EACH_NAME(name, names)
		if (trial_has(trial, name) && (!must_be_new || name->base.mode == 0))
			return true;
	return false;
}

/* Removing a line moves the errors below it, and programs such as nginx print the time and their process ID. So all
 * numbers are left out. */
static char *trial_without_numbers(const char *output, struct arena *arena)
{
	char *text = arena_format(arena, "\n%s\n", output ?: ""), *end = text;
	for (const char *at = text; *at != '\0'; at++)
		if (!isdigit((unsigned char)*at))
			*end++ = *at;
	*end = '\0';
	return text;
}

/* A timeout is a failure like any other. Each line of the old output accounts for only one line of the new one. */
static bool trial_is_no_worse(const struct shell_result *with, const struct shell_result *without)
{
	AUTO_ARENA struct arena arena = {0};
	if (with->failure == NULL)
		return true;
	if (without->failure == NULL || strstr(without->failure, with->failure) == NULL)
		return false;
	const char *known = trial_without_numbers(without->output, &arena);
	char *rest = trial_without_numbers(with->output, &arena);
	for (const char *line; (line = strsep(&rest, "\n")) != NULL;) {
		if (line[0] == '\0')
			continue;
		if ((known = strstr(known, arena_format(&arena, "\n%s\n", line))) == NULL)
			return false;
		known++;
	}
	return true;
}

static bool trial_revokes(const struct policy *policy, const struct trial *trial)
{
	enum side from = trial->step == STEP_PUBLISH ? SIDE_LOCAL : SIDE_CLUSTER;
	FOR_EACH_NAME(name, policy->names)
		if (trial_has(trial, name) &&
		    (name->decision.is_revocation ||
		     (name_exists(name, from) && access_find_removal(policy, name, from) != REMOVAL_NONE)))
			return true;
	return false;
}

/* An edit stays in the run without the change if the cluster's version cannot take its place, so any error in it would
 * look like an old one. Such an edit has to pass the check, unless all it does is take access away. */
static bool trial_can_compare(const struct trial *trial, const struct names *names)
{
	FOR_EACH_NAME(name, names)
		if (name_is_to_publish(name) && trial_has(trial, name) && name_is_unpublished(name) &&
		    !trial_is_unpublished(name) && name_exists(name, SIDE_LOCAL) &&
		    name->decision.removal != REMOVAL_ONLY)
			return false;
	return true;
}

/* Narrows the trial to one change that passes, or to TRIAL_NONE. The next round tries the others again. If the check
 * has timed out, each further run may block the path for a minute, so only revocations are tried. */
static enum err trial_narrow(const struct policy *policy, const struct checker *checker,
                             const struct shell_result *of_all, struct trial *trial, struct problem *problem)
{
	const struct names *names = policy->names;
	struct shell_result without;
	bool has_baseline = false;
	trial->change = trial_find_change(names, trial->step, UINT64_MAX);
	for (size_t tried = 0; tried < TRIAL_CHANGES_MAX && trial->change != NULL; tried++) {
		for (trial->part = TRIAL_ACCESS; trial->part <= TRIAL_REVOCATIONS; trial->part++) {
			struct shell_result with;
			trial_leave_out_dependents(policy, trial);
			if (!trial_has_any(trial, names, false) || (of_all->timed_out && !trial_revokes(policy, trial)))
				break;
			if (!has_baseline)
				TRY(trial_run_without(checker, trial, &without, problem));
			has_baseline = true;
			TRY(checker->run(checker->argument, trial, &with, problem));
			if (with.failure == NULL ||
			    (trial_can_compare(trial, names) && trial_is_no_worse(&with, &without) &&
			     trial_revokes(policy, trial)))
				return ERR_OK;
			if (trial_has_any(trial, names, true))
				break; /* its deletions may be halves of renames, so they are not tried alone */
		}
		trial->change = trial_find_change(names, trial->step, trial->change->saved.pending_ms);
	}
	trial->part = TRIAL_NONE;
	return ERR_OK;
}

/* ---- pulls ---- */

static bool trial_is_pulled(const struct name *name)
{
	return name_is_to_apply(name) && name->decision.is_chosen;
}

/* The round of a pull also retries the cluster's other changes. One that fails the check must not block the files that
 * the user has asked for, so the trial is narrowed to these if they pass alone. */
static enum err trial_narrow_to_pull(const struct policy *policy, const struct checker *checker,
                                     const struct shell_result *of_all, struct trial *trial, struct problem *problem)
{
	size_t count = trial->step == STEP_APPLY ? names_count(policy->names, trial_is_pulled) : 0;
	struct shell_result alone;
	trial->part = TRIAL_NONE;
	if (count == 0 || count == names_count(policy->names, name_is_to_apply) || of_all->timed_out)
		return ERR_OK;
	trial->part = TRIAL_CHOSEN;
	TRY(checker->run(checker->argument, trial, &alone, problem));
	if (alone.failure != NULL)
		trial->part = TRIAL_NONE;
	return ERR_OK;
}

/* ---- parts of an access file ---- */

struct search {
	const struct checker *checker;
	struct trial trial;
	struct name *name;
	struct version version;      /* with the owner and the mode that the part gets */
	struct shell_result without; /* of the checks without any part */
	bool has_baseline, has_timed_out;
	enum err err;
	struct problem *problem;
};

static struct shell_result search_run(struct search *search)
{
	struct shell_result result = {0};
	if (search->err == ERR_OK)
		search->err = search->checker->run(search->checker->argument, &search->trial, &result, search->problem);
	search->has_timed_out |= result.timed_out;
	return result;
}

static bool search_passes(void *argument, struct bytes content)
{
	struct search *search = argument;
	if (!search->has_baseline)
		search->without = search_run(search);
	search->has_baseline = true;
	search->name->decision.partial.version = search->version;
	search->name->decision.partial.content = content;
	const struct shell_result with = search_run(search);
	search->name->decision.partial.version.mode = 0;
	return search->err == ERR_OK && trial_is_no_worse(&with, &search->without);
}

static bool trial_was_searched(const struct name *name)
{
	return name->saved.partial.fingerprint == earlier_fingerprint(&name->at[SIDE_CLUSTER]);
}

/* An edit that is made after the search is left alone, because it may be a repair that is about to be pushed. A deleted
 * file in sudoers.d counts as an empty one, but deleting the main file is an accident that removes nobody. */
static bool trial_may_search(const struct policy *policy, const struct trial *trial, const struct name *name)
{
	if (!name_is_to_apply(name) || name->facts.access == ACCESS_NONE || name->decision.is_chosen ||
	    name->base.mode == 0 || !S_ISREG(name->at[SIDE_LOCAL].mode) || trial_has(trial, name) ||
	    (!name_is_base(name, SIDE_LOCAL) && name->saved.mark == CAUSE_NONE && trial_was_searched(name)))
		return false;
	return name_exists(name, SIDE_CLUSTER)
	           ? S_ISREG(name->at[SIDE_CLUSTER].mode)
	           : strstr(name_path(name, policy->synced->path, policy->arena), "/sudoers.d/") != NULL;
}

/* The check may be failing because of a new owner or mode, so the part keeps those that were last synced. */
static enum err trial_search(const struct policy *policy, struct search *search, struct cause cause)
{
	struct name *name = search->name;
	struct partial partial = {.passes = search_passes, .argument = search};
	struct bytes content;
	if (!trial_describe(policy, &search->trial, name, &partial))
		return ERR_OK;
	search->trial.hides_local = false;
	search->version = S_ISREG(name->base.mode) && policy->ask->has_owner(policy->source, name->base.owner)
	                      ? name->base
	                      : name->at[name_exists(name, SIDE_CLUSTER) ? SIDE_CLUSTER : SIDE_LOCAL];
	if (partial_find(&partial, policy->arena, &content)) {
		version_set_content(&search->version, content);
		name->decision.partial.version = search->version;
		name->decision.partial.content = content;
		name->decision.cause = version_equal(&search->version, &name->at[SIDE_CLUSTER]) ? NO_CAUSE : cause;
	} else if (search->err == ERR_OK && !search->has_timed_out && !trial_was_searched(name)) {
		name->saved.partial.fingerprint = earlier_fingerprint(&name->at[SIDE_CLUSTER]);
		name->saved.partial.is_installed = false;
	}
	return search->err;
}

/* ---- all steps ---- */

/* The step would have replaced the local edit and reported that. Now the edit stays in force on this machine only. */
static struct cause trial_mention_edit(const struct policy *policy, const struct name *name, struct cause cause)
{
	if (name->decision.overrides && name->facts.access != ACCESS_NONE && name->saved.mark == CAUSE_NONE &&
	    !name_is_base(name, SIDE_LOCAL))
		cause.text = arena_format(policy->arena,
		                          "%s; the local file also has an edit that is not published, so repeat that "
		                          "edit on another machine or on the mount",
		                          cause.text);
	return cause;
}

static void trial_hold_others(const struct policy *policy, const struct trial *trial, struct cause cause,
                              struct cause partly)
{
	FOR_EACH_NAME(name, policy->names) {
		bool has_part = name_is_to_apply(name) && name->saved.partial.is_installed && trial_was_searched(name);
		if (name->decision.step == trial->step && !name_is_done(name) && !trial_has(trial, name))
			outcome_stop(name, trial_mention_edit(policy, name, has_part ? partly : cause));
	}
	tree_fit(policy->names);
}

/* Returns true if the step installs a version that this machine never had, or deletes a file that it always had. */
static bool trial_brings_news(const struct name *name)
{
	if (!name_is_to_apply(name))
		return false;
	return name_exists(name, SIDE_CLUSTER) ? !earlier_has(name, &name->at[SIDE_CLUSTER]) : !name->saved.was_missing;
}

/* Files that already fail must not block the way back to an earlier state, by an undo or a restore. The cluster's
 * history may also contain versions that never passed a check, so only those count that this machine has had. An error
 * in an access file can lock everybody out, so with those files the check must also report nothing new. */
static enum err trial_excuses_return(const struct policy *policy, const struct checker *checker,
                                     const struct trial *trial, const struct shell_result *with, bool *ret_excuses,
                                     struct problem *problem)
{
	bool has_access = names_have(policy->names, name_controls_access);
	bool is_local_restore = policy->choice != NULL && policy->choice->goes_back;
	struct shell_result without;
	*ret_excuses = false;
	if (is_local_restore ? has_access : trial->step != STEP_APPLY || names_have(policy->names, trial_brings_news))
		return ERR_OK;
	TRY(trial_run_without(checker, is_local_restore ? &(struct trial){0} : trial, &without, problem));
	*ret_excuses = without.failure != NULL && (!has_access || trial_is_no_worse(with, &without));
	return ERR_OK;
}

/*
 * Runs the path's checks for the steps of one direction. If they fail, all of those steps are held, except for changes
 * of access files that pass on their own, or a pull that does if no access file is changing. Each later round runs the
 * checks again.
 *  - Local edits are checked with the files as they are. If other local changes are not being published, the edits are
 *    checked again without those, as other machines would get them. If only that fails, they need a held file.
 *  - An incoming change is checked on top of the local files. Unpublished edits are left out only if the local files
 *    are already failing, because files that pass must not be broken by a change that only passes without them.
 *    On a path with a test, the change is then held until they are fixed.
 *  - A check that already fails, or hangs, excuses only revocations and the way back. It may stop at its first
 *    error, so even the same output does not prove that a change is good. The checks run again before the reload.
 *  - If an incoming access file fails, the lines that it removes are still removed where the checks allow it, because
 *    that may be a revocation. The rest of the file is held as partly applied.
 */
enum err trial_check(const struct policy *policy, enum step step, struct checker *checker, struct problem *ret_problem)
{
	struct trial trial = {.step = step, .part = TRIAL_ALL};
	struct shell_result result, as_they_are = {0};
	enum cause_code code = step == STEP_PUBLISH ? CAUSE_EDIT_FAILS_CHECK : CAUSE_CHANGE_FAILS_CHECK;
	TRY(checker->run(checker->argument, &trial, &result, ret_problem));
	checker->has_passed = result.failure == NULL;
	bool has_others = trial_has_unpublished(policy->names, &trial);
	if (step == STEP_APPLY && has_others && !checker->has_passed && !result.timed_out)
		TRY(checker->run(checker->argument, &(struct trial){.part = TRIAL_NONE}, &as_they_are, ret_problem));
	trial.hides_local = step == STEP_PUBLISH || as_they_are.failure != NULL;
	if (has_others && trial.hides_local && (checker->has_passed || step == STEP_APPLY)) {
		TRY(checker->run(checker->argument, &trial, &result, ret_problem));
		code = step == STEP_PUBLISH ? CAUSE_EDIT_NEEDS_HELD : code;
	}
	if (result.failure == NULL && as_they_are.failure != NULL && policy->synced->tests.count != 0) {
		verify_hold_untestable(policy, as_they_are.failure);
		policy->state->output = as_they_are.output;
	}
	if (result.failure == NULL)
		return ERR_OK;
	bool is_excused;
	TRY(trial_excuses_return(policy, checker, &trial, &result, &is_excused, ret_problem));
	if (is_excused)
		return ERR_OK;
	trial.sudoers = bytes_of_string(policy->ask->sudoers(policy->arena));
	if (trial_find_change(policy->names, step, UINT64_MAX) != NULL)
		TRY(trial_narrow(policy, checker, &result, &trial, ret_problem));
	else
		TRY(trial_narrow_to_pull(policy, checker, &result, &trial, ret_problem));
	const struct cause partly = cause_with(policy->arena, CAUSE_PARTLY_APPLIED, result.failure);
	FOR_EACH_NAME(name, policy->names) {
		struct search search = {.checker = checker, .trial = trial, .name = name, .problem = ret_problem};
		if (step == STEP_APPLY && trial_may_search(policy, &trial, name))
			TRY(trial_search(policy, &search, partly));
	}
	trial_hold_others(policy, &trial, cause_with(policy->arena, code, result.failure), partly);
	policy->state->output = result.output;
	return ERR_OK;
}
