/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/policy/accident.h"

#include <sys/stat.h>

#include "sync/policy/access.h"
#include "sync/policy/earlier.h"

/* The marks of a mass deletion end when the file is back, which would publish whatever has brought it back. */
static void accident_set(struct name *name, enum cause_code mark)
{
	bool is_deletion = name->saved.mark == CAUSE_REMOVED_HERE || name->saved.mark == CAUSE_REMOVED_IN_CLUSTER;
	if (mark != CAUSE_NONE && (name->saved.mark == CAUSE_NONE || is_deletion))
		name->saved.mark = mark;
}

static bool accident_is_from_boot(const struct name *name)
{
	return name->saved.mark == CAUSE_REBOOT || name->saved.mark == CAUSE_BOOT_SCRIPT;
}

/* ---- a return to an earlier state ---- */

static bool accident_grants_access(const struct name *name)
{
	return name->facts.access != ACCESS_NONE && !name_is_directory(name) && name_exists(name, SIDE_LOCAL) &&
	       !version_has_content_of(&name->at[SIDE_LOCAL], &name->base);
}

static bool accident_looks_old(const struct name *name)
{
	return name->facts.is_backdated ||
	       (name->base.mode == 0 && name->parent != NULL && name->parent->facts.is_backdated);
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
	return circumstances->is_restore || (circumstances->was_unwatched && directory != NULL &&
	                                     directory->facts.mtime_ns < directory->facts.ctime_ns &&
	                                     directory->facts.ctime_ns >= name->facts.ctime_ns);
}

/* One old file in a directory that is up to date may have been put there on purpose, so it is held at most. A backup
 * can also be older than all versions that this machine remembers. */
static enum cause_code accident_find_access_return(const struct name *name, enum earlier_match match,
                                                   const struct circumstances *circumstances)
{
	bool is_in_old_tree = name->parent != NULL && name->parent->facts.is_backdated;
	if (circumstances->is_restore && name->facts.is_backdated)
		return CAUSE_RESTORED;
	if (match == EARLIER_NONE)
		return accident_is_in_restore(name, circumstances) && accident_looks_old(name) ? CAUSE_REVERTED
		                                                                               : CAUSE_NONE;
	if (is_in_old_tree || circumstances->was_unwatched)
		return name->facts.is_backdated ? CAUSE_RESTORED : CAUSE_REVERTED;
	return match == EARLIER_FOREIGN ? CAUSE_REVERTED : CAUSE_NONE;
}

/* Decides whether this one change shows that the files have returned to the past, which must not spread. The evidence
 * is a version that the file has had before (`match`), or an mtime from before the replaced version arrived here
 * (`is_backdated`). A deletion shows it only by the timestamp of its directory. An ordinary file is suspected only if
 * the service was not running or all of /etc is being restored (`was_unwatched`), because undoing a change is otherwise
 * a normal edit. Access files and accounts can be suspected at any time, because an old version may bring back revoked
 * access. The tools for accounts never write an old timestamp.
 *
 * accident_mark_returns() then marks the other changes of the round too. An ordinary file with a mark is held. By
 * default, a restored access file or account is replaced with the cluster's version instead; an access file is held
 * only if it is missing or grants less access. */
static enum cause_code accident_find_return(const struct name *name, const struct circumstances *circumstances)
{
	enum earlier_match match = name_is_directory(name) ? EARLIER_NONE : earlier_find(name);
	enum cause_code mark = name->facts.is_backdated ? CAUSE_RESTORED : CAUSE_REVERTED;
	if (circumstances->is_accounts && name->facts.is_backdated)
		return match != EARLIER_LAST_OWN || circumstances->was_unwatched ? mark : CAUSE_NONE;
	if (accident_grants_access(name))
		return accident_find_access_return(name, match, circumstances);
	if (!circumstances->was_unwatched)
		return CAUSE_NONE;
	if (accident_is_in_restore(name, circumstances) && accident_looks_old(name))
		return mark;
	if ((match == EARLIER_LAST_OWN && !circumstances->is_restore) || !name_exists(name, SIDE_LOCAL))
		return name->facts.is_backdated ? mark : CAUSE_NONE;
	return match != EARLIER_NONE ? mark : CAUSE_NONE;
}

/* A restore says more than a boot. Where it can have brought back access, it also outranks a full disk and a package
 * manager, because only CAUSE_RESTORED removes that access again. */
static bool accident_yields_to_restore(const struct name *name, const struct circumstances *circumstances)
{
	enum cause_code mark = name->saved.mark;
	return accident_is_from_boot(name) || ((circumstances->is_accounts || name->facts.access != ACCESS_NONE) &&
	                                       (mark == CAUSE_DISK_FULL || mark == CAUSE_DPKG || mark == CAUSE_RPM));
}

/* A restore changes many files, and one of them is enough to show it. All new changes that could be old are then
 * marked: as restored if the evidence shows a restore and the file is backdated itself, and otherwise as reverted.
 *
 * Some of these files may already have been waiting, for example for a save to end. If the evidence can still turn out
 * to be a revocation, their holds all begin now, so that accident_excuse() releases them together. After a restore they
 * keep their times, so that a change that already fails the check is not tried with the removal of restored access. */
static void accident_mark_returns(struct names *names, const struct circumstances *circumstances)
{
	enum cause_code found = CAUSE_NONE;
	for (size_t at = 0; at < names->count && found != CAUSE_RESTORED; at++) {
		const struct name *name = names->all[at];
		enum cause_code mark = name_is_new_edit(name) ? accident_find_return(name, circumstances) : CAUSE_NONE;
		found = mark != CAUSE_NONE ? mark : found;
	}
	for (size_t at = 0; at < names->count && found != CAUSE_NONE; at++) {
		struct name *name = names->all[at];
		if (!name_is_new_edit(name) || !accident_could_be_old(name))
			continue;
		enum cause_code mark = name->facts.is_backdated ? found : CAUSE_REVERTED;
		if (mark == CAUSE_RESTORED && accident_yields_to_restore(name, circumstances))
			name->saved.mark = CAUSE_NONE;
		if (found == CAUSE_REVERTED && name->saved.mark == CAUSE_NONE)
			name->saved.pending_ms = 0;
		accident_set(name, mark);
	}
}

static bool accident_came_with(const struct name *name, const struct name *other)
{
	return (name->saved.mark == CAUSE_REVERTED || name->saved.mark == CAUSE_RESTORED) &&
	       name->saved.pending_ms == other->saved.pending_ms;
}

/* If nothing else has returned to the past together with this revocation, it is an edit after all, and so are the
 * deletions that came with it. */
static void accident_excuse(struct names *names, const struct name *revocation)
{
	FOR_EACH_NAME(name, names) {
		if (accident_came_with(name, revocation) &&
		    (name->saved.mark == CAUSE_RESTORED ||
		     (name_exists(name, SIDE_LOCAL) && !name->decision.is_revocation)))
			return;
	}
	for (size_t at = 0; at < names->count; at++)
		if (accident_came_with(names->all[at], revocation))
			names->all[at]->saved.mark = CAUSE_NONE;
}

/* Taking out a key that another machine has added returns the file to an earlier version, but is a revocation. */
void accident_excuse_revocations(const struct policy *policy)
{
	FOR_EACH_NAME(name, policy->names)
		name->decision.is_revocation =
		    name->saved.mark == CAUSE_REVERTED && access_only_revokes(policy, name, SIDE_LOCAL);
	FOR_EACH_NAME(name, policy->names)
		if (name->decision.is_revocation && name->saved.mark == CAUSE_REVERTED)
			accident_excuse(policy->names, name);
}

/* ---- losses and differences of a whole path ---- */

/* One side has lost the synced path itself, all of several files, or all accounts including several users. That is
 * probably an accident, so each missing name is held until it is back on that side, or gone on both. Deletions that
 * sync has published from another machine have been judged there, and do not count. */
void accident_mark_missing(struct names *names, enum side side)
{
	FOR_EACH_NAME(name, names) {
		name->decision.cluster_wins = false;
		if (name_was_synced(name, side) && !name_exists(name, side) && name->saved.mark == CAUSE_NONE)
			name->saved.mark = side == SIDE_LOCAL ? CAUSE_REMOVED_HERE : CAUSE_REMOVED_IN_CLUSTER;
	}
}

void accident_mark_differences(struct names *names, enum cause_code mark)
{
	FOR_EACH_NAME(name, names) {
		if (name->saved.mark != CAUSE_DISPLACED)
			name->saved.mark = name_is_same(name) && !name->facts.is_busy ? CAUSE_NONE : mark;
		name->saved.publishing.is_open = false;
	}
}

void accident_accept(struct name *name)
{
	name->base = name->at[SIDE_LOCAL];
	name->saved.mark = CAUSE_NONE;
	name->saved.is_accepted = true;
}

/* ---- the circumstances ---- */

static bool accident_has_other_mount(const struct name *name)
{
	while (name != NULL && !name->facts.has_other_mount)
		name = name->parent;
	return name != NULL;
}

static bool accident_is_writable_by_users(const struct version *version)
{
	return S_ISREG(version->mode) && ((version->mode & (S_IWGRP | S_IWOTH)) != 0 ||
	                                  !bytes_have_prefix(bytes_of_string(version->owner), BYTES_LITERAL("root:")));
}

/* A change has a `boot_writer` if it was made before systemd finished booting, within ten minutes of the reboot, and
 * not from a login session. The writer is a script if it is a service other than sync that no timer starts. An unknown
 * writer counts too, unless the change may be a person's revocation, which must not be held. If the file is still open,
 * its writer may become known before the change is complete. */
static bool accident_is_by_boot_script(const struct name *name, const struct circumstances *circumstances)
{
	bool may_revoke = name->facts.lists_revoked ||
	                  (name->base.mode != 0 && (circumstances->is_accounts || name->facts.access != ACCESS_NONE));
	return name->facts.boot_writer == BOOT_WRITER_SCRIPT ||
	       (name->facts.boot_writer == BOOT_WRITER_UNKNOWN && !may_revoke && !name->facts.is_busy);
}

/*
 * Looks for a reason to doubt that a new local change is a deliberate and complete edit. The first one that applies
 * becomes the mark, which stays after the circumstance is over. Since the previous listing:
 *  - A round has stopped with `unsafe-parent`, because a user other than root could write to a directory above a path
 *    outside /etc. That has been repaired since, but the user may have made the change.
 *  - A filesystem was mounted or unmounted at or above the file. A new filesystem ID after a reboot does not count.
 *  - A package manager has run, whether or not it has touched this file. No package ships authorized keys, so they are
 *    exempt. Once dpkg has made the same upgrade on all machines, it is published (sync/policy/upgrade.h).
 *  - The disk is full, or a round has found it full since the file changed. If the service stopped during that time,
 *    all changes count. For a file that users can write, it is enough that the disk is full for them now.
 *  - The machine has rebooted, so a crash may have cut the save short, or a boot script may have made it.
 */
static enum cause_code accident_explain(const struct name *name, const struct circumstances *circumstances)
{
	if (circumstances->was_exposed)
		return CAUSE_EXPOSED;
	if (accident_has_other_mount(name) || (circumstances->has_other_filesystem && !circumstances->has_rebooted))
		return CAUSE_MOUNT;
	if (circumstances->manager != MANAGER_NONE && name->facts.access != ACCESS_KEYS)
		return circumstances->manager == MANAGER_RPM ? CAUSE_RPM : CAUSE_DPKG;
	if (circumstances->full_until_ns != 0 && name->facts.ctime_ns <= circumstances->full_until_ns)
		return CAUSE_DISK_FULL;
	if (circumstances->is_full_for_users && accident_is_writable_by_users(&name->at[SIDE_LOCAL]))
		return CAUSE_DISK_FULL;
	if (circumstances->has_rebooted)
		return CAUSE_REBOOT;
	return accident_is_by_boot_script(name, circumstances) ? CAUSE_BOOT_SCRIPT : CAUSE_NONE;
}

/* A doubt about the previous version must not hold the revocation that has replaced it since. */
static bool accident_is_superseded(const struct name *name, const struct circumstances *circumstances)
{
	bool is_doubt = accident_is_from_boot(name) || name->saved.mark == CAUSE_DISK_FULL ||
	                (name->saved.mark == CAUSE_REVERTED && !circumstances->is_accounts);
	return is_doubt && !circumstances->was_unwatched && name_is_new_edit(name) &&
	       !version_equal(&name->facts.before, &name->base) &&
	       (circumstances->is_accounts || (name->facts.access != ACCESS_NONE && !name_exists(name, SIDE_LOCAL)));
}

/* A file that is still being written is marked now, because the circumstances are forgotten when it is closed. They
 * also outrank CAUSE_REVERTED, which can be excused: a file that was cut short only lacks lines, too. */
void accident_mark(struct names *names, const struct circumstances *circumstances)
{
	FOR_EACH_NAME(name, names) {
		enum cause_code mark =
		    name_is_new_edit(name) || name->facts.is_busy ? accident_explain(name, circumstances) : CAUSE_NONE;
		if ((mark != CAUSE_NONE && name->saved.mark == CAUSE_REVERTED) ||
		    accident_is_superseded(name, circumstances))
			name->saved.mark = CAUSE_NONE;
		accident_set(name, mark);
	}
	accident_mark_returns(names, circumstances);
}
