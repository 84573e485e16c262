/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <stdlib.h>

#include "base/file.h"
#include "base/limits.h"
#include "mountd/exposed/exposed.h"
#include "tests/support/solo.h"

static char folder[] = "/tmp/test_exposed.XXXXXX";
static struct replica *replica;
static struct exposed *exposed;

/* The thread is not started, so the first scan has not run yet. */
static void node_open(void)
{
	static const char *const nothing[] = {NULL};
	const struct exposed_options options = {
	    .data_directory = folder, .mount_point = "/mnt", .root_key = "", .allowed = nothing};
	const struct replica_options solo = {
	    .name = "solo", .data_directory = folder, .value_bytes_max = LIMIT_VALUE_BYTES_DEFAULT};
	assert_int_equal(replica_open(&solo, &replica), ERR_OK);
	exposed = exposed_new(&options, replica);
	assert_int_equal(replica_start(replica), ERR_OK);
}

static void node_close(void)
{
	exposed_stop(exposed);
	replica_stop(replica);
	exposed_free(exposed);
	replica_close(replica);
}

static bool is_reported(void)
{
	AUTO_ARENA struct arena arena = {0};
	struct replica_status status;
	replica_status(replica, &arena, &status);
	return status.vitals.has_exposed_keys;
}

static void put_and_scan(struct bytes value)
{
	const struct kv_op op = {.kind = KV_PUT, .put = {.key = BYTES_LITERAL("/cluster/secret"), .value = value}};
	kv_result_free(solo_apply_remote(
	    replica, &(struct kv_command){.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}}));
	assert_int_equal(exposed_start(exposed), ERR_OK);
}

static void a_restart_keeps_the_last_result_until_it_has_scanned(void **state)
{
	assert_non_null(mkdtemp(folder));
	node_open();
	put_and_scan(BYTES_LITERAL("k8s\0object"));
	WAIT_FOR(is_reported());
	node_close();

	node_open();
	assert_true(is_reported());
	put_and_scan(BYTES_LITERAL("harmless"));
	WAIT_FOR(!is_reported());
	node_close();

	node_open();
	assert_false(is_reported());
	node_close();
	assert_int_equal(file_remove_tree(folder), ERR_OK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_restart_keeps_the_last_result_until_it_has_scanned)};
	return UNIT_RUN(tests);
}
