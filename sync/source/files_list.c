/* SPDX-License-Identifier: Apache-2.0 */
/* Gathers the facts about local files. */
#include "sync/source/files.h"

#include "base/bug.h"
#include "base/clock.h"
#include "client/local/parts.h"
#include "sync/machine/packages.h"
#include "sync/machine/places.h"
#include "sync/machine/sshd.h"
#include "sync/policy/earlier.h"
#include "sync/source/private_keys.h"

/* systemctl creates and removes links to enable, mask and alias units, which are decisions about one machine. So links
 * stay as they are on both sides. One in the cluster is held instead of replacing this machine's unit file. */
static void files_ignore_unit_links(const struct source *source)
{
	if (synced_rest("/etc/systemd", source->synced->path) == NULL)
		return;
	FOR_EACH_NAME(name, &source->state->names) {
		bool is_link_there = S_ISLNK(name->at[SIDE_CLUSTER].mode);
		name->facts.is_ignored |=
		    S_ISLNK(name->at[SIDE_LOCAL].mode) || (is_link_there && !name_exists(name, SIDE_LOCAL));
		if (is_link_there && name->facts.is_listed[SIDE_CLUSTER])
			name->facts.refusals[SIDE_CLUSTER] = cause_of(CAUSE_MASKED);
	}
}

/* A file that is missing in the middle of a save has given its directory a new timestamp. An old one is the only
 * evidence of a restore, and the next installation in that directory destroys it. */
static bool files_is_removed_by_restore(const struct name *name, const struct circumstances *circumstances)
{
	const struct name *directory = name->parent;
	while (directory != NULL && !name_exists(directory, SIDE_LOCAL))
		directory = directory->parent;
	return circumstances->was_unwatched && !name_exists(name, SIDE_LOCAL) && directory != NULL &&
	       directory->facts.ctime_ns != 0 && disk_is_backdated(directory, name->saved.changed_ns);
}

/* While files are changing, one of them may be missing or empty in the middle of a save, and a change of several may
 * be half done. So changed files keep their previous versions for now. The cluster's changes do not wait for that. */
static void files_put_off(const struct source *source, const struct circumstances *circumstances)
{
	uint64_t now_ms = clock_steady_ms();
	FOR_EACH_NAME(name, &source->state->names) {
		struct facts *facts = &name->facts;
		if (!facts->has_changed[SIDE_LOCAL] || files_is_removed_by_restore(name, circumstances))
			continue;
		uint64_t age_ms = name_age_ms(name, now_ms);
		bool has_waited = age_ms >= (facts->access != ACCESS_NONE ? SETTLE_ACCESS_MS : SETTLE_MS);
		facts->is_restless = has_waited && source->watcher->is_changing(source->watcher->argument, name);
		if (has_waited && (!facts->is_restless || (facts->size != 0 && age_ms >= SETTLE_MS)))
			continue;
		name->at[SIDE_LOCAL] = facts->before;
		name->saved.stamps[SIDE_LOCAL] = 0;
		facts->refusals[SIDE_LOCAL] = NO_CAUSE;
		facts->has_changed[SIDE_LOCAL] = false;
		facts->is_busy = true;
	}
}

/* The last of several files has just been deleted. These deletions cannot be put off like other changes: a file that
 * arrives from the cluster in the meantime would hide that all files were gone. */
static bool files_are_all_gone(const struct names *names)
{
	size_t had_files = 0;
	bool has_changed = false;
	FOR_EACH_NAME(name, names) {
		if (name_is_directory(name))
			continue;
		if (name_exists(name, SIDE_LOCAL) || name->facts.is_busy)
			return false;
		had_files += name_was_synced(name, SIDE_LOCAL);
		has_changed |= name->facts.has_changed[SIDE_LOCAL];
	}
	return had_files > 1 && has_changed;
}

static bool files_has_emptied_path(const struct source *source)
{
	for (size_t at = 0; at < parts_count(source->synced); at++) {
		AUTO_ARENA struct arena arena = {0};
		const struct names names = names_below(&source->state->names, parts_name(source->synced, at), &arena);
		if (files_are_all_gone(&names))
			return true;
	}
	return false;
}

static bool files_is_busy(const struct name *name)
{
	return name->facts.is_busy;
}

/* A restore of all of /etc may reach this path before it reaches the list, where it is recognized. */
static bool files_look_restored(const struct name *name)
{
	bool is_old =
	    name_is_directory(name) || (name->facts.has_changed[SIDE_LOCAL] && earlier_find(name) != EARLIER_NONE);
	return is_old && name->facts.ctime_ns != 0 && disk_is_backdated(name, name->saved.changed_ns);
}

/* Such a file is missing from the listing, but nobody has deleted it. */
static bool files_has_left_scope(const struct synced *synced, const struct name *name)
{
	for (; name->parent != NULL && !name_exists(name, SIDE_LOCAL); name = name->parent)
		if (!disk_allows(synced, name->text))
			return true;
	return false;
}

/* A chmod leaves the mtime as it is. A directory remembers its newer time until the files in it have been judged,
 * and during a restore, because rsync sets a directory's time back before it writes the files as well as afterwards. */
static void files_date(const struct source *source, const struct circumstances *circumstances)
{
	bool is_complete = !circumstances->is_restore && !names_have(&source->state->names, files_is_busy);
	FOR_EACH_NAME(name, &source->state->names) {
		struct facts *facts = &name->facts;
		bool is_directory = name_is_directory(name) && facts->ctime_ns != 0;
		if (facts->ctime_ns == 0 && (facts->has_changed[SIDE_LOCAL] || facts->is_busy)) {
			bool has_parent = name->parent != NULL && name->parent->facts.ctime_ns != 0;
			facts->ctime_ns = has_parent ? name->parent->facts.ctime_ns : clock_wall_ns();
			facts->mtime_ns = has_parent ? name->parent->facts.mtime_ns : facts->ctime_ns;
		}
		if (facts->is_busy || facts->ctime_ns == 0)
			continue;
		bool has_other_content = !version_has_content_of(&name->at[SIDE_LOCAL], &facts->before);
		facts->is_backdated = (is_directory || has_other_content) &&
		                      disk_is_backdated(name, name->saved.changed_ns) &&
		                      !files_has_left_scope(source->synced, name);
		if (is_directory && (is_complete || !facts->is_backdated))
			name->saved.changed_ns = facts->mtime_ns;
		else if (!is_directory && (has_other_content || name->saved.changed_ns == 0))
			name->saved.changed_ns = facts->ctime_ns;
	}
}

/* A package manager may begin or end during the listing, so it is looked for before and after. The filesystem may go
 * away too, so the checks of the location in round_load() are repeated. A path is not syncable if it is, or is inside,
 * an etcfs mount or one of the node's own files and directories. */
static enum err files_scan(struct source *source, struct circumstances *circumstances, struct problem *problem)
{
	struct state *state = source->state;
	struct scope *scope = &source->scope;
	const struct package_stamps stamps = packages_stamps();
	circumstances->manager = packages_find_run(&state->packages);
	TRY(source_blame(source, CAUSE_NOT_SYNCABLE, places_find(source->invocation, source->synced, problem)));
	bool has_missed_nothing = circumstances->manager == MANAGER_NONE && circumstances->full_until_ns == 0 &&
	                          !circumstances->has_other_filesystem && !circumstances->was_exposed &&
	                          !source->is_first;
	if (!(has_missed_nothing && scope_narrow(scope, state)) && state->dormant.size != 0)
		return scope_widen(scope, problem);
	const struct disk_listing listing = {.synced = source->synced,
	                                     .names = &state->names,
	                                     .owners = &source->owners,
	                                     .filter = source->kind->shared,
	                                     .enters = source->watcher != NULL ? source->watcher->enters : NULL,
	                                     .argument = source->watcher != NULL ? source->watcher->argument : NULL,
	                                     .only = scope->width == SCOPE_SOME ? scope->only : NULL,
	                                     .only_count = scope->count};
	TRY(scope_verify(scope, &state->names, disk_list(&listing, problem), problem));
	TRY(source_blame(source, CAUSE_BAD_LOCATION, location_confirm(source->synced, &source->location, problem)));
	if (circumstances->manager == MANAGER_NONE)
		circumstances->manager = packages_find_run(&stamps);
	if (HAS_BUG(SYNC_PACKAGES_PUBLISH))
		circumstances->manager = MANAGER_NONE;
	state->packages = stamps;
	return ERR_OK;
}

enum err files_list(struct source *source, struct circumstances *circumstances, struct problem *ret_problem)
{
	struct names *names = &source->state->names;
	TRY(files_scan(source, circumstances, ret_problem));
	source->is_reachable = disk_is_reachable(parts_path(source->synced, 0).path);
	uint64_t unrest_ms = source_unrest_ms(source);
	enum manager running = source->is_first ? packages_find_running() : MANAGER_NONE;
	if (running != MANAGER_NONE)
		return problem_of(ERR_BUSY, ret_problem,
		                  "%s is running and may be changing files; try again when it has finished",
		                  packages_name(running));
	bool is_emptied = files_has_emptied_path(source);
	if ((source->is_first || is_emptied) && unrest_ms != 0 && unrest_ms < SETTLE_MS)
		return source_is_changing(ret_problem);
	access_classify(source->synced, names);
	bool may_be_restore = !circumstances->was_unwatched && names_have(names, files_look_restored);
	if (source->watcher != NULL && !source->is_first && ((unrest_ms != 0 && !is_emptied) || may_be_restore))
		files_put_off(source, circumstances);
	FOR_EACH_NAME(name, names)
		install_look_at_copies(name, &source->owners, source->arena);
	files_date(source, circumstances);
	private_keys_ignore(source, &(const char *){NULL});
	files_ignore_unit_links(source);
	return ERR_OK;
}

/* A directory such as /etc/NetworkManager can contain secrets that no list of names covers. */
static enum err files_check_system_file(const struct source *source, struct problem *problem)
{
	const struct name *directory = source->synced->is_system_file ? names_find(&source->state->names, "/") : NULL;
	if (directory == NULL || !(name_exists(directory, SIDE_LOCAL) || name_exists(directory, SIDE_CLUSTER)))
		return ERR_OK;
	return problem_set(
	    problem,
	    "it is a directory %s, but --allow-system-file applies only to single files; add each file by its own path",
	    name_exists(directory, SIDE_LOCAL) ? "here" : "in the cluster");
}

/* The whole path is not syncable if it was added with --allow-system-file but is a directory on either side. Neither is
 * a path that only this machine has, if it is itself an SSH private key or one of etcfs's own secrets,
 * because every member could read it. Such a secret below the path is only skipped, with a warning. */
enum err files_complete(struct source *source, struct problem *ret_problem)
{
	const char *finding;
	access_classify(source->synced, &source->state->names);
	const struct name *secret = private_keys_ignore(source, &finding);
	files_ignore_unit_links(source);
	if (secret != NULL && secret->parent == NULL)
		return source_blame(source, CAUSE_NOT_SYNCABLE,
		                    problem_set(ret_problem, "it cannot be synced, because %s", finding));
	if (secret != NULL && source->cluster->warning == NULL)
		source->cluster->warning = arena_format(
		    source->arena, "%s%s is not synced, because %s; to silence this warning, exclude it with --except",
		    source->synced->path, secret->text, finding);
	return source_blame(source, CAUSE_NOT_SYNCABLE, files_check_system_file(source, ret_problem));
}
