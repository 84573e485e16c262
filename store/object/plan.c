/* SPDX-License-Identifier: Apache-2.0 */
#include "store/object/plan.h"

#include "base/bug.h"
#include "base/check.h"

void plan_init(struct plan *plan, struct arena *arena)
{
	*plan = (struct plan){.arena = arena};
}

struct kv_txn plan_txn(const struct plan *plan)
{
	return (struct kv_txn){
	    .compares = plan->compares,
	    .compare_count = plan->compare_count,
	    .success = plan->ops,
	    .success_count = plan->op_count,
	};
}

void plan_guard(struct plan *plan, struct bytes key, enum kv_target target, int64_t number)
{
	check(plan->compare_count < PLAN_COMPARES_MAX);
	plan->compares[plan->compare_count++] =
	    (struct kv_compare){.target = target, .result = KV_EQUAL, .range = {.start = key}, .number = number};
}

void plan_guard_empty(struct plan *plan, struct kv_range range)
{
	check(plan->compare_count < PLAN_COMPARES_MAX);
	plan->compares[plan->compare_count++] =
	    (struct kv_compare){.target = KV_CREATE, .result = KV_EQUAL, .range = range, .number = 0};
}

void plan_guard_parent(struct plan *plan, const struct dentry *dentry)
{
	if (dentry->parent_id != 0)
		plan_guard(plan, dentry->parent_key, KV_ID, (int64_t)dentry->parent_id);
}

void plan_guard_no_children(struct plan *plan, struct bytes directory_key)
{
	struct kv_range below = kv_prefix(directory_key, plan->arena);
	below.start = object_key_after(directory_key, plan->arena);
	plan_guard_empty(plan, below);
}

/* The directory is still hidden. */
static void plan_guard_kept(struct plan *plan, const struct dentry *dentry)
{
	plan_guard(plan, dentry->directory_key, KV_MOD, dentry->directory.record.mod_revision);
	plan_guard_no_children(plan, dentry->directory_key);
}

void plan_guard_dentry(struct plan *plan, const struct dentry *dentry)
{
	if (dentry->kind != DENTRY_NEGATIVE) {
		plan_guard(plan, dentry->object.key, KV_ID, (int64_t)object_id(&dentry->object));
		return;
	}
	if (dentry->is_kept) {
		plan_guard_kept(plan, dentry);
		return;
	}
	if (dentry->takes_file)
		plan_guard(plan, dentry->file_key, KV_CREATE, 0);
	if (!dentry->has_directory)
		plan_guard(plan, dentry->directory_key, KV_ID, 0);
}

enum verdict plan_check_name(const struct dentry *dentry, bool for_directory)
{
	if (for_directory ? dentry->takes_directory : dentry->takes_file && !dentry->is_kept)
		return VERDICT_GO;
	return dentry->is_kept ? VERDICT_EXISTS : VERDICT_NAME_RESERVED;
}

void plan_keep_name(struct plan *plan, const struct dentry *dentry)
{
	if (dentry->is_value && !dentry->has_directory)
		plan_op(plan, KV_PUT)->put = (struct kv_put){.key = dentry->directory_key};
}

/* True: the parent stays without its last child. A client may delete a marker at any time, so it needs a guard. */
static bool plan_parent_stays(struct plan *plan, const struct dentry *dentry)
{
	if (dentry->parent_id != 0 && dentry->parent_has_marker && !HAS_BUG(MARKER_UNGUARDED)) {
		plan_guard(plan, dentry->parent_key, KV_CREATE, 0);
		plan->compares[plan->compare_count - 1].result = KV_NOT_EQUAL;
	}
	return dentry->parent_id == 0 || dentry->parent_has_marker;
}

bool plan_give_name(struct plan *plan, const struct dentry *dentry)
{
	if (!dentry->is_value || !dentry->is_kept)
		return false;
	plan_guard_kept(plan, dentry);
	plan_op(plan, KV_DELETE)->del = (struct kv_delete){.range = {.start = dentry->directory_key}};
	if (!plan_parent_stays(plan, dentry))
		plan_op(plan, KV_PUT)->put =
		    (struct kv_put){.key = dentry->parent_key, .id = dentry->parent_id, .keep_attr = true};
	return true;
}

struct kv_op *plan_op(struct plan *plan, enum kv_op_kind kind)
{
	check(plan->op_count < PLAN_OPS_MAX);
	struct kv_op *op = &plan->ops[plan->op_count++];
	*op = (struct kv_op){.kind = kind};
	return op;
}

void plan_keep_parent(struct plan *plan, const struct dentry *dentry)
{
	if (plan_parent_stays(plan, dentry))
		return;
	struct kv_compare *compares = arena_zero(plan->arena, 2, sizeof *compares);
	struct kv_op *marker = arena_zero(plan->arena, 1, sizeof *marker);
	struct kv_txn *txn = arena_zero(plan->arena, 1, sizeof *txn);
	struct kv_range all = kv_prefix(dentry->parent_key, plan->arena);
	bool is_directory = dentry->kind == DENTRY_DIRECTORY;
	struct bytes end = is_directory ? kv_prefix(dentry->object.key, plan->arena).end
	                                : object_key_after(dentry->object.key, plan->arena);
	compares[0] = (struct kv_compare){KV_CREATE, KV_EQUAL, {all.start, dentry->object.key}, 0, BYTES_NONE};
	compares[1] = (struct kv_compare){KV_CREATE, KV_EQUAL, {end, all.end}, 0, BYTES_NONE};
	*marker = (struct kv_op){.kind = KV_PUT,
	                         .put = {.key = dentry->parent_key, .id = dentry->parent_id, .keep_attr = true}};
	*txn = (struct kv_txn){.compares = compares, .compare_count = 2, .success = marker, .success_count = 1};
	plan_op(plan, KV_TXN)->txn = txn;
}
