/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/policy/tree.h"

#include <string.h>
#include <sys/stat.h>

#include "sync/policy/outcome.h"

void tree_choose_directories(const struct names *names, enum side winner)
{
	FOR_EACH_NAME(name, names) {
		if (!name->decision.is_chosen || !name_exists(name, winner))
			continue;
		for (struct name *above = name->parent; above != NULL && !name_exists(above, side_other(winner));
		     above = above->parent)
			above->decision.is_chosen = true;
	}
}

/* A directory that one side has removed stays as long as the other side has something left in it. If that is copied,
 * so is the directory. Without a child, this considers the files that are not synced. */
static void tree_keep_directory(struct name *directory, const struct name *child)
{
	struct decision *decision = &directory->decision;
	for (enum side side = 0; side < SIDES; side++) {
		bool is_gone = name_exists(directory, side) && !name_exists(directory, side_other(side));
		bool stays = child != NULL ? name_will_exist(child, side) : directory->facts.has_skipped[side];
		if (!is_gone || !stays || decision->step == STEP_HOLD || decision->step == STEP_WAIT ||
		    decision->step == step_from(side))
			continue;
		decision->step = STEP_NONE;
		if (decision->is_chosen)
			directory->saved.mark = CAUSE_NONE;
		if (child != NULL && child->decision.step == step_from(side))
			decision_copy(directory, side);
	}
}

/* The directory's new mode cannot be published, but it has not let anybody else write there. */
static bool tree_has_harmless_mode(const struct name *directory)
{
	const struct version *local = &directory->at[SIDE_LOCAL];
	return directory->saved.mark == CAUSE_NONE && name_is_refused(directory, SIDE_LOCAL) && local->mode != 0 &&
	       directory->base.mode != 0 && name_is_base(directory, SIDE_CLUSTER) &&
	       (local->mode & (S_IWGRP | S_IWOTH)) == 0 && strcmp(local->owner, directory->base.owner) == 0;
}

/* Whether the step takes access away, and the hold of the directory casts no doubt on who has asked for that. If users
 * can write to the cluster's directory, they could lock everybody out. If they can now write to the local one, they
 * must not get a key, or a file of their own, onto the other machines. */
static bool tree_passes_removal(const struct name *name, const struct name *above)
{
	bool is_applied = name->decision.step == STEP_APPLY;
	if (name->decision.removal == REMOVAL_NONE || !name_exists(above, is_applied ? SIDE_LOCAL : SIDE_CLUSTER) ||
	    (above->facts.refusals[SIDE_CLUSTER].code != CAUSE_NONE && !above->facts.is_roots_alone))
		return false;
	if (is_applied || !name_exists(name, SIDE_LOCAL) || !name_has_new_writers(above))
		return true;
	return name->decision.removal == REMOVAL_ONLY &&
	       (name_gives_only_content(name, SIDE_LOCAL) || !name_has_new_writers(name));
}

/* Whether a step may be made although a directory above it is held. A chmod or chown of a directory must not keep a
 * revocation from the access files in it, nor a fix from a service that fails with or without it. */
static bool tree_passes(const struct name *name, const struct name *above)
{
	bool is_applied = name->decision.step == STEP_APPLY;
	enum cause_code mark = above->saved.mark;
	if (tree_passes_removal(name, above))
		return true;
	if (name_is_refused(above, SIDE_CLUSTER))
		return (above->decision.doubt == DOUBT_HELD || above->decision.cause.code == CAUSE_OWNER_MISSING) &&
		       is_applied && name_controls_access(name);
	if (cause_is(above->decision.cause, CLASS_TEST) && (name_controls_access(name) || above->saved.has_failed))
		return true;
	if (!is_applied && name->facts.access == ACCESS_KEYS && name->base.mode != 0 && tree_has_harmless_mode(above))
		return true;
	return name->decision.is_chosen ||
	       (name->decision.cluster_wins && is_applied && name_exists(above, SIDE_LOCAL) &&
	        name_is_base(above, SIDE_CLUSTER) && (mark == CAUSE_NONE || cause_rows[mark].end == ENDS_WHEN_UNDONE));
}

/* The directory that keeps the name from being copied, or NULL. */
static const struct name *tree_find_closed_directory(const struct name *name, enum side target)
{
	bool is_made = name_will_exist(name, target);
	for (const struct name *above = name->parent; above != NULL; above = above->parent)
		if ((above->decision.step == STEP_HOLD && !tree_passes(name, above)) ||
		    (above->facts.is_busy && target == SIDE_CLUSTER) || (is_made && !name_will_exist(above, target)))
			return above;
	return NULL;
}

/* A directory cannot make room for a file as long as it contains a file that is not synced. */
static struct cause tree_explain_clash(const struct names *names, const struct name *namesake)
{
	const char *obstacle = "";
	FOR_EACH_NAME(name, names)
		if (obstacle[0] == '\0' && name->facts.skipped != NULL && name_is_directory(namesake) &&
		    strncmp(name->text, namesake->text, strlen(namesake->text)) == 0)
			obstacle = arena_format(names->arena, "; remove %s, which is not synced", name->facts.skipped);
	return cause_with(names->arena, CAUSE_CLASH, obstacle);
}

/* Stops a step that does not fit into the tree, and returns whether it has done so. A directory above the name may be
 * on hold, or may not exist on the target side after this round; if that directory is only waiting, so does the step.
 * Or the target side may keep a directory with the name of this file, or a file with the name of this directory. */
static bool tree_stop_blocked(const struct names *names, struct name *name)
{
	enum side target = name->decision.step == STEP_PUBLISH ? SIDE_CLUSTER : SIDE_LOCAL;
	const struct name *namesake = name_will_exist(name, target) ? names_find_namesake(names, name) : NULL;
	const struct name *above = tree_find_closed_directory(name, target);
	if (above != NULL && above->decision.step == STEP_WAIT)
		outcome_stop(name, name_is_held(above) ? NO_CAUSE : above->decision.cause);
	else if (above != NULL)
		outcome_stop(name, cause_of(CAUSE_PARENT_HELD));
	else if (namesake != NULL && (name_will_exist(namesake, target) || namesake->facts.is_busy))
		outcome_stop(name, tree_explain_clash(names, namesake));
	return !name_is_copied(name);
}

/* A stopped step can keep a directory alive or block further steps, so this repeats until nothing changes. */
void tree_fit(struct names *names)
{
	for (bool has_stopped = true; has_stopped;) {
		has_stopped = false;
		for (size_t at = names->count; at-- > 0;) {
			tree_keep_directory(names->all[at], NULL);
			if (names->all[at]->parent != NULL)
				tree_keep_directory(names->all[at]->parent, names->all[at]);
		}
		FOR_EACH_NAME(name, names)
			has_stopped |= name_is_copied(name) && !name_is_done(name) && tree_stop_blocked(names, name);
	}
}
