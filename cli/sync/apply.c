/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/apply.h"

#include <string.h>

#include "base/clock.h"
#include "cli/sync/accounts.h"
#include "cli/sync/hosts.h"
#include "cli/sync/install.h"
#include "cli/sync/rule.h"
#include "cli/sync/steps.h"
#include "cli/sync/verify.h"
#include "cli/sync/vet.h"

static struct install apply_install_of(struct round *round)
{
	return (struct install){.synced = round->synced,
	                        .location = &round->location,
	                        .names = &round->state.names,
	                        .owners = &round->owners,
	                        .labeler = &round->labeler};
}

/* ---- files ---- */

enum err apply_merge_hosts(struct round *round, struct version *old, struct bytes *content, struct arena *arena,
                           struct problem *ret_problem)
{
	struct disk_file file;
	int error = disk_read_path(HOSTS_PATH, &round->owners, arena, &file);
	struct version shared = file.version;
	version_set_content(&shared, hosts_shared(file.content, arena));
	if (error != 0 || file.is_busy || !version_equal(&shared, old))
		return problem_of(ERR_BUSY, ret_problem, HOSTS_PATH " is being modified");
	*old = file.version;
	*content = hosts_merge(*content, S_ISREG(old->mode) ? file.content : BYTES_NONE, arena);
	return ERR_OK;
}

/* The version by which the installation recognizes the local file. It has another owner after userdel. */
static struct version apply_expected(struct round *round, const struct name *name, const char *path)
{
	AUTO_ARENA struct arena arena = {0};
	struct version old = name->at[SIDE_LOCAL].version;
	struct disk_file file;
	if (old.mode != 0 && owners_find(&round->owners, old.owner) == NULL &&
	    disk_read_path(path, &round->owners, &arena, &file) == 0 && file.version.mode != 0)
		old.owner = file.version.owner;
	return old;
}

/* A file that yields is replaced even if it changes again, or its owner could put that off forever. */
static enum err apply_stage(struct round *round, struct name *name, struct problem *problem)
{
	AUTO_ARENA struct arena arena = {0};
	const struct install install = apply_install_of(round);
	const char *path = name_path(name, round->synced->path, &arena);
	struct version old = apply_expected(round, name, path);
	struct bytes content;
	TRY(steps_read(round, name, SIDE_CLUSTER, &arena, &content, problem));
	if (strcmp(path, HOSTS_PATH) == 0 && !name_is_directory(name) && !S_ISLNK(name->at[SIDE_CLUSTER].version.mode))
		TRY(apply_merge_hosts(round, &old, &content, &arena, problem));
	enum err err = install_stage(&install, name, &old, content, problem);
	if (err == ERR_NOT_FOUND)
		name_hold_for(name, REASON_ERROR, arena_format(&round->arena, "%s", problem->text));
	name->taking.keeps_old = name->is_chosen || name->overrides || name->is_default || name->is_accepted;
	name->taking.is_forced =
	    name->yields && !name->is_chosen && !name_is_directory(name) &&
	    (name->overrides || (!name->is_accepted && name_age_ms(name, clock_steady_ms()) >= ROUND_SETTLE_ACCESS_MS));
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err apply_prepare(struct round *round, struct problem *problem)
{
	const struct install install = apply_install_of(round);
	struct names *names = &round->state.names;
	size_t count = steps_count(names, STEP_TAKE);
	TRY(install_begin(&install, problem));
	for (size_t at = 0; at < names->count; at++)
		if (names->all[at]->step == STEP_TAKE)
			TRY(apply_stage(round, names->all[at], problem));
	if (steps_count(names, STEP_TAKE) != count)
		rule_fit_tree(names);
	TRY(install_end_staging(&install, problem));
	TRY(vet_steps(round, STEP_TAKE, problem));
	TRY(steps_check_options(round, problem));
	return verify_admit(round, STEP_TAKE, problem);
}

enum err apply_staged(struct round *round, struct problem *ret_problem)
{
	struct install install = apply_install_of(round);
	install_finish(&install);
	round->kept = install.kept != NULL ? install.kept : round->kept;
	TRY(state_save(round->synced, &round->state, ret_problem));
	for (size_t at = 0; at < install.names->count; at++)
		if (name_is_staged(install.names->all[at]))
			return problem_set(ret_problem, "%s", install.names->all[at]->hold);
	install_clear(&install);
	return ERR_OK;
}

/* If only a part gets in place, that is a state which no check has seen. */
static enum err apply_checked(struct round *round, struct problem *problem)
{
	const struct names *names = &round->state.names;
	bool was_due = round->state.reload_is_due;
	size_t count = steps_count(names, STEP_TAKE), done = 0;
	round->state.reload_is_due = true;
	TRY(state_save(round->synced, &round->state, problem));
	enum err err = apply_staged(round, problem);
	for (size_t at = 0; at < names->count; at++)
		done += names->all[at]->is_done && names->all[at]->step != STEP_SEND;
	round->files = done == count ? round->files : FILES_UNCHECKED;
	round->state.reload_is_due = was_due || done != 0;
	return err;
}

static enum err apply_files(struct round *round, struct problem *problem)
{
	const struct install install = apply_install_of(round);
	enum err err = apply_prepare(round, problem);
	for (size_t at = 0; at < install.names->count; at++) {
		struct name *name = install.names->all[at];
		if (err != ERR_OK || name->step != STEP_TAKE)
			memset(&name->taking, 0, sizeof name->taking);
		if (name_is_copied(name) && !name->is_done && !name_is_staged(name))
			name_wait_for(name, REASON_NONE);
	}
	if (names_have(install.names, name_is_staged))
		return apply_checked(round, problem);
	round->files = FILES_UNCHECKED;
	install_clear(&install);
	return err;
}

/* ---- accounts ---- */

static bool apply_overrides(const struct name *name)
{
	return name->step == STEP_TAKE && name->overrides;
}

static bool apply_keeps_quietly(const struct name *name)
{
	return name->step == STEP_TAKE && (name->is_default || name->is_accepted);
}

/* The finding is saved first: a crash may leave one too many, but loses none. */
static enum err apply_accounts(struct round *round, struct problem *problem)
{
	struct state *state = &round->state;
	bool keeps = round->choice != NULL || names_have(&state->names, apply_overrides) ||
	             names_have(&state->names, apply_keeps_quietly);
	for (size_t at = 0; at < state->names.count; at++)
		if (apply_overrides(state->names.all[at]) && state->names.all[at]->kept.text == NULL)
			install_note_kept(state->names.all[at], INSTALL_KEPT, 0, &round->arena);
	state->reload_is_due = true;
	TRY(state_save(round->synced, state, problem));
	enum err err = accounts_write(round->accounts, &state->names, keeps ? &round->kept : NULL, problem);
	for (enum table_kind kind = 0; kind < TABLES; kind++)
		state->table_mtimes_ns[kind] = disk_ns(round->accounts->tables[kind].stat.st_mtim);
	return err;
}

enum err apply_steps(struct round *round, struct problem *ret_problem)
{
	if (steps_count(&round->state.names, STEP_TAKE) == 0)
		return ERR_OK;
	return round->accounts != NULL ? apply_accounts(round, ret_problem) : apply_files(round, ret_problem);
}
