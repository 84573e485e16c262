/* SPDX-License-Identifier: Apache-2.0 */
#include "store/txn/lease.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/crc32c.h"
#include "base/problem.h"
#include "base/random.h"
#include "store/txn/inherit.h"

int64_t kv_lease_new_id(void)
{
	int64_t id = 0;
	while (id == 0)
		id = (int64_t)(random_from_system() & INT64_MAX);
	return id;
}

/* A lease after the entries so far. */
struct lease_slot {
	struct table_node node;
	bool exists;
	struct row_lease row;
};

static struct lease_slot *lease_slot(struct batch *batch, int64_t id)
{
	struct bytes key = layout_lease(id, &batch->arena), row;
	uint64_t hash = table_hash(key);
	struct lease_slot *slot = (struct lease_slot *)table_find(&batch->leases, key, hash);
	if (slot != NULL)
		return slot;
	slot = arena_zero(&batch->arena, 1, sizeof *slot);
	slot->node.key = key;
	slot->node.hash = hash;
	enum err err = view_get(batch->base, FAMILY_META, key, &batch->arena, &row);
	if (err == ERR_OK)
		err = row_lease_decode(row, &slot->row);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		batch_fail(batch, err);
	slot->exists = err == ERR_OK;
	table_add(&batch->leases, &slot->node);
	return slot;
}

static void lease_put(struct batch *batch, struct lease_slot *slot, const struct row_lease *row)
{
	slot->exists = true;
	slot->row = *row;
	row_lease_encode(row, &batch->scratch);
	state_mix(&batch->state, crc32c(0, buffer_bytes(&batch->scratch)));
	batch_put_row(batch, FAMILY_META, slot->node.key);
}

/* A lease never has more than its whole time. */
static int64_t lease_limit(int64_t ttl_s, int64_t left_ms)
{
	int64_t most_ms = ttl_s * CLOCK_MS_PER_S;
	return left_ms < 0 ? 0 : left_ms < most_ms ? left_ms : most_ms;
}

bool lease_exists(struct batch *batch, int64_t id)
{
	return lease_slot(batch, id)->exists && !lease_has_rest(batch, id);
}

bool lease_has_rest(struct batch *batch, int64_t id)
{
	const struct lease_slot *slot = lease_slot(batch, id);
	return slot->exists && slot->row.ttl_s == 0;
}

static struct kv_lease lease_of_row(int64_t id, const struct row_lease *row)
{
	return (struct kv_lease){.id = id, .ttl_s = row->ttl_s, .left_ms = row->left_ms, .granted_ns = row->granted_ns};
}

struct kv_lease lease_now(struct batch *batch, int64_t id)
{
	const struct lease_slot *slot = lease_slot(batch, id);
	check(slot->exists);
	return lease_of_row(id, &slot->row);
}

enum err lease_bring(struct batch *batch, const struct kv_lease *lease)
{
	if (lease->id == 0 || lease->ttl_s <= 0 || lease->ttl_s > KV_LEASE_TTL_S_MAX)
		return ERR_INVALID;
	struct lease_slot *slot = lease_slot(batch, lease->id);
	if (slot->exists)
		return ERR_LEASE_EXISTS;
	const struct row_lease row = {.ttl_s = lease->ttl_s,
	                              .granted_ns = lease->granted_ns,
	                              .left_ms = lease_limit(lease->ttl_s, lease->left_ms)};
	lease_put(batch, slot, &row);
	return ERR_OK;
}

enum err lease_grant(struct batch *batch, int64_t id, int64_t ttl_s)
{
	return lease_bring(
	    batch,
	    &(struct kv_lease){.id = id, .ttl_s = ttl_s, .granted_ns = batch->state.time_ns, .left_ms = INT64_MAX});
}

enum err lease_checkpoint(struct batch *batch, const struct kv_lease_left *left)
{
	struct lease_slot *slot = lease_slot(batch, left->id);
	if (!slot->exists)
		return ERR_LEASE_NOT_FOUND;
	struct row_lease row = slot->row;
	row.left_ms = lease_limit(row.ttl_s, left->left_ms);
	lease_put(batch, slot, &row);
	return ERR_OK;
}

typedef enum err lease_visitor(void *argument, struct bytes key);

/* Visits the keys of the lease in order, until the visitor returns an error. */
static enum err lease_visit(struct kv_view *view, int64_t id, lease_visitor *visit, void *argument)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes begin = layout_all_attached(id, &arena);
	enum err err = ERR_OK;
	struct walk walk;
	view_walk(view, FAMILY_META, BYTES_NONE, &walk);
	for (walk_seek(&walk, begin); err == ERR_OK && walk_at_row(&walk); walk_next(&walk)) {
		if (!bytes_have_prefix(walk_key(&walk), begin))
			break;
		err = visit(argument, layout_attached_key(walk_key(&walk)));
	}
	enum err failed = walk_err(&walk);
	walk_close(&walk);
	return failed != ERR_OK ? failed : err;
}

struct revoking {
	struct edit edit;
	int64_t id;
	struct judge *judge;
};

static enum err revoking_delete(void *argument, struct bytes key)
{
	struct revoking *revoking = argument;
	struct batch *batch = revoking->edit.batch;
	struct slot *slot = batch_slot(batch, key);
	if (!slot->live) {
		batch_lacks(batch, "key");
		batch_delete_row(batch, FAMILY_META, layout_attached(revoking->id, key, &batch->arena));
		return ERR_OK;
	}
	enum err err = judge_remove(revoking->judge, &slot->record);
	if (err != ERR_OK)
		judge_conceal(revoking->judge);
	return err == ERR_OK ? edit_delete_key(&revoking->edit, slot) : err;
}

/* Judges a key by the state before the command, without keeping it in the batch. */
static enum err revoking_judge(void *argument, struct bytes key)
{
	struct revoking *revoking = argument;
	struct batch *batch = revoking->edit.batch;
	AUTO_ARENA struct arena arena = {0};
	struct kv_sight sight = view_sight(batch->base);
	struct kv_record record;
	struct judge judge;
	sight.is_replicated = true;
	judge_init(&judge, revoking->judge->law, revoking->judge->caller, sight, &arena);
	enum err err = kv_look(batch->base, key, &arena, &record);
	if (err == ERR_OK)
		err = judge_remove(&judge, &record);
	if (err == ERR_PERMISSION) {
		judge_conceal(&judge);
		revoking->judge->refused = arena_dup(&batch->arena, judge.refused);
	}
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err lease_revoke(struct batch *batch, int64_t id, struct judge *judge, struct kv_change *change, bool *ret_changed)
{
	struct lease_slot *slot = lease_slot(batch, id);
	struct revoking revoking = {.id = id, .judge = judge};
	if (!slot->exists)
		return ERR_LEASE_NOT_FOUND;
	edit_begin(&revoking.edit, batch);
	revoking.edit.unbounded = batch->state.version < KV_CLUSTER_SAFE;
	enum err err = lease_visit(batch->base, id, revoking_delete, &revoking);
	bool has_rest = err == ERR_LIMIT || err == ERR_TOO_LARGE;
	/* The leader deletes the rest without asking for permission, so the caller needs it for all keys now. */
	if (has_rest)
		err = judge_sits(judge) && slot->row.ttl_s != 0
		          ? lease_visit(batch->base, id, revoking_judge, &revoking)
		          : ERR_OK;
	if (err == ERR_PERMISSION) {
		edit_undo(&revoking.edit);
		return err;
	}
	if (err != ERR_OK)
		batch_fail(batch, err);
	inherit_prune(&revoking.edit);
	*ret_changed = edit_settle(&revoking.edit, change);
	if (has_rest) {
		lease_put(batch, slot, &(struct row_lease){.granted_ns = slot->row.granted_ns});
		return ERR_OK;
	}
	slot->exists = false;
	batch_delete_row(batch, FAMILY_META, slot->node.key);
	return ERR_OK;
}

/* ---- reading ---- */

enum err kv_lease(struct kv_view *view, int64_t id, struct kv_lease *ret_lease)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct bytes found = BYTES_NONE;
	struct row_lease row;
	enum err err = view_get(view, FAMILY_META, layout_lease(id, &arena), &arena, &found);
	if (err == ERR_NOT_FOUND)
		return ERR_LEASE_NOT_FOUND;
	if (err == ERR_OK)
		err = row_lease_decode(found, &row);
	if (err == ERR_OK)
		*ret_lease = lease_of_row(id, &row);
	return err;
}

static enum err lease_read(struct walk *walk, struct kv_lease *ret_lease)
{
	struct row_lease row;
	enum err err = row_lease_decode(walk_value(walk), &row);
	if (err == ERR_OK)
		*ret_lease = lease_of_row((int64_t)layout_number(walk_key(walk)), &row);
	return err;
}

enum err kv_leases(struct kv_view *view, int64_t after, size_t max, struct arena *arena, struct kv_lease_list *ret_list)
{
	struct kv_lease_list list = {.leases = arena_take(arena, max * sizeof *list.leases)};
	struct bytes begin = layout_leases(), last = layout_lease(after, arena);
	enum err err = ERR_OK;
	struct walk walk;
	view_walk(view, FAMILY_META, BYTES_NONE, &walk);
	for (walk_seek(&walk, last); err == ERR_OK && list.count < max && walk_at_row(&walk); walk_next(&walk)) {
		struct bytes row = walk_key(&walk);
		if (!bytes_have_prefix(row, begin))
			break;
		if (bytes_equal(row, last))
			continue;
		err = lease_read(&walk, &list.leases[list.count]);
		list.count += err == ERR_OK;
	}
	if (err == ERR_OK)
		err = walk_err(&walk);
	walk_close(&walk);
	if (err == ERR_OK)
		*ret_list = list;
	return err;
}

struct key_gathering {
	struct kv_key_list list;
	size_t room_bytes;
	struct arena *arena;
};

static enum err key_gathering_add(void *argument, struct bytes key)
{
	struct key_gathering *gathering = argument;
	struct kv_key_list *list = &gathering->list;
	if (key.size + sizeof key > gathering->room_bytes)
		return ERR_LIMIT;
	gathering->room_bytes -= key.size + sizeof key;
	list->keys = arena_more(gathering->arena, list->keys, list->count, sizeof *list->keys);
	list->keys[list->count++] = arena_dup(gathering->arena, key);
	return ERR_OK;
}

enum err kv_lease_keys_within(struct kv_view *view, int64_t id, size_t bytes_max, struct arena *arena,
                              struct kv_key_list *ret_list)
{
	struct key_gathering gathering = {.room_bytes = bytes_max, .arena = arena};
	TRY(lease_visit(view, id, key_gathering_add, &gathering));
	*ret_list = gathering.list;
	return ERR_OK;
}

enum err kv_lease_keys(struct kv_view *view, int64_t id, struct arena *arena, struct kv_key_list *ret_list)
{
	return kv_lease_keys_within(view, id, SIZE_MAX, arena, ret_list);
}
