/* SPDX-License-Identifier: Apache-2.0 */
#include "store/weight.h"

size_t weight_of_prefixes(struct bytes key)
{
	size_t bytes = 0;
	for (size_t size = 1; size <= key.size; size++)
		bytes += key.data[size - 1] == '/' ? size : 0;
	return bytes;
}

size_t weight_of_record(const struct kv_record *record, enum kv_cluster_version version)
{
	size_t prefixes = version >= KV_CLUSTER_SAFE ? weight_of_prefixes(record->key) : 0;
	return prefixes + record->key.size + record->value.size + record->attr.size;
}

void weight_add(struct weight *weight, struct bytes key)
{
	size_t at = 0;
	while (at < key.size && at < weight->last.size && key.data[at] == weight->last.data[at])
		at++;
	for (; at < key.size; at++)
		weight->bytes += key.data[at] == '/' ? at + 1 + WEIGHT_DIRECTORY_BYTES : 0;
	weight->last = key;
}

size_t weight_of_directories(struct bytes key)
{
	struct weight weight = {0};
	weight_add(&weight, key);
	return weight.bytes;
}

enum weighed { WEIGHED_PUTS, WEIGHED_ALL };

static void weight_add_txn(struct weight *weight, const struct kv_txn *txn, enum weighed weighed);

static void weight_add_op(struct weight *weight, const struct kv_op *op, enum weighed weighed)
{
	if (op->kind == KV_TXN)
		weight_add_txn(weight, op->txn, weighed);
	else if (op->kind == KV_PUT)
		weight_add(weight, op->put.key);
	else if (op->kind == KV_LINK)
		weight_add(weight, op->link.to);
	else if (op->kind == KV_DELETE && weighed == WEIGHED_ALL)
		weight_add(weight, op->del.range.start);
	else if (op->kind == KV_RANGE && weighed == WEIGHED_ALL)
		weight_add(weight, op->range.range.start);
}

static void weight_add_txn(struct weight *weight, const struct kv_txn *txn, enum weighed weighed)
{
	for (size_t at = 0; at < txn->compare_count && weighed == WEIGHED_ALL; at++)
		weight_add(weight, txn->compares[at].range.start);
	for (size_t at = 0; at < txn->success_count; at++)
		weight_add_op(weight, &txn->success[at], weighed);
	for (size_t at = 0; at < txn->failure_count; at++)
		weight_add_op(weight, &txn->failure[at], weighed);
}

size_t weight_of_puts(const struct kv_txn *txn)
{
	struct weight weight = {0};
	weight_add_txn(&weight, txn, WEIGHED_PUTS);
	return weight.bytes;
}

size_t weight_of_txn(const struct kv_txn *txn)
{
	struct weight weight = {0};
	weight_add_txn(&weight, txn, WEIGHED_ALL);
	return weight.bytes;
}
