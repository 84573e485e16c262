/* SPDX-License-Identifier: Apache-2.0 */
/* The rules that apply to files, but not to accounts. */
#include "sync/policy/access.h"
#include "base/bug.h"
#include "sync/policy/accident.h"
#include "sync/policy/generated.h"
#include "sync/policy/join.h"
#include "sync/policy/refusal.h"

static bool files_keep_directory(const struct name *name)
{
	return name->facts.has_skipped[SIDE_LOCAL] || (name->facts.is_ignored && name_exists(name, SIDE_LOCAL));
}

/* The side has lost the path itself, or all of several files. A local file does not count if it is not synced, or if
 * it is new and seems to be the output of a reload. */
static void files_mark_removal(struct names *names, enum side side)
{
	size_t had_files = 0;
	bool has_files = false, has_lost_top = false;
	FOR_EACH_NAME(name, names) {
		if (side == SIDE_LOCAL &&
		    (name->facts.is_ignored || (name->base.mode == 0 && generated_is_suspect(name))))
			continue;
		had_files += !name_is_directory(name) && name_was_synced(name, side);
		has_files |= !name_is_directory(name) &&
		             (name_exists(name, side) || (side == SIDE_LOCAL && name->facts.is_busy));
		has_lost_top |= name->parent == NULL && name->base.mode != 0 && !name_exists(name, side);
	}
	/* No pull can remove a directory with a file that is not synced, so the hold would never end. */
	if (side == SIDE_CLUSTER && had_files == 0 && names_have(names, files_keep_directory))
		return;
	if (side == SIDE_CLUSTER && HAS_BUG(SYNC_WIPE_APPLIED))
		return;
	if (has_lost_top || (had_files > 1 && !has_files) || HAS_BUG(SYNC_DELETIONS_HELD))
		accident_mark_missing(names, side);
}

static bool files_exist(const struct names *names, enum side side)
{
	FOR_EACH_NAME(name, names)
		if (name_exists(name, side) && !name_is_directory(name))
			return true;
	return false;
}

/* If both sides have files, somebody has to choose. A directory whose last key was revoked is empty on purpose, so the
 * next machine that adds it must not fill it either. */
static void files_begin(const struct policy *policy, struct names *names, struct removal_facts removal)
{
	const struct name *top = names_find_top(names, SIDE_CLUSTER);
	bool is_emptied =
	    removal.was_emptied && top != NULL && name_is_directory(top) && !HAS_BUG(SYNC_EMPTIED_REFILLED);
	if (files_exist(names, SIDE_LOCAL) && (is_emptied || files_exist(names, SIDE_CLUSTER)))
		accident_mark_differences(names, CAUSE_ADDED);
}

static bool files_cluster_wins(const struct name *name)
{
	return name->facts.access != ACCESS_NONE && !HAS_BUG(SYNC_ACCESS_CONFLICTS);
}

static void files_find_revocations(const struct policy *policy)
{
	FOR_EACH_NAME(name, policy->names) {
		if (name_is_copied(name))
			name->decision.is_revocation = access_is_revoked(policy, name);
		if (name_is_to_apply(name) && name_gives_only_content(name, SIDE_CLUSTER))
			name->decision.cause = name->decision.passed[SIDE_CLUSTER];
	}
}

static const char *files_show(const struct synced *synced, const struct name *name, struct arena *arena)
{
	return arena_format(arena, "%s%s", synced->path, name->text);
}

const struct source_rules file_rules = {.mark_removal = files_mark_removal,
                                        .begin = files_begin,
                                        .add_defaults = join_add_defaults,
                                        .cluster_wins = files_cluster_wins,
                                        .refuse = refusal_of_cluster_file,
                                        .revise = files_find_revocations,
                                        .show = files_show};
