/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a plan from overwriting what somebody else has saved while its user was reading the preview. */
#include "base/problem.h"
#include "store/subtree/match.h"

static enum err shown_check(struct tree_plan *plan, struct kv_range range, int64_t revision)
{
	int64_t last;
	if (plan->give_up != NULL && plan->give_up(plan->argument))
		return ERR_CANCELED;
	TRY(kv_last_change(plan->view, range, kv_view_revision(plan->view), &last));
	if (last <= revision)
		return ERR_OK;
	return tree_fail(plan, ERR_CONFLICT,
	                 "someone else has changed %.*s in the meantime; run the command again to see what it would "
	                 "change now",
	                 (int)range.start.size, (const char *)range.start.data);
}

enum err tree_check_shown(struct tree_plan *plan, int64_t revision)
{
	if (revision < kv_view_compacted(plan->view))
		return tree_fail(plan, ERR_COMPACTED,
		                 "the history was compacted in the meantime; run the command again");
	for (size_t at = 0; at < plan->change_count; at++) {
		struct bytes key = plan->changes[at].key;
		bool is_tree = plan->changes[at].kind == TREE_REMOVED && tree_is_directory(key);
		TRY(shown_check(plan, is_tree ? kv_prefix(key, plan->arena) : (struct kv_range){.start = key},
		                revision));
	}
	if (plan->inherited_revision > revision)
		return shown_check(plan, (struct kv_range){.start = plan->inherited_from}, revision);
	return ERR_OK;
}

enum err tree_require_unchanged(struct tree_plan *plan, struct kv_range range, int64_t revision)
{
	TRY(shown_check(plan, range, revision));
	tree_plan_compare(
	    plan, (struct kv_compare){
	              .target = KV_MOD, .result = KV_LESS, .range = range, .number = kv_view_revision(plan->view) + 1});
	return tree_plan_check(plan);
}
