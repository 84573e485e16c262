/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which of the local edits go into the check, and so into one revision. */
#include "sync/policy/guards.h"
#include "sync/policy/outcome.h"
#include "sync/policy/policy.h"
#include "sync/policy/tree.h"

/* Every member can read what is published. So a file is held, even if it is pushed, while it contains an SSH private
 * key, or one of etcfs's own secrets, such as the key of a member or of the cluster's CA (sync/source/private_keys.h).
 * Other TLS keys are synced. So is an SSH key if the cluster already has it, or has another one under the same name,
 * because somebody has then shared it on purpose. A secret that only this machine has never gets here, because the
 * listing ignores it, with a warning. */
static void edits_hold_secrets(const struct policy *policy)
{
	FOR_EACH_NAME(name, policy->names) {
		bool is_copied = name_is_to_publish(name) && name_exists(name, SIDE_LOCAL);
		const char *finding = is_copied ? policy->ask->find_secret(policy->source, name) : NULL;
		if (finding != NULL)
			outcome_stop(name, cause_with(policy->arena, CAUSE_PRIVATE_KEY, finding));
	}
}

/* Whether another part of the change may still be in the making. */
static bool edits_are_incomplete(const struct policy *policy)
{
	bool is_incomplete = false;
	FOR_EACH_NAME(name, policy->names) {
		bool is_young = name_age_ms(name, policy->now_ms) < SETTLE_MS;
		if (name->decision.step == STEP_PUBLISH && !is_young)
			return false;
		is_incomplete |= name->decision.step == STEP_WAIT && is_young &&
		                 (name->facts.is_busy || name->decision.cause.code == CAUSE_MAYBE_GENERATED);
	}
	return is_incomplete;
}

/* Whether edits that have been pending since `pending_ms` may depend on this held local change. They may if it is no
 * older than they are, or if it is refused, so that it could never follow them. */
static bool edits_depend_on(const struct policy *policy, const struct name *held, uint64_t pending_ms)
{
	const struct decision *decision = &held->decision;
	if (decision->step != STEP_HOLD || name_is_base(held, SIDE_LOCAL) || held->saved.mark == CAUSE_GENERATED)
		return false;
	return (decision->cause.code == decision->refusals[SIDE_LOCAL].code || held->saved.pending_ms >= pending_ms ||
	        held->facts.has_changed[SIDE_LOCAL]) &&
	       guard_find_except_list(policy->synced, held) == NULL;
}

/* Once edits are held with another file, they wait for all held files. The message names the newest of those from the
 * start, so that it stays the same in the next round. */
static struct cause edits_find_held_part(const struct policy *policy)
{
	uint64_t oldest_ms = UINT64_MAX;
	FOR_EACH_NAME(name, policy->names) {
		uint64_t since_ms = name->saved.cause.code == CAUSE_TOGETHER ? 0 : name->saved.pending_ms;
		oldest_ms = name_is_to_publish(name) && since_ms < oldest_ms ? since_ms : oldest_ms;
	}
	const struct name *newest = NULL;
	bool depends = false;
	FOR_EACH_NAME(name, policy->names) {
		if (!edits_depend_on(policy, name, 0))
			continue;
		depends |= edits_depend_on(policy, name, oldest_ms);
		newest = newest == NULL || name->saved.pending_ms > newest->saved.pending_ms ? name : newest;
	}
	if (!depends)
		return NO_CAUSE;
	return cause_with(policy->arena, CAUSE_TOGETHER, policy->rules->show(policy->synced, newest, policy->arena));
}

/* A check or a test sees all local changes, so on a path that has one, they are published together or not at all.
 * Access files do not wait for others: like a single file that is pushed, they are checked without them. */
static void edits_keep_together(const struct policy *policy)
{
	bool is_incomplete = policy->is_watched && edits_are_incomplete(policy);
	struct cause held = edits_find_held_part(policy);
	FOR_EACH_NAME(name, policy->names) {
		if (!name_is_to_publish(name) || name->facts.access != ACCESS_NONE ||
		    (name->parent == NULL && !policy->names->has_parts))
			continue;
		if (held.code != CAUSE_NONE && !(name->decision.is_chosen && policy->choice->below[0] != '\0'))
			outcome_stop(name, held);
		else if (is_incomplete)
			outcome_stop(name, NO_CAUSE);
	}
}

void policy_review_edits(const struct policy *policy)
{
	edits_hold_secrets(policy);
	if (policy->has_checks || policy->synced->tests.count != 0)
		edits_keep_together(policy);
	tree_fit(policy->names);
}
