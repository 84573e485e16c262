/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/rule.h"

#include <string.h>

#include "base/check.h"

static const char *const rule_marks[MARKS] = {
    [MARK_ADDED] = "it differed from the cluster's when the path was added",
    [MARK_OTHER_CLUSTER] = "it differs, and the cluster is another one than before, or has an older state",
    [MARK_DPKG] = "it changed here while dpkg ran",
    [MARK_REMOVED_LOCAL] = "the path, or all its files, were removed here",
    [MARK_REMOVED_CLUSTER] = "the path, or all its files, were removed in the cluster",
    [MARK_DISPLACED] = "it was saved here at the moment when it was replaced; that save is in /etc/etcfs-sync/.kept",
};

static bool rule_is_base(const struct name *name, enum side side)
{
	return version_equal(&name->at[side].version, &name->base);
}

static bool rule_is_same(const struct name *name)
{
	return version_equal(&name->at[SIDE_LOCAL].version, &name->at[SIDE_CLUSTER].version);
}

/* ---- marks ---- */

/* The other marks could end while the file is still dpkg's. */
void rule_mark_dpkg(struct names *names)
{
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		bool is_removal = name->mark == MARK_REMOVED_LOCAL || name->mark == MARK_REMOVED_CLUSTER;
		if ((name->at[SIDE_LOCAL].has_changed || name->is_busy) && (name->mark == MARK_NONE || is_removal))
			name->mark = MARK_DPKG;
	}
}

void rule_mark_removal(struct names *names, enum side side)
{
	bool had_files = false, has_files = false, has_lost_top = false;
	for (size_t at = 0; at < names->count; at++) {
		const struct name *name = names->all[at];
		had_files |= !name_is_directory(name) && name->base.mode != 0;
		has_files |=
		    !name_is_directory(name) && (name_exists(name, side) || (side == SIDE_LOCAL && name->is_busy));
		has_lost_top |= name->parent == NULL && name->base.mode != 0 && !name_exists(name, side);
	}
	for (size_t at = 0; at < names->count && (has_lost_top || (had_files && !has_files)); at++)
		if (names->all[at]->base.mode != 0 && !name_exists(names->all[at], side) &&
		    names->all[at]->mark == MARK_NONE)
			names->all[at]->mark = side == SIDE_LOCAL ? MARK_REMOVED_LOCAL : MARK_REMOVED_CLUSTER;
}

void rule_mark_differences(struct names *names, enum mark mark)
{
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		if (name->mark != MARK_DISPLACED)
			name->mark = rule_is_same(name) && !name->is_busy ? MARK_NONE : mark;
		name->sending.is_open = false;
	}
}

/* The cause has been undone. */
static void rule_unmark(struct name *name)
{
	if ((name->mark == MARK_DPKG && !name->is_busy && rule_is_base(name, SIDE_LOCAL)) ||
	    (name->mark == MARK_REMOVED_LOCAL && name_exists(name, SIDE_LOCAL)) ||
	    (name->mark == MARK_REMOVED_CLUSTER && name_exists(name, SIDE_CLUSTER)))
		name->mark = MARK_NONE;
}

/* ---- one name ---- */

/* A send without an answer may have become the base. If the cluster has a third version, nobody knows. */
static void rule_end_sending(struct name *name)
{
	const struct copy *cluster = &name->at[SIDE_CLUSTER];
	if (name->sending.is_open && version_equal(&cluster->version, &name->sending.version))
		name->base = cluster->version;
	else if (name->sending.is_open && cluster->stamp != name->sending.stamp)
		name->base = VERSION_UNKNOWN;
	name->sending.is_open = false;
}

static void rule_copy(struct name *name, enum side from)
{
	name->step = step_from(from);
	if (name->at[from].refusal != NULL)
		name_hold(name, name->at[from].refusal);
}

static void rule_decide_name(struct name *name, enum side winner)
{
	const char *distrust = name->at[SIDE_CLUSTER].refusal;
	rule_end_sending(name);
	rule_unmark(name);
	name->step = STEP_NONE;
	name->hold = NULL;
	name->is_done = false; /* that was a step of the round before a crash */
	if (name->is_busy) {
		name->step = STEP_WAIT;
		name->hold = rule_marks[name->mark];
	} else if (rule_is_same(name) && distrust == NULL && (name->mark != MARK_DISPLACED || name->is_chosen)) {
		name->has_met = !rule_is_base(name, SIDE_LOCAL);
		name->base = name->at[SIDE_LOCAL].version;
		name->mark = MARK_NONE;
	} else if (name->is_chosen) {
		rule_copy(name, winner);
	} else if (distrust != NULL || name->mark != MARK_NONE) {
		name_hold(name, distrust != NULL ? distrust : rule_marks[name->mark]);
	} else if (rule_is_base(name, SIDE_LOCAL) || rule_is_base(name, SIDE_CLUSTER)) {
		rule_copy(name, rule_is_base(name, SIDE_LOCAL) ? SIDE_CLUSTER : SIDE_LOCAL);
	} else {
		name_hold(name, "it has changed both here and in the cluster");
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
		if (!is_gone || !stays || directory->step == STEP_HOLD || directory->step == step_from(side))
			continue;
		directory->step = STEP_NONE;
		if (directory->is_chosen)
			directory->mark = MARK_NONE;
		if (child != NULL && child->step == step_from(side))
			rule_copy(directory, side);
	}
}

/* The file that has the name of a directory, or the reverse. */
static const struct name *rule_find_twin(const struct names *names, const struct name *name)
{
	AUTO_ARENA struct arena arena = {0};
	const char *path = name_path(name, "", &arena);
	return names_find(names, name_is_directory(name) ? path : arena_format(&arena, "%s/", path));
}

static bool rule_directory_is_in_doubt(const struct name *name)
{
	for (const struct name *above = name->parent; above != NULL; above = above->parent)
		if (above->step == STEP_HOLD && (!name->is_chosen || above->at[SIDE_CLUSTER].refusal != NULL))
			return true;
	return false;
}

/* True: it holds the name. */
static bool rule_find_obstacle(const struct names *names, struct name *name)
{
	enum side target = rule_target(name);
	bool is_made = rule_will_exist(name, target);
	const struct name *twin = is_made ? rule_find_twin(names, name) : NULL;
	if (rule_directory_is_in_doubt(name) ||
	    (is_made && name->parent != NULL && !rule_will_exist(name->parent, target)))
		name_hold(name, "its directory is held");
	else if (twin != NULL && (rule_will_exist(twin, target) || twin->is_busy))
		name_hold(name, "a file and a directory would have the same name");
	return name->step == STEP_HOLD;
}

/* A new hold can keep a directory, or hold further names. */
static void rule_fit_tree(struct names *names)
{
	for (bool goes_on = true; goes_on;) {
		goes_on = false;
		for (size_t at = names->count; at-- > 0;) {
			rule_keep_directory(names->all[at], NULL);
			if (names->all[at]->parent != NULL)
				rule_keep_directory(names->all[at]->parent, names->all[at]);
		}
		for (size_t at = 0; at < names->count; at++)
			goes_on |= name_is_copied(names->all[at]) && rule_find_obstacle(names, names->all[at]);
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
			name->hold = rule_marks[name->mark];
		if (name->hold != NULL)
			name->step = STEP_HOLD;
		else
			name->step = name->is_busy || name->sending.is_open || !rule_is_base(name, SIDE_LOCAL)
			                 ? STEP_WAIT
			                 : STEP_NONE;
	}
}
