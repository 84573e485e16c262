/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/rule.h"

#include <string.h>
#include <sys/stat.h>

#include "base/check.h"
#include "cli/sync/earlier.h"

static const struct {
	const char *text;
	bool is_local_change; /* it ends when the local file is the base again, and a new change can win over it */
} rule_marks[MARKS] = {
    [MARK_ADDED] = {"it differed from the cluster's version when the path was added", false},
    [MARK_OTHER_CLUSTER] = {"it differs from the cluster's version, and the cluster was restored, rolled back or "
                            "replaced; run 'etcfs sync push' on the machine that has the newest files, and then "
                            "'etcfs sync accept' on a member to update the other machines",
                            false},
    [MARK_DPKG] = {"it changed here while dpkg was running, so the change may come from a package", true},
    [MARK_RPM] = {"it changed here while rpm or dnf was running, so the change may come from a package", true},
    [MARK_REMOVED_LOCAL] = {"the synced path or all of its files were removed here", false},
    [MARK_REMOVED_CLUSTER] = {"the synced path or all of its files were removed in the cluster", false},
    [MARK_DISPLACED] = {"it was saved here just as sync replaced it; your version is in /etc/etcfs-sync/.kept", false},
    [MARK_REBOOT] = {"this change was first seen after a reboot, so it may be incomplete or unintended", true},
    [MARK_DISK_FULL] = {"it changed while the disk was full, so it may be incomplete", true},
    [MARK_RESTORED] = {"it was reverted to an earlier version here, perhaps because it was restored from a backup",
                       true},
    [MARK_REVERTED] =
        {"it was reverted to an earlier version here, and publishing it would undo later changes on all machines",
         true},
    [MARK_MOUNT] = {"it changed because a filesystem was mounted or unmounted there", true},
    [MARK_EXPOSED] = {"it changed while users other than root could write to a parent directory", true},
    [MARK_GENERATED] = {"every reload rewrites it, so it looks like a generated file; exclude it with --except", true},
};

/* ---- marks ---- */

void rule_mark_removal(struct names *names, enum side side)
{
	size_t had_files = 0;
	bool has_files = false, has_lost_top = false;
	for (size_t at = 0; at < names->count; at++) {
		const struct name *name = names->all[at];
		had_files += !name_is_directory(name) && name->base.mode != 0;
		has_files |=
		    !name_is_directory(name) && (name_exists(name, side) || (side == SIDE_LOCAL && name->is_busy));
		has_lost_top |= name->parent == NULL && name->base.mode != 0 && !name_exists(name, side);
	}
	if (has_lost_top || (had_files > 1 && !has_files))
		rule_mark_missing(names, side);
}

void rule_mark_missing(struct names *names, enum side side)
{
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		name->yields = false;
		if (name->base.mode != 0 && !name_exists(name, side) && name->mark == MARK_NONE)
			name->mark = side == SIDE_LOCAL ? MARK_REMOVED_LOCAL : MARK_REMOVED_CLUSTER;
	}
}

void rule_mark_differences(struct names *names, enum mark mark)
{
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		if (name->mark != MARK_DISPLACED)
			name->mark = name_is_same(name) && !name->is_busy ? MARK_NONE : mark;
		name->sending.is_open = false;
	}
}

/* The cause has been undone. */
static void rule_unmark(struct name *name)
{
	if ((rule_marks[name->mark].is_local_change && !name->is_busy && name_is_base(name, SIDE_LOCAL)) ||
	    (name->mark == MARK_REMOVED_LOCAL && name_exists(name, SIDE_LOCAL)) ||
	    (name->mark == MARK_REMOVED_CLUSTER && name_exists(name, SIDE_CLUSTER)))
		name->mark = MARK_NONE;
}

/* ---- one name ---- */

/* A send without an answer may have become the base. If the cluster has a third version, nobody knows. */
static void rule_end_sending(struct name *name)
{
	const struct copy *cluster = &name->at[SIDE_CLUSTER];
	if (name->sending.is_open && version_equal(&cluster->version, &name->sending.version)) {
		earlier_add(name, &name->base, SIDE_LOCAL);
		name->base = cluster->version;
	} else if (name->sending.is_open && cluster->stamp != name->sending.stamp) {
		earlier_add(name, &name->base, SIDE_CLUSTER);
		earlier_add(name, &name->sending.version, SIDE_CLUSTER);
		name->base = VERSION_UNKNOWN;
	}
	name->sending.is_open = false;
}

static void rule_copy(struct name *name, enum side from)
{
	name->step = step_from(from);
	if (name->at[from].refusal != NULL)
		name_hold_for(name, REASON_REFUSED, name->at[from].refusal);
}

/* Whether the cluster's version replaces a local change. It must be a new one, unless a backup has brought back the
 * local version: that could give a removed user access to this machine again. */
static bool rule_is_overridden(const struct name *name)
{
	bool is_local_change = name->mark == MARK_NONE || name->mark == MARK_DISPLACED ||
	                       (rule_marks[name->mark].is_local_change && name->mark != MARK_GENERATED);
	if (!name->yields || name->is_chosen || !is_local_change || name->at[SIDE_CLUSTER].refusal != NULL ||
	    (name->is_busy && name_is_directory(name)) || (!name->is_busy && name_is_same(name)))
		return false;
	if (name_is_base(name, SIDE_CLUSTER))
		return name->mark == MARK_RESTORED;
	return name->is_busy || name->mark != MARK_NONE || !name_is_base(name, SIDE_LOCAL);
}

/* A deletion needs no owner: after userdel, the file may belong to nobody, or to the next user with that id. */
static bool rule_is_unedited(const struct name *name)
{
	const struct version *local = &name->at[SIDE_LOCAL].version;
	return name_is_base(name, SIDE_LOCAL) || (!name_exists(name, SIDE_CLUSTER) && local->mode == name->base.mode &&
	                                          version_has_content_of(local, &name->base));
}

static void rule_meet(struct name *name)
{
	name->has_met = !name_is_base(name, SIDE_LOCAL);
	if (name->has_met)
		earlier_add(name, &name->base, SIDE_CLUSTER);
	name->base = name->at[SIDE_LOCAL].version;
	name->mark = MARK_NONE;
}

static void rule_reset(struct name *name)
{
	name->step = STEP_NONE;
	name->reason = REASON_NONE;
	name->hold = NULL;
	name->is_done = false; /* that was a step of the round before a crash */
	if (name->is_ignored) {
		name->base = (struct version){0};
		name->mark = MARK_NONE;
	}
}

static void rule_decide_name(struct name *name, enum side winner)
{
	const char *distrust = name->at[SIDE_CLUSTER].refusal;
	rule_end_sending(name);
	rule_unmark(name);
	rule_reset(name);
	if (name->is_ignored)
		return;
	name->overrides = rule_is_overridden(name);
	if (name->overrides) {
		rule_copy(name, SIDE_CLUSTER);
	} else if (name->is_busy) {
		name->step = STEP_WAIT;
		name->hold = rule_marks[name->mark].text;
	} else if (name->meets_after_test && name_is_same(name) && !name_is_base(name, SIDE_LOCAL)) {
		name_wait_for(name, REASON_TEST);
	} else if (name_is_same(name) && distrust == NULL && (name->mark != MARK_DISPLACED || name->is_chosen)) {
		rule_meet(name);
	} else if (name->is_chosen) {
		rule_copy(name, winner);
	} else if (distrust != NULL || name->mark != MARK_NONE) {
		name_hold(name, distrust != NULL ? distrust : rule_marks[name->mark].text);
	} else if (rule_is_unedited(name) || name_is_base(name, SIDE_CLUSTER)) {
		rule_copy(name, rule_is_unedited(name) ? SIDE_CLUSTER : SIDE_LOCAL);
	} else {
		name_hold(name, "conflict: it has changed both here and in the cluster");
	}
}

/* ---- the tree ---- */

static bool rule_will_exist(const struct name *name, enum side side)
{
	return name_exists(name, name_source(name, side));
}

static enum side rule_target(const struct name *name)
{
	check(name_is_copied(name));
	return name->step == STEP_SEND ? SIDE_CLUSTER : SIDE_LOCAL;
}

/* A directory that one side has removed stays while the other has something left in it. If that is copied, so is the
 * directory. Call it for the deepest names first. */
static void rule_keep_directory(struct name *directory, const struct name *child)
{
	for (enum side side = 0; side < SIDES; side++) {
		bool is_gone = name_exists(directory, side) && !name_exists(directory, side_other(side));
		bool stays = child != NULL ? rule_will_exist(child, side) : directory->at[side].has_skipped;
		if (!is_gone || !stays || directory->step == STEP_HOLD || directory->step == STEP_WAIT ||
		    directory->step == step_from(side))
			continue;
		directory->step = STEP_NONE;
		if (child != NULL && directory->skipped == NULL)
			directory->skipped = child->skipped;
		if (directory->is_chosen)
			directory->mark = MARK_NONE;
		if (child != NULL && child->step == step_from(side))
			rule_copy(directory, side);
	}
}

/* The directory's new mode cannot be published, but it has not let anybody else write there. */
static bool rule_has_harmless_mode(const struct name *directory)
{
	const struct copy *local = &directory->at[SIDE_LOCAL];
	return directory->mark == MARK_NONE && local->refusal != NULL && local->version.mode != 0 &&
	       directory->base.mode != 0 && name_is_base(directory, SIDE_CLUSTER) &&
	       (local->version.mode & (S_IWGRP | S_IWOTH)) == 0 &&
	       strcmp(local->version.owner, directory->base.owner) == 0;
}

/* A local chmod or chown of a directory does not keep the cluster's changes from the access files in it. */
static bool rule_passes(const struct name *name, const struct name *above)
{
	if (above->at[SIDE_CLUSTER].refusal != NULL)
		return above->at[SIDE_CLUSTER].doubt == DOUBT_HELD && name->step == STEP_TAKE &&
		       name_controls_access(name);
	if (name->step == STEP_SEND && name->access == ACCESS_KEYS && name->base.mode != 0 &&
	    rule_has_harmless_mode(above))
		return true;
	return name->is_chosen || (name->yields && name->step == STEP_TAKE && name_exists(above, SIDE_LOCAL) &&
	                           name_is_base(above, SIDE_CLUSTER) &&
	                           (above->mark == MARK_NONE || rule_marks[above->mark].is_local_change));
}

/* The directory that keeps the name from being copied, or NULL. */
static const struct name *rule_find_closed_directory(const struct name *name, enum side target)
{
	bool is_made = rule_will_exist(name, target);
	for (const struct name *above = name->parent; above != NULL; above = above->parent)
		if ((above->step == STEP_HOLD && !rule_passes(name, above)) ||
		    (above->is_busy && target == SIDE_CLUSTER) || (is_made && !rule_will_exist(above, target)))
			return above;
	return NULL;
}

/* True: it has stopped the step. */
static bool rule_find_obstacle(const struct names *names, struct name *name)
{
	static const char clash[] = "a file and a directory would have the same name";
	enum side target = rule_target(name);
	const struct name *twin = rule_will_exist(name, target) ? names_find_twin(names, name) : NULL;
	const struct name *above = rule_find_closed_directory(name, target);
	if (above != NULL && above->step == STEP_WAIT)
		name_wait_for(name, above->reason);
	else if (above != NULL)
		name_hold(name, "its parent directory is on hold");
	else if (twin != NULL && (rule_will_exist(twin, target) || twin->is_busy))
		name_hold(name, twin->skipped == NULL ? clash
		                                      : arena_format(names->arena, "%s; remove %s, which is not synced",
		                                                     clash, twin->skipped));
	return !name_is_copied(name);
}

/* A new hold can keep a directory, or hold further names. */
void rule_fit_tree(struct names *names)
{
	for (bool goes_on = true; goes_on;) {
		goes_on = false;
		for (size_t at = names->count; at-- > 0;) {
			rule_keep_directory(names->all[at], NULL);
			if (names->all[at]->parent != NULL)
				rule_keep_directory(names->all[at]->parent, names->all[at]);
		}
		for (size_t at = 0; at < names->count; at++)
			goes_on |= name_is_copied(names->all[at]) && !names->all[at]->is_done &&
			           rule_find_obstacle(names, names->all[at]);
	}
}

/* A chosen name needs its directories. */
static void rule_choose_directories(struct name *name, enum side winner)
{
	if (!name->is_chosen || !name_exists(name, winner))
		return;
	for (name = name->parent; name != NULL && !name_exists(name, side_other(winner)); name = name->parent)
		name->is_chosen = true;
}

void rule_decide(struct names *names, enum side winner)
{
	for (size_t at = 0; at < names->count; at++)
		rule_choose_directories(names->all[at], winner);
	for (size_t at = 0; at < names->count; at++)
		rule_decide_name(names->all[at], winner);
	rule_fit_tree(names);
}

void rule_decide_alone(struct names *names)
{
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		bool was_marked = name->mark != MARK_NONE;
		rule_unmark(name);
		if (was_marked)
			name->hold = rule_marks[name->mark].text;
		if (name->is_ignored)
			rule_reset(name);
		else if (name->hold != NULL)
			name->step = STEP_HOLD;
		else
			name->step = name->is_busy || name->sending.is_open || !name_is_base(name, SIDE_LOCAL)
			                 ? STEP_WAIT
			                 : STEP_NONE;
	}
}
