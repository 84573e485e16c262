/* SPDX-License-Identifier: Apache-2.0 */
#include "store/object/top.h"

#include "tests/unit/unit.h"

#define OTHER BYTES_LITERAL("/a")

static void a_change_of_the_compaction_key_is_found_in_a_nested_transaction(void **state)
{
	const struct bytes key = TOP_COMPACTION_KEY, zero = BYTES_LITERAL("\0");
	const struct {
		struct kv_op op;
		bool if_it_exists, if_it_is_missing;
	} cases[] = {
	    {{.kind = KV_PUT, .put.key = key}, true, true},
	    {{.kind = KV_PUT, .put.key = OTHER}, false, false},
	    {{.kind = KV_DELETE, .del.range.start = key}, true, false},
	    {{.kind = KV_DELETE, .del.range = {zero, zero}}, true, false},
	    {{.kind = KV_DELETE, .del.range = {key, BYTES_LITERAL("d")}}, true, false},
	    {{.kind = KV_DELETE, .del.range = {OTHER, key}}, false, false},
	    {{.kind = KV_DELETE, .del.range = {BYTES_LITERAL("d"), zero}}, false, false},
	    {{.kind = KV_MOVE, .move = {.from = key, .to = OTHER}}, true, true},
	    {{.kind = KV_MOVE, .move = {.from = OTHER, .to = key}}, true, true},
	    {{.kind = KV_EXCHANGE, .move = {.from = key, .to = OTHER}}, true, true},
	    {{.kind = KV_LINK, .link = {.from = key, .to = OTHER}}, true, true},
	    {{.kind = KV_LINK, .link = {.from = OTHER, .to = key}}, true, true},
	    {{.kind = KV_RANGE, .range.range.start = key}, false, false},
	};
	for (size_t at = 0; at < sizeof cases / sizeof *cases; at++) {
		struct kv_txn inner = {.failure = &cases[at].op, .failure_count = 1};
		struct kv_txn outer = {.success = &(struct kv_op){.kind = KV_TXN, .txn = &inner}, .success_count = 1};
		assert_int_equal(top_changes_compaction_key(&outer, true), cases[at].if_it_exists);
		assert_int_equal(top_changes_compaction_key(&outer, false), cases[at].if_it_is_missing);
	}
}

static void only_the_destination_of_an_operation_writes_a_reserved_name(void **state)
{
	const struct bytes key = BYTES_LITERAL("/etcfs-users/a");
	const struct {
		struct kv_op op;
		bool writes;
	} cases[] = {
	    {{.kind = KV_PUT, .put.key = key}, true},
	    {{.kind = KV_PUT, .put.key = BYTES_LITERAL("/etcfs-users2/a")}, false},
	    {{.kind = KV_MOVE, .move = {.from = OTHER, .to = key}}, true},
	    {{.kind = KV_MOVE, .move = {.from = key, .to = OTHER}}, false},
	    {{.kind = KV_EXCHANGE, .move = {.from = OTHER, .to = key}}, true},
	    {{.kind = KV_EXCHANGE, .move = {.from = key, .to = OTHER}}, true},
	    {{.kind = KV_LINK, .link = {.from = OTHER, .to = key}}, true},
	    {{.kind = KV_LINK, .link = {.from = key, .to = OTHER}}, false},
	};
	for (size_t at = 0; at < sizeof cases / sizeof *cases; at++) {
		const struct kv_op ops[] = {{.kind = KV_PUT, .put.key = OTHER}, cases[at].op};
		struct kv_txn txn = {.success = ops, .success_count = 2};
		assert_int_equal(top_writes_reserved(&txn), cases[at].writes);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_change_of_the_compaction_key_is_found_in_a_nested_transaction),
	    cmocka_unit_test(only_the_destination_of_an_operation_writes_a_reserved_name),
	};
	return UNIT_RUN_GROUP(__FILE__, tests, NULL, NULL);
}
