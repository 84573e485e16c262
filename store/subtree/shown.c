/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a plan from overwriting what somebody else has saved while its user was reading the preview. */
#include "base/problem.h"
#include "store/subtree/match.h"

static enum err shown_fail(struct tree_plan *plan, const char *how, struct bytes key)
{
	return tree_fail(
	    plan, ERR_CONFLICT,
	    "someone else has %s %.*s in the meantime; run the command again to see what it would change now", how,
	    (int)key.size, (const char *)key.data);
}

static enum err shown_has_changed(struct tree_plan *plan, struct kv_range range, int64_t revision, bool *ret_has)
{
	int64_t last;
	if (plan->give_up != NULL && plan->give_up(plan->argument))
		return ERR_CANCELED;
	TRY(kv_last_change(plan->view, range, kv_view_revision(plan->view), &last));
	*ret_has = last > revision;
	return ERR_OK;
}

static enum err shown_check(struct tree_plan *plan, struct kv_range range, int64_t revision)
{
	bool has_changed;
	TRY(shown_has_changed(plan, range, revision, &has_changed));
	return has_changed ? shown_fail(plan, "changed", range.start) : ERR_OK;
}

static bool shown_has_same_attributes(const struct tree_plan *plan, struct bytes key, int64_t revision)
{
	AUTO_ARENA struct arena scratch = {0};
	struct kv_record then, now;
	struct attr was, is;
	return kv_look_at(plan->view, key, revision, &scratch, &then) == ERR_OK && tree_attr(&then, &was) == ERR_OK &&
	       kv_look(plan->view, key, &scratch, &now) == ERR_OK && tree_attr(&now, &is) == ERR_OK &&
	       was.mode == is.mode && attr_permits_same(&was, &is) && bytes_equal(was.xattrs, is.xattrs);
}

enum err tree_check_shown(struct tree_plan *plan, int64_t revision)
{
	if (revision < kv_view_compacted(plan->view))
		return tree_fail(plan, ERR_COMPACTED,
		                 "the history was compacted in the meantime; run the command again");
	for (size_t at = 0; at < plan->change_count; at++) {
		struct bytes key = plan->changes[at].key;
		bool is_removed = plan->changes[at].kind == TREE_REMOVED,
		     is_tree = is_removed && tree_is_directory(key);
		if (plan->overrides_saves && (is_removed || shown_has_same_attributes(plan, key, revision)))
			continue;
		TRY(shown_check(plan, is_tree ? kv_prefix(key, plan->arena) : (struct kv_range){.start = key},
		                revision));
	}
	if (plan->inherited_revision > revision)
		return shown_check(plan, (struct kv_range){.start = plan->inherited_from}, revision);
	return ERR_OK;
}

enum err tree_require_key(struct tree_plan *plan, struct bytes key, int64_t revision)
{
	TRY(shown_check(plan, (struct kv_range){.start = key}, revision));
	tree_plan_guard_range(plan, (struct kv_range){.start = key});
	return tree_plan_check(plan);
}

static enum err shown_list(struct tree_plan *plan, struct bytes directory, int64_t revision,
                           struct tree_records *ret_records)
{
	struct bytes path = bytes_of(directory.data, directory.size - 1);
	const struct tree_range range = {.path = path,
	                                 .after = path,
	                                 .revision = revision,
	                                 .max = TREE_KEYS_MAX + 1,
	                                 .give_up = plan->give_up,
	                                 .argument = plan->argument};
	TRY(tree_read(plan->view, &range, plan->arena, ret_records));
	return ret_records->count <= TREE_KEYS_MAX ? ERR_OK : shown_fail(plan, "changed", directory);
}

/* A colleague who only looks at a file with an editor creates and deletes a swap file, which is no conflict. */
static enum err shown_compare(struct tree_plan *plan, struct bytes directory, int64_t revision)
{
	struct tree_records then, now;
	TRY(shown_list(plan, directory, revision, &then));
	TRY(shown_list(plan, directory, kv_view_revision(plan->view), &now));
	for (size_t at = 0; at < then.count || at < now.count; at++) {
		if (at < then.count &&
		    (at == now.count || bytes_compare(then.records[at].key, now.records[at].key) < 0))
			return shown_fail(plan, "removed", then.records[at].key);
		if (at == then.count || now.records[at].mod_revision > revision)
			return shown_fail(plan, "changed", now.records[at].key);
	}
	return ERR_OK;
}

enum err tree_require_directory(struct tree_plan *plan, struct bytes directory, int64_t revision)
{
	struct kv_range all = kv_prefix(directory, plan->arena);
	bool has_changed;
	TRY(shown_has_changed(plan, all, revision, &has_changed));
	if (has_changed)
		TRY(shown_compare(plan, directory, revision));
	tree_plan_guard_range(plan, all);
	return tree_plan_check(plan);
}
