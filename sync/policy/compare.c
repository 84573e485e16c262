/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/policy/compare.h"

#include "sync/policy/earlier.h"
#include "sync/policy/outcome.h"
#include "sync/policy/verify.h"

static void compare_unmark(struct name *name)
{
	enum cause_code mark = name->saved.mark;
	if ((cause_rows[mark].end == ENDS_WHEN_UNDONE && !name->facts.is_busy && name_is_unedited(name)) ||
	    (mark == CAUSE_REMOVED_HERE && name_exists(name, SIDE_LOCAL)) ||
	    (mark == CAUSE_REMOVED_IN_CLUSTER && name_exists(name, SIDE_CLUSTER)))
		name->saved.mark = CAUSE_NONE;
}

void compare_confirm(struct name *name)
{
	if (!name->saved.publishing.is_open || !version_equal(&name->at[SIDE_CLUSTER], &name->saved.publishing.version))
		return;
	earlier_add(name, &name->base, SIDE_LOCAL);
	name->base = name->at[SIDE_CLUSTER];
	name->saved.publishing.is_open = false;
}

/* The answer to a publication was lost. If the cluster has a third version, nobody can tell whether its author had seen
 * this one. */
static void compare_lost_answer(struct name *name)
{
	if (name->saved.stamps[SIDE_CLUSTER] != name->saved.publishing.stamp) {
		earlier_add(name, &name->base, SIDE_CLUSTER);
		earlier_add(name, &name->saved.publishing.version, SIDE_CLUSTER);
		name->base = VERSION_UNKNOWN;
	}
	name->saved.publishing.is_open = false;
}

/* A name can already be done if this round has completed an installation that a crash had interrupted. */
static void compare_reset(struct name *name)
{
	decision_set(name, STEP_NONE);
	name->decision.is_done = false;
}

void compare_begin(struct name *name)
{
	compare_confirm(name);
	if (name->saved.publishing.is_open)
		compare_lost_answer(name);
	compare_unmark(name);
	compare_reset(name);
}

bool compare_ignored(const struct policy *policy, struct name *name)
{
	if (name->facts.is_ignored) {
		name->base = (struct version){0};
		name->saved.mark = CAUSE_NONE;
	}
	return name->facts.is_ignored;
}

/* The cluster wins only with a new version. The exception is a local file that has come back from a backup, because
 * that could give a removed user access to this machine again. */
bool compare_overridden(const struct policy *policy, struct name *name)
{
	enum cause_code mark = name->saved.mark;
	bool is_busy = name->facts.is_busy;
	if (!name->decision.cluster_wins || name->decision.is_chosen || name_is_refused(name, SIDE_CLUSTER) ||
	    (mark != CAUSE_NONE && !cause_yields_to(mark, OVERRIDE_REVOCATION)) ||
	    (is_busy ? name_is_directory(name) : name_is_same(name)))
		return false;
	name->decision.overrides = name_is_base(name, SIDE_CLUSTER)
	                               ? mark == CAUSE_RESTORED
	                               : is_busy || mark != CAUSE_NONE || !name_is_base(name, SIDE_LOCAL);
	if (name->decision.overrides)
		decision_copy(name, SIDE_CLUSTER);
	return name->decision.overrides;
}

bool compare_busy(const struct policy *policy, struct name *name)
{
	if (name->facts.is_busy) {
		name->decision.step = STEP_WAIT;
		name->decision.cause = cause_of(name->saved.mark);
	}
	return name->facts.is_busy;
}

bool compare_untested(const struct policy *policy, struct name *name)
{
	bool applies = name->decision.needs_test && name_is_same(name) && !name_is_base(name, SIDE_LOCAL);
	if (applies)
		outcome_stop(name, cause_of(CAUSE_AWAITS_TEST));
	return applies;
}

bool compare_equal(const struct policy *policy, struct name *name)
{
	if (!name_is_same(name) || name_is_refused(name, SIDE_CLUSTER) ||
	    (cause_rows[name->saved.mark].end == ENDS_BY_CHOICE && !name->decision.is_chosen))
		return false;
	name->decision.is_same_edit = !name_is_base(name, SIDE_LOCAL);
	if (name->decision.is_same_edit)
		earlier_add(name, &name->base, SIDE_CLUSTER);
	name->base = name->at[SIDE_LOCAL];
	name->saved.mark = CAUSE_NONE;
	return true;
}

bool compare_chosen(const struct policy *policy, struct name *name)
{
	if (name->decision.is_chosen)
		decision_copy(name, policy->choice->winner);
	return name->decision.is_chosen;
}

bool compare_refused(const struct policy *policy, struct name *name)
{
	if (name_is_refused(name, SIDE_CLUSTER))
		outcome_stop(name, name->decision.refusals[SIDE_CLUSTER]);
	return name_is_refused(name, SIDE_CLUSTER);
}

bool compare_marked(const struct policy *policy, struct name *name)
{
	if (name->saved.mark != CAUSE_NONE)
		outcome_stop(name, cause_of(name->saved.mark));
	return name->saved.mark != CAUSE_NONE;
}

/* After userdel, a file may belong to nobody, or to the next user with that ID. So if the cluster deletes the file, a
 * different owner does not count as a local edit. */
bool compare_one_sided(const struct policy *policy, struct name *name)
{
	const struct version *local = &name->at[SIDE_LOCAL];
	bool is_unedited =
	    name_is_base(name, SIDE_LOCAL) || (!name_exists(name, SIDE_CLUSTER) && local->mode == name->base.mode &&
	                                       version_has_content_of(local, &name->base));
	if (!is_unedited && !name_is_base(name, SIDE_CLUSTER))
		return false;
	decision_copy(name, is_unedited ? SIDE_CLUSTER : SIDE_LOCAL);
	return true;
}

/* No earlier row applies, so the two sides differ from each other and from the base. Copying either would lose a
 * change. The base can also be unknown, after compare_lost_answer(). An access file normally does not get here, because
 * the cluster's version wins. For accounts, a deletion or a lock still wins afterwards (accounts_revoke.c). */
bool compare_conflict(const struct policy *policy, struct name *name)
{
	outcome_stop(name, cause_of(CAUSE_CONFLICT));
	return true;
}

void compare_alone(struct name *name)
{
	bool was_marked = name->saved.mark != CAUSE_NONE;
	compare_unmark(name);
	if (was_marked)
		name->decision.cause = cause_of(name->saved.mark);
	if (compare_ignored(NULL, name))
		compare_reset(name);
	else if (name_is_held(name))
		name->decision.step = STEP_HOLD;
	else if (name->facts.is_busy || !name_is_unedited(name))
		name->decision.step = STEP_WAIT;
	else
		name->decision.step = STEP_NONE;
}
