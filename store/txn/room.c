/* SPDX-License-Identifier: Apache-2.0 */
#include "store/txn/room.h"

#include "store/weight.h"

enum { GROWTH_LOOK_MAX = 64 }; /* look up what is replaced for at most this many puts */

/* ---- kinds of operations ---- */

static bool op_changes(const struct kv_op *op, const void *context)
{
	return op->kind != KV_RANGE;
}

static bool op_puts(const struct kv_op *op, const void *context)
{
	return op->kind != KV_RANGE && op->kind != KV_DELETE;
}

static bool op_deletes(const struct kv_op *op, const void *context)
{
	return op->kind == KV_DELETE;
}

bool txn_changes(const struct kv_txn *txn)
{
	return kv_txn_has(txn, op_changes, NULL);
}

bool txn_puts(const struct kv_txn *txn)
{
	return kv_txn_has(txn, op_puts, NULL);
}

/* ---- growth ---- */

struct growth {
	struct kv_view *view;
	enum kv_cluster_version version;
	bool removes; /* something is deleted: markers do not count */
	size_t looks;
	int64_t most, exact; /* without and with subtracting what is replaced */
};

static void growth_put(struct growth *growth, const struct kv_put *put)
{
	int64_t size = (int64_t)(put->value.size + put->attr.size);
	if (growth->removes && layout_is_directory(put->key) && put->value.size == 0)
		return;
	int64_t key_bytes = (int64_t)weight_of_record(&(struct kv_record){.key = put->key}, growth->version);
	growth->most += key_bytes + size;
	growth->exact += key_bytes + size;
	if (growth->looks == 0)
		return;
	growth->looks--;
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct kv_record was;
	if (kv_look(growth->view, put->key, &arena, &was) != ERR_OK)
		return;
	growth->exact -= key_bytes;
	growth->exact -= put->keep_value ? 0 : (int64_t)was.value.size;
	growth->exact -= put->keep_attr ? 0 : (int64_t)was.attr.size;
}

static void growth_ops(struct growth *growth, const struct kv_op *ops, size_t count);

/* Only one branch is executed. Takes the one that adds more. */
static void growth_txn(struct growth *growth, const struct kv_txn *txn)
{
	struct growth success = *growth, failure = *growth;
	growth_ops(&success, txn->success, txn->success_count);
	failure.looks = success.looks;
	growth_ops(&failure, txn->failure, txn->failure_count);
	size_t looks = failure.looks;
	*growth = success.exact > failure.exact ? success : failure;
	growth->looks = looks;
	growth->most = success.most > failure.most ? success.most : failure.most;
}

static void growth_ops(struct growth *growth, const struct kv_op *ops, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (ops[i].kind == KV_PUT)
			growth_put(growth, &ops[i].put);
		else if (ops[i].kind == KV_TXN)
			growth_txn(growth, ops[i].txn);
	}
}

int64_t txn_put_bytes(const struct kv_txn *txn)
{
	struct growth growth = {.version = KV_CLUSTER_NEWEST, .removes = kv_txn_has(txn, op_deletes, NULL)};
	growth_txn(&growth, txn);
	return growth.most;
}

bool room_would_pass(struct kv_view *view, const struct kv_txn *txn, int64_t limit_bytes)
{
	struct growth growth = {
	    .view = view, .version = view->state.version, .removes = kv_txn_has(txn, op_deletes, NULL)};
	struct growth exact = growth;
	growth_txn(&growth, txn);
	int64_t room = limit_bytes - view->state.value_bytes;
	if (growth.most == 0 || growth.most <= room)
		return false;
	exact.looks = GROWTH_LOOK_MAX;
	growth_txn(&exact, txn);
	return exact.exact > 0 && exact.exact > room;
}
