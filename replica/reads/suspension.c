/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/reads/suspension.h"

#include "base/bug.h"
#include "replica/reads/terms.h"

static bool key_is_directory(struct bytes key)
{
	return read_lease_directory(key).size == key.size;
}

static void suspension_append(struct suspension *suspension, struct bytes key, struct arena *arena)
{
	suspension->keys = arena_more(arena, suspension->keys, suspension->count, sizeof key);
	suspension->keys[suspension->count++] = arena_dup(arena, key);
}

static void suspension_add_key(struct suspension *suspension, struct bytes key, struct arena *arena)
{
	struct bytes parent = key.size != 0 ? read_lease_directory(bytes_of(key.data, key.size - 1)) : BYTES_NONE;
	if (read_lease_directory(key).size != 0) /* otherwise no lease covers it */
		suspension_append(suspension, key, arena);
	if (parent.size != 0 && !(key_is_directory(key) && HAS_BUG(SUSPENSION_WITHOUT_PARENT)))
		suspension_append(suspension, parent, arena);
}

static bool suspension_add_op(struct suspension *suspension, const struct kv_op *op, struct arena *arena)
{
	switch (op->kind) {
	case KV_PUT:
		suspension_add_key(suspension, op->put.key, arena);
		return true;
	case KV_DELETE:
		suspension_add_key(suspension, op->del.range.start, arena);
		return op->del.range.end.size == 0;
	case KV_MOVE:
	case KV_EXCHANGE:
		suspension_add_key(suspension, op->move.from, arena);
		suspension_add_key(suspension, op->move.to, arena);
		return !key_is_directory(op->move.from) || HAS_BUG(SUSPENSION_FOR_TREES);
	case KV_LINK:
		suspension_add_key(suspension, op->link.from, arena);
		suspension_add_key(suspension, op->link.to, arena);
		return true;
	case KV_TXN:
		return suspension_add(suspension, op->txn, arena);
	case KV_RANGE:
		return true;
	}
	return false;
}

bool suspension_add(struct suspension *suspension, const struct kv_txn *txn, struct arena *arena)
{
	bool suffices = true;
	for (size_t i = 0; i < txn->success_count; i++)
		suffices &= suspension_add_op(suspension, &txn->success[i], arena);
	for (size_t i = 0; i < txn->failure_count; i++)
		suffices &= suspension_add_op(suspension, &txn->failure[i], arena);
	return suffices;
}
