/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/source/files.h"

#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "sync/machine/machine.h"
#include "sync/policy/outcome.h"
#include "sync/policy/tree.h"
#include "sync/source/hosts.h"
#include "sync/source/own_names.h"
#include "sync/state/state_file.h"

/* Reads a local file as the listing does, so its version covers only the part that is synced. Returns 0 or an errno. */
static int files_read_shared(struct source *source, const struct name *name, struct arena *arena,
                             struct disk_file *ret_file)
{
	int error = disk_read_path(name_path(name, source->synced->path, arena), &source->owners, arena, ret_file);
	if (source->kind->shared != NULL && S_ISREG(ret_file->version.mode)) {
		ret_file->content = source->kind->shared(ret_file->content, arena);
		version_set_content(&ret_file->version, ret_file->content);
	}
	return error;
}

bool files_is_on_disk(struct source *source, const struct name *name, const struct version *version)
{
	AUTO_ARENA struct arena arena = {0};
	struct disk_file file;
	int error = files_read_shared(source, name, &arena, &file);
	if (error == ENOTDIR || error == ELOOP ||
	    (file.version.mode != 0 && S_ISDIR(file.version.mode) != name_is_directory(name)))
		return version->mode == 0;
	return error == 0 && !file.is_busy && version_equal(&file.version, version);
}

static enum err files_read(struct source *source, const struct name *name, struct arena *arena,
                           struct bytes *ret_content, struct problem *problem)
{
	const char *path = name_path(name, source->synced->path, arena);
	uint64_t stamp = name->saved.stamps[SIDE_LOCAL];
	struct disk_file file;
	int error = files_read_shared(source, name, arena, &file);
	if (error != 0)
		return problem_set(problem, "%s: %s", path, strerror(error));
	if (file.is_orphan && name->facts.refusals[SIDE_LOCAL].code == CAUSE_NONE)
		file.version.owner = name->at[SIDE_LOCAL].owner;
	file.is_busy &= !name_is_to_apply(name); /* an open editor must not keep a revocation from being found */
	if (file.is_busy || !version_equal(&file.version, &name->at[SIDE_LOCAL]) || (stamp != 0 && stamp != file.stamp))
		return problem_of(ERR_BUSY, problem, "%s is being modified", path);
	*ret_content = file.content;
	return ERR_OK;
}

static enum err files_flush(struct source *source, struct problem *problem)
{
	return disk_flush(source->synced, &source->state->names, problem);
}

/* ---- applying ---- */

struct install files_install_of(struct source *source)
{
	return (struct install){.synced = source->synced,
	                        .location = &source->location,
	                        .names = &source->state->names,
	                        .owners = &source->owners,
	                        .labeler = &source->labeler,
	                        .spares = source->spares,
	                        .merges = source->kind->merge != NULL};
}

/* If only a part of the file is synced, the installation still compares and replaces the whole file. */
enum err files_stage_one(struct source *source, const struct install *install, struct name *name, struct version old,
                         struct bytes content, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	struct disk_file file;
	if (source->kind->merge == NULL || name_is_directory(name) || S_ISLNK(name->at[SIDE_CLUSTER].mode))
		return install_stage(install, name, &old, content, ret_problem);
	int error = disk_read_path(source->synced->path, &source->owners, &arena, &file);
	struct version shared = file.version;
	version_set_content(&shared, source->kind->shared(file.content, &arena));
	if (error != 0 || file.is_busy || !version_equal(&shared, &old))
		return problem_of(ERR_BUSY, ret_problem, "%s is being modified", source->synced->path);
	if (!S_ISREG(file.version.mode) || source->kind->is_empty(file.content))
		file.content = bytes_of_string(source->state->own_lines ?: "");
	content = source->kind->merge(content, file.content, &arena);
	return install_stage(install, name, &file.version, content, ret_problem);
}

/* The version by which the installation recognizes the local file. It has another owner after userdel. */
static struct version files_expected(struct source *source, const struct name *name)
{
	AUTO_ARENA struct arena arena = {0};
	struct version old = name->at[SIDE_LOCAL];
	struct disk_file file;
	if (old.mode != 0 && owners_find(&source->owners, old.owner) == NULL &&
	    files_read_shared(source, name, &arena, &file) == 0 && file.version.mode != 0)
		old.owner = file.version.owner;
	return old;
}

/* If the cluster wins conflicts, a file is replaced even if it changes again. Otherwise its owner could put a
 * revocation off forever. */
static enum err files_stage_name(struct source *source, const struct install *install, struct name *name,
                                 struct problem *problem)
{
	AUTO_ARENA struct arena arena = {0};
	const struct decision *decision = &name->decision;
	struct saved *saved = &name->saved;
	struct bytes content = decision->partial.content;
	if (!name_is_partial(name))
		TRY(source_content(source, name, SIDE_CLUSTER, &arena, &content, problem));
	enum err err = files_stage_one(source, install, name, files_expected(source, name), content, problem);
	/* The new file cannot get its SELinux label, or its owner does not exist here. A changed version whose owner is
	 * missing has already been held as `owner-missing`, so the second case arises only when an unchanged version is
	 * put back, as after a restore. */
	if (err == ERR_NOT_FOUND)
		outcome_stop(name, cause_with(source->arena, CAUSE_CANNOT_STAGE, problem->text));
	bool is_overdue = !saved->is_accepted && name_age_ms(name, clock_steady_ms()) >= SETTLE_ACCESS_MS;
	saved->staged.keeps_old = decision->is_chosen || decision->overrides || saved->is_default || saved->is_accepted;
	saved->staged.is_forced = decision->cluster_wins && !decision->is_chosen && !name_is_directory(name) &&
	                          (decision->overrides || is_overdue);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err files_stage(struct source *source, struct problem *problem)
{
	struct install install = files_install_of(source);
	size_t count = names_count(install.names, name_is_to_apply);
	install.is_bulk = machine_flushes_at_once(count);
	TRY(install_begin(&install, problem));
	FOR_EACH_NAME(name, install.names)
		if (name_is_to_apply(name))
			TRY(files_stage_name(source, &install, name, problem));
	if (names_count(install.names, name_is_to_apply) != count)
		tree_fit(install.names);
	return install_end_staging(&install, problem);
}

/* A step that has come into being since the staging has no slot, so it waits for the next round. */
static void files_unstage(struct source *source)
{
	const struct install install = files_install_of(source);
	FOR_EACH_NAME(name, install.names) {
		if (!name_is_to_apply(name))
			memset(&name->saved.staged, 0, sizeof name->saved.staged);
		if (name_is_copied(name) && !name_is_done(name) && !name_is_staged(name))
			outcome_stop(name, NO_CAUSE);
	}
	if (!names_have(install.names, name_is_staged))
		install_clear(&install);
}

static enum err files_install(struct source *source, struct problem *problem)
{
	struct install install = files_install_of(source);
	install_finish(&install);
	source->kept = install.kept != NULL ? install.kept : source->kept;
	TRY(state_save(source->synced, source->state, problem));
	FOR_EACH_NAME(name, install.names)
		if (name_is_staged(name))
			return problem_set(problem, "%s", name->decision.cause.text);
	install_clear(&install);
	return ERR_OK;
}

/* ---- the tables ---- */

static enum err files_list_hosts(struct source *source, struct circumstances *circumstances, struct problem *problem)
{
	own_names_refresh(&source->state->names);
	enum err err = files_list(source, circumstances, problem);
	own_names_end_listing(source->state);
	return err;
}

/* If the local file has changed since an earlier release saved the base, only the cluster still has that content. */
static enum err files_complete_hosts(struct source *source, struct problem *problem)
{
	struct name *name = names_find(&source->state->names, "");
	struct bytes content;
	if (name != NULL && !name_is_base(name, SIDE_LOCAL) && S_ISREG(name->at[SIDE_CLUSTER].mode)) {
		TRY(source_content(source, name, SIDE_CLUSTER, source->arena, &content, problem));
		own_names_convert(name, content);
	}
	return files_complete(source, problem);
}

static enum err files_flush_hosts(struct source *source, struct problem *problem)
{
	own_names_save();
	return files_flush(source, problem);
}

#define FILE_OPERATIONS                                                                                                \
	.rules = &file_rules, .allows = disk_allows, .read = files_read, .stage = files_stage,                         \
	.unstage = files_unstage, .install = files_install

const struct source_kind file_source = {FILE_OPERATIONS, .list = files_list, .flush = files_flush,
                                        .complete = files_complete};
const struct source_kind hosts_source = {
    FILE_OPERATIONS,        .list = files_list_hosts, .flush = files_flush_hosts, .complete = files_complete_hosts,
    .shared = hosts_shared, .merge = hosts_merge,     .is_empty = hosts_is_empty, .find_own = own_names_refresh};
