/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/accident.h"

#include <sys/stat.h>

#include "cli/sync/earlier.h"

static bool accident_is_new(const struct name *name)
{
	return name->at[SIDE_LOCAL].has_changed && !name_is_base(name, SIDE_LOCAL);
}

/* The marks of a mass deletion end when the file is back, which would publish whatever has brought it back. */
static void accident_set(struct name *name, enum mark mark)
{
	bool is_deletion = name->mark == MARK_REMOVED_LOCAL || name->mark == MARK_REMOVED_CLUSTER;
	if (mark != MARK_NONE && (name->mark == MARK_NONE || is_deletion))
		name->mark = mark;
}

/* ---- a return to an earlier state ---- */

static bool accident_grants_access(const struct name *name)
{
	return name->access != ACCESS_NONE && !name_is_directory(name) && name_exists(name, SIDE_LOCAL) &&
	       !version_has_content_of(&name->at[SIDE_LOCAL].version, &name->base);
}

static bool accident_looks_old(const struct name *name)
{
	return name->is_backdated || (name->base.mode == 0 && name->parent != NULL && name->parent->is_backdated);
}

static bool accident_could_be_old(const struct name *name)
{
	return accident_looks_old(name) || !name_exists(name, SIDE_LOCAL) || earlier_find(name) != EARLIER_NONE;
}

/* Tools that restore a tree set the timestamp of each directory back after they have written its files. A deployment
 * with rsync does the same, so this counts only if the service was stopped, as it should be for a restore. */
static bool accident_is_in_restore(const struct name *name, const struct circumstances *circumstances)
{
	const struct name *directory = name->parent;
	return circumstances->is_restore ||
	       (circumstances->was_unwatched && directory != NULL && directory->mtime_ns < directory->ctime_ns &&
	        directory->ctime_ns >= name->ctime_ns);
}

/* One old file in a directory that is up to date may have been put there on purpose, so it is held at most. A backup
 * can also be older than all versions that this machine remembers. */
static enum mark accident_find_access_return(const struct name *name, enum earlier_match match,
                                             const struct circumstances *circumstances)
{
	bool is_in_old_tree = name->parent != NULL && name->parent->is_backdated;
	if (match == EARLIER_NONE)
		return accident_is_in_restore(name, circumstances) && accident_looks_old(name) ? MARK_REVERTED
		                                                                               : MARK_NONE;
	if (is_in_old_tree || circumstances->was_unwatched)
		return name->is_backdated ? MARK_RESTORED : MARK_REVERTED;
	return match == EARLIER_FOREIGN ? MARK_REVERTED : MARK_NONE;
}

/* Whether this one change shows that the files have returned to the past. A deletion shows it only by the timestamp of
 * its directory. The tools for accounts never write an old timestamp. */
static enum mark accident_find_return(const struct name *name, const struct circumstances *circumstances)
{
	enum earlier_match match = name_is_directory(name) ? EARLIER_NONE : earlier_find(name);
	enum mark mark = name->is_backdated ? MARK_RESTORED : MARK_REVERTED;
	if (circumstances->is_accounts && name->is_backdated)
		return match != EARLIER_LAST_OWN || circumstances->was_unwatched ? mark : MARK_NONE;
	if (accident_grants_access(name))
		return accident_find_access_return(name, match, circumstances);
	if (!circumstances->was_unwatched)
		return MARK_NONE;
	if (accident_is_in_restore(name, circumstances) && accident_looks_old(name))
		return mark;
	if (match == EARLIER_LAST_OWN || !name_exists(name, SIDE_LOCAL))
		return name->is_backdated ? mark : MARK_NONE;
	return match != EARLIER_NONE ? mark : MARK_NONE;
}

/* A restore changes many files, and one of them is enough to show it. */
static void accident_mark_returns(struct names *names, const struct circumstances *circumstances)
{
	enum mark found = MARK_NONE;
	for (size_t at = 0; at < names->count && found != MARK_RESTORED; at++) {
		const struct name *name = names->all[at];
		enum mark mark = accident_is_new(name) ? accident_find_return(name, circumstances) : MARK_NONE;
		found = mark != MARK_NONE ? mark : found;
	}
	for (size_t at = 0; at < names->count && found != MARK_NONE; at++) {
		struct name *name = names->all[at];
		if (!accident_is_new(name) || !accident_could_be_old(name))
			continue;
		enum mark mark = name->is_backdated ? found : MARK_REVERTED;
		if (name->mark == MARK_REBOOT && mark == MARK_RESTORED) /* this says more */
			name->mark = MARK_NONE;
		accident_set(name, mark);
	}
}

static bool accident_came_with(const struct name *name, const struct name *other)
{
	return (name->mark == MARK_REVERTED || name->mark == MARK_RESTORED) && name->pending_ms == other->pending_ms;
}

void accident_excuse(struct names *names, const struct name *revocation)
{
	for (size_t at = 0; at < names->count; at++) {
		const struct name *name = names->all[at];
		if (accident_came_with(name, revocation) &&
		    (name->mark == MARK_RESTORED || (name_exists(name, SIDE_LOCAL) && !name->is_revocation)))
			return;
	}
	for (size_t at = 0; at < names->count; at++)
		if (accident_came_with(names->all[at], revocation))
			names->all[at]->mark = MARK_NONE;
}

/* ---- the circumstances ---- */

static bool accident_has_other_mount(const struct name *name)
{
	while (name != NULL && !name->has_other_mount)
		name = name->parent;
	return name != NULL;
}

static bool accident_is_writable_by_users(const struct version *version)
{
	return S_ISREG(version->mode) && ((version->mode & (S_IWGRP | S_IWOTH)) != 0 ||
	                                  !bytes_have_prefix(bytes_of_string(version->owner), BYTES_LITERAL("root:")));
}

/* No package ships authorized keys, so an upgrade in the background must not hold their removal. */
static enum mark accident_explain(const struct name *name, const struct circumstances *circumstances)
{
	if (circumstances->was_exposed)
		return MARK_EXPOSED;
	if (accident_has_other_mount(name) || (circumstances->has_other_filesystem && !circumstances->has_rebooted))
		return MARK_MOUNT;
	if (circumstances->manager != MANAGER_NONE && name->access != ACCESS_KEYS)
		return circumstances->manager == MANAGER_RPM ? MARK_RPM : MARK_DPKG;
	if (circumstances->full_until_ns != 0 && name->ctime_ns <= circumstances->full_until_ns)
		return MARK_DISK_FULL;
	if (circumstances->is_full_for_users && accident_is_writable_by_users(&name->at[SIDE_LOCAL].version))
		return MARK_DISK_FULL;
	return circumstances->has_rebooted ? MARK_REBOOT : MARK_NONE;
}

/* A doubt about the previous version must not hold the revocation that has replaced it since. */
static bool accident_is_superseded(const struct name *name, const struct circumstances *circumstances)
{
	bool is_doubt = name->mark == MARK_REBOOT || name->mark == MARK_DISK_FULL ||
	                (name->mark == MARK_REVERTED && !circumstances->is_accounts);
	return is_doubt && !circumstances->was_unwatched && accident_is_new(name) &&
	       !version_equal(&name->before, &name->base) &&
	       (circumstances->is_accounts || (name->access != ACCESS_NONE && !name_exists(name, SIDE_LOCAL)));
}

/* A file that is still being written is marked now, because the circumstances are forgotten when it is closed. They
 * also outrank MARK_REVERTED, which can be excused: a file that was cut short only lacks lines, too. */
void accident_mark(struct names *names, const struct circumstances *circumstances)
{
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		enum mark mark =
		    accident_is_new(name) || name->is_busy ? accident_explain(name, circumstances) : MARK_NONE;
		if ((mark != MARK_NONE && name->mark == MARK_REVERTED) || accident_is_superseded(name, circumstances))
			name->mark = MARK_NONE;
		accident_set(name, mark);
	}
	accident_mark_returns(names, circumstances);
}
