/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/policy/outcome.h"

#include "sync/policy/earlier.h"
#include "sync/policy/tree.h"

void decision_set(struct name *name, enum step step)
{
	name->decision.step = step;
	name->decision.cause = NO_CAUSE;
}

void decision_copy(struct name *name, enum side from)
{
	decision_set(name, step_from(from));
	if (name_is_refused(name, from))
		outcome_stop(name, name->decision.refusals[from]);
}

void outcome_recall(struct name *name, struct cause cause)
{
	name->saved.cause = name->decision.cause = cause;
}

/* The files that `add` replaces never were a base. They are remembered anyway, because a backup can bring them back. */
void outcome_done(struct name *name, enum side from)
{
	enum side target = side_other(from);
	if (name->saved.mark == CAUSE_ADDED)
		earlier_add(name, &name->at[target], from);
	if (!name_is_base(name, from))
		earlier_add(name, &name->base, from);
	name->saved.was_missing |= name->base.mode == 0 && !name->saved.is_unsynced;
	name->base = name->at[target] = name->at[from];
	name->saved.stamps[target] = 0;
	name->saved.mark = CAUSE_NONE;
	name->saved.is_reloaded = name->saved.has_failed = false;
	name->decision.cause = NO_CAUSE;
	name->decision.is_done = true;
}

void outcome_published(struct name *name)
{
	const struct version whole = name->at[SIDE_LOCAL];
	name->at[SIDE_LOCAL] = name_published_version(name);
	outcome_done(name, SIDE_LOCAL);
	name->at[SIDE_LOCAL] = whole;
	if (!name_is_base(name, SIDE_LOCAL))
		name->decision.cause = name->decision.passed[SIDE_LOCAL];
}

void outcome_partly_done(struct name *name, const struct version *installed)
{
	const struct version whole = name->at[SIDE_CLUSTER];
	const struct cause cause = name->decision.cause;
	name->at[SIDE_CLUSTER] = *installed;
	outcome_done(name, SIDE_CLUSTER);
	name->at[SIDE_CLUSTER] = whole;
	name->decision.cause = cause;
	name->saved.partial.fingerprint = earlier_fingerprint(&whole);
	name->saved.partial.is_installed = true;
}

void outcome_undone(struct name *name, const struct version *installed)
{
	name->at[SIDE_LOCAL] = *installed;
	if (name->saved.mark != CAUSE_NONE || name->saved.has_failed)
		name->decision.cause = NO_CAUSE;
	name->saved.mark = CAUSE_NONE;
	name->saved.stamps[SIDE_LOCAL] = 0;
	name->saved.is_reloaded = name->saved.has_failed = false;
}

void outcome_stop(struct name *name, struct cause cause)
{
	name->decision.step = cause_is(cause, CLASS_WAIT) ? STEP_WAIT : STEP_HOLD;
	name->decision.cause = cause;
}

void outcome_stop_all(const struct names *names, enum step step, struct cause cause)
{
	FOR_EACH_NAME(name, names)
		if (name->decision.step == step && !name_is_done(name))
			outcome_stop(name, cause);
}

/* A full quota refuses a whole revision, even if only one of its files has grown. That file must not keep a revocation
 * from being published, so the other files are held, and the access files are then tried one by one. */
void outcome_over_quota(struct names *names, struct cause cause, bool is_retry)
{
	FOR_EACH_NAME(name, names)
		if (name_is_to_publish(name) &&
		    (!name_controls_access(name) || (is_retry && name->saved.publishing.is_open)))
			outcome_stop(name, cause);
	tree_fit(names);
}

/* The installation has taken out a version that it did not expect, because somebody saved the file at that moment. Such
 * a save is normally put back, so this happens only if it came too late for that, or if the new file was changed too.
 * That version goes to SYNCED_KEPT. The hold stays even if the two sides are equal, or nobody would notice the loss. */
void outcome_displaced(struct name *name)
{
	name->saved.mark = CAUSE_DISPLACED;
	name->decision.step = STEP_WAIT;
}

/* A held version may have been taken out with the change. A second attempt would publish it as an edit, so that attempt
 * gets only the incoming change. */
void outcome_reverted(struct name *name)
{
	if (name->saved.mark == CAUSE_NONE)
		return;
	name->saved.tested.new = name->base;
	name->saved.tested.is_edit = false;
	name->saved.mark = CAUSE_NONE;
}

void outcome_forget(struct name *name)
{
	name->base = name->at[SIDE_LOCAL] = name->at[SIDE_CLUSTER] = (struct version){0};
	name->saved.stamps[SIDE_LOCAL] = name->saved.stamps[SIDE_CLUSTER] = 0;
	name->saved.mark = CAUSE_NONE;
	name->saved.publishing.is_open = false;
	name->saved.account = NULL;
	name->decision.cause = NO_CAUSE;
}
