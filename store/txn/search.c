/* SPDX-License-Identifier: Apache-2.0 */
#include "store/kv.h"

static bool ops_have(const struct kv_op *ops, size_t count, kv_op_test *test, const void *context)
{
	for (size_t i = 0; i < count; i++)
		if (ops[i].kind == KV_TXN ? kv_txn_has(ops[i].txn, test, context) : test(&ops[i], context))
			return true;
	return false;
}

bool kv_txn_has(const struct kv_txn *txn, kv_op_test *test, const void *context)
{
	return ops_have(txn->success, txn->success_count, test, context) ||
	       ops_have(txn->failure, txn->failure_count, test, context);
}
