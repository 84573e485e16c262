/* SPDX-License-Identifier: Apache-2.0 */
/* What a client's new key inherits, and that entries of older versions keep their rules. */
#include "tests/unit/store/fixture.h"

#include <stdlib.h>

#include "store/object/attr.h"
#include "store/object/law.h"

enum { OWNER = 105, GROUP = 50 };

/* /app/ belongs to OWNER, and passes on its group. */
static struct fixture *begin(void **state, enum kv_cluster_version version)
{
	struct fixture *fixture = *state;
	const struct attr app = {.mode = S_IFDIR | S_ISGID | 0755, .uid = OWNER, .gid = GROUP};
	fixture->law = &object_law;
	fixture_reopen(fixture);
	fixture_raise(fixture, version);
	assert_int_equal(FIXTURE_OPS(fixture, PUT(.key = B("/app/"), .attr = attr_encode(&app, &fixture->arena))),
	                 ERR_OK);
	return fixture;
}

/* Puts two keys in one transaction. */
static enum err client_puts(struct fixture *fixture, uint32_t uid, const char *first, const char *second)
{
	const struct kv_op ops[] = {PUT(.key = bytes_of_string(first), .keep_attr = true),
	                            PUT(.key = bytes_of_string(second), .keep_attr = true)};
	struct kv_command command = {.kind = KV_COMMAND_TXN,
	                             .txn = {.success = ops, .success_count = 2, .as_etcd = true},
	                             .caller = {.kind = CALLER_CLIENT, .uid = uid, .gid = uid}};
	struct kv_result *result = fixture_apply(fixture, &command);
	enum err err = result->err;
	kv_result_free(result);
	return err;
}

static struct attr attr_at(struct fixture *fixture, const char *key)
{
	const struct kv_record record = fixture_get(fixture, key);
	struct attr attr;
	assert_int_equal(attr_of_file_plain(&record, &attr), ERR_OK);
	assert_int_equal(attr.mtime_ns, record.time_ns);
	return attr;
}

static void a_key_inherits_and_stays_a_clients(void **state)
{
	struct fixture *fixture = begin(state, KV_CLUSTER_FLEET);
	for (int round = 0; round < 2; round++) {
		assert_int_equal(client_puts(fixture, OWNER, "/app/a/b/one", "/app/a/two"), ERR_OK);
		assert_int_equal(attr_at(fixture, "/app/a/b/one").gid, GROUP);
		assert_int_equal(attr_at(fixture, "/app/a/two").gid, GROUP);
		assert_true(fixture_get(fixture, "/app/a/two").is_clients);
	}
	assert_int_equal(attr_at(fixture, "/app/a/b/").mode, S_IFDIR | S_ISGID | 0755);
	assert_true(fixture_get(fixture, "/app/a/").is_hidden);
	assert_string_equal(fixture_list(fixture, "/app/a/"), "b/ two");
}

static void roots_key_belongs_to_the_owner_but_keeps_its_history(void **state)
{
	struct fixture *fixture = begin(state, KV_CLUSTER_FLEET);
	assert_int_equal(client_puts(fixture, 0, "/app/conf", "/app/a/conf"), ERR_OK);
	assert_int_equal(attr_at(fixture, "/app/conf").uid, OWNER);
	assert_int_equal(attr_at(fixture, "/app/a/").uid, OWNER);
	assert_false(fixture_get(fixture, "/app/conf").is_clients);
}

static void a_key_cannot_create_any_number_of_folders(void **state)
{
	struct fixture *fixture = begin(state, KV_CLUSTER_FLEET);
	const char *key = "/app";
	for (int level = 0; level < 66; level++)
		key = arena_format(&fixture->arena, "%s/a", key);
	assert_int_equal(client_puts(fixture, OWNER, "/app/b/one", key), ERR_TOO_LARGE);
	assert_string_equal(fixture_list(fixture, "/app/"), "");
}

static enum err client_does(struct fixture *fixture, const struct kv_op *ops, size_t count)
{
	struct kv_command command = {.kind = KV_COMMAND_TXN,
	                             .txn = {.success = ops, .success_count = count, .as_etcd = true},
	                             .caller = {.kind = CALLER_CLIENT, .uid = OWNER, .gid = OWNER}};
	struct kv_result *result = fixture_apply(fixture, &command);
	enum err err = result->err;
	kv_result_free(result);
	return err;
}

/* Puts or deletes a key, or deletes a prefix. */
static struct kv_op random_op(struct fixture *fixture, unsigned *seed, int64_t lease)
{
	const char *key = "/app/";
	for (int levels = rand_r(seed) % 4; levels > 0; levels--)
		key = arena_format(&fixture->arena, "%s%c/", key, 'a' + rand_r(seed) % 2);
	if (rand_r(seed) % 6 == 0) {
		const char *end = arena_format(&fixture->arena, "%.*s0", (int)strlen(key) - 1, key);
		return (struct kv_op)DELETE(.range = {bytes_of_string(key), bytes_of_string(end)});
	}
	bool names_directory = strcmp(key, "/app/") != 0 && rand_r(seed) % 5 == 0;
	struct bytes name = bytes_of_string(names_directory ? key : arena_format(&fixture->arena, "%skey", key));
	if (rand_r(seed) % 2 == 0)
		return (struct kv_op)DELETE(.range = {.start = name});
	return (struct kv_op)PUT(.key = name, .keep_attr = true, .lease = rand_r(seed) % 2 * lease);
}

/* Each subdirectory has a key in it, and still has the group that it has inherited. */
static void expect_no_empty_folder(struct fixture *fixture, const char *prefix)
{
	for (int name = 'a'; name <= 'b'; name++) {
		const char *below = arena_format(&fixture->arena, "%s%c/", prefix, name);
		if (strstr(fixture_list(fixture, prefix), below + strlen(prefix)) == NULL)
			continue;
		assert_true(!fixture_get(fixture, below).is_hidden || fixture_list(fixture, below)[0] != '\0');
		assert_int_not_equal(fixture_get(fixture, below).attr.size, 0);
		expect_no_empty_folder(fixture, below);
	}
}

static void folders_go_with_their_last_key(void **state)
{
	struct fixture *fixture = begin(state, KV_CLUSTER_FLEET);
	unsigned seed = 1;
	for (int64_t lease = 1; lease <= 100; lease++) {
		assert_int_equal(fixture_grant(fixture, lease, 60), ERR_OK);
		for (int step = 0; step < 10; step++) {
			const struct kv_op ops[] = {random_op(fixture, &seed, lease), random_op(fixture, &seed, lease),
			                            random_op(fixture, &seed, lease)};
			enum err err = client_does(fixture, ops, 1 + (size_t)rand_r(&seed) % 3);
			assert_true(err == ERR_OK || err == ERR_DUPLICATE_KEY);
			expect_no_empty_folder(fixture, "/app/");
		}
		assert_int_equal(fixture_revoke(fixture, lease), ERR_OK);
		expect_no_empty_folder(fixture, "/app/");
	}
	assert_true(fixture_has(fixture, "/app/"));
}

static void entries_of_version_12_keep_their_rules(void **state)
{
	struct fixture *fixture = begin(state, KV_CLUSTER_SAFE);
	assert_int_equal(client_puts(fixture, OWNER, "/app/a/one", "/app/two"), ERR_OK);
	assert_int_equal(fixture_get(fixture, "/app/two").attr.size, 0);
	assert_false(fixture_has(fixture, "/app/a/"));
	assert_int_equal(client_puts(fixture, 0, "/app/conf", "/app/other"), ERR_OK);
	assert_true(fixture_get(fixture, "/app/conf").is_clients);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(a_key_inherits_and_stays_a_clients),
	    FIXTURE_TEST(roots_key_belongs_to_the_owner_but_keeps_its_history),
	    FIXTURE_TEST(a_key_cannot_create_any_number_of_folders),
	    FIXTURE_TEST(folders_go_with_their_last_key),
	    FIXTURE_TEST(entries_of_version_12_keep_their_rules),
	};
	return UNIT_RUN(tests);
}
