/* SPDX-License-Identifier: Apache-2.0 */
#include "store/object/profile.h"

#include "base/limits.h"
#include "base/setting.h"
#include "tests/unit/unit.h"

#define WEB_KEY BYTES_LITERAL(PROFILE_PREFIX "web/")

static struct arena arena;

static int tear_down(void **state)
{
	arena_fini(&arena);
	return 0;
}

static struct profile *profile_with(const char *list)
{
	struct setting_list words = setting_list(list, &arena);
	struct bytes *paths = arena_zero(&arena, words.count + 1, sizeof *paths);
	struct profile *profile = arena_take(&arena, sizeof *profile);
	for (size_t at = 0; at < words.count; at++)
		paths[at] = bytes_of_string(words.words[at]);
	*profile = (struct profile){.name = "web", .paths = paths, .path_count = words.count};
	return profile;
}

static void assert_paths(const struct profile *profile, const char *list)
{
	const struct profile *wanted = profile_with(list);
	assert_int_equal(profile->path_count, wanted->path_count);
	for (size_t at = 0; at < wanted->path_count; at++)
		assert_true(bytes_equal(profile->paths[at], wanted->paths[at]));
}

static void paths_are_sorted_and_none_is_below_another(void **state)
{
	static const char *const lists[][2] = {
	    {"/b/,/a/x,/a-x,/a,/b", "/a,/a-x,/b"}, {"/a,/", "/"}, {"/.a,/...", "/...,/.a"}, {"", ""}};
	for (size_t at = 0; at < sizeof lists / sizeof *lists; at++) {
		struct profile *profile = profile_with(lists[at][0]);
		assert_int_equal(profile_normalize(profile, &arena), ERR_OK);
		assert_paths(profile, lists[at][1]);
	}
}

static enum err normalize_many(int count, int path_bytes)
{
	const char *list = "";
	for (int at = 0; at < count; at++)
		list = arena_format(&arena, "%s,/%0*d", list, path_bytes - 1, at);
	struct profile *profile = profile_with(list);
	enum err err = profile_normalize(profile, &arena);
	if (err == ERR_OK)
		assert_true(profile_plan_put(profile, &arena).success->put.attr.size >
		            (size_t)count * (size_t)path_bytes);
	return err;
}

static void bad_paths_and_too_many_are_refused(void **state)
{
	static const char *const lists[] = {"a", "//", "/a//b", "/a//", "/.", "/a/..", "/a/../", "/a,/a/./b"};
	for (size_t at = 0; at < sizeof lists / sizeof *lists; at++)
		assert_int_equal(profile_normalize(profile_with(lists[at]), &arena), ERR_INVALID);
	assert_int_equal(profile_normalize(&(struct profile){.name = "a/b"}, &arena), ERR_INVALID);
	assert_int_equal(normalize_many(PROFILE_PATHS_MAX, PROFILE_BYTES_MAX / PROFILE_PATHS_MAX), ERR_OK);
	assert_int_equal(normalize_many(PROFILE_PATHS_MAX, PROFILE_BYTES_MAX / PROFILE_PATHS_MAX + 1), ERR_TOO_LARGE);
	assert_int_equal(normalize_many(PROFILE_PATHS_MAX + 1, 4), ERR_LIMIT);
	assert_int_equal(normalize_many(1, LIMIT_KEY_BYTES), ERR_TOO_LARGE);
}

static void a_path_includes_whole_names_only(void **state)
{
	const struct profile *keys = profile_with("/ssh/keys"), *all = profile_with("/");
	assert_true(profile_covers(keys, profile_with("/ssh/keys,/ssh/keys/,/ssh/keys/a")));
	assert_false(profile_covers(keys, profile_with("/ssh/keys,/ssh/keys2")));
	assert_false(profile_includes(keys, BYTES_LITERAL("/ssh/")));
	assert_true(profile_covers(all, keys) && !profile_covers(keys, all));
	assert_false(profile_includes(all, WEB_KEY) || profile_includes(all, BYTES_LITERAL("key")));
	assert_true(profile_is_below(keys, BYTES_LITERAL("/")) && profile_is_below(keys, BYTES_LITERAL("/ssh/")));
	assert_false(profile_is_below(keys, BYTES_LITERAL("/ssh")) || profile_is_below(all, BYTES_LITERAL("/")));
}

static void only_a_folder_with_a_plain_name_and_paths_is_a_profile(void **state)
{
	const struct kv_put *put = &profile_plan_put(profile_with("/a,/b"), &arena).success->put;
	const struct kv_record good = {.key = put->key, .attr = put->attr, .is_folder = true, .mod_revision = 7};
	struct kv_record bad[] = {good, good, good, good, good, good};
	struct profile found;
	assert_int_equal(profile_of_record(&good, &arena, &found), ERR_OK);
	assert_string_equal(found.name, "web");
	assert_paths(&found, "/a,/b");
	assert_int_equal(profile_plan_remove(&found, &arena).compares->number, 7);
	bad[0].is_folder = false;
	bad[1].attr = BYTES_NONE;
	bad[2].attr = profile_plan_put(profile_with("a"), &arena).success->put.attr;
	bad[3].key = BYTES_LITERAL(PROFILE_PREFIX);
	bad[4].key = BYTES_LITERAL(PROFILE_PREFIX "web/x/");
	bad[5].key = BYTES_LITERAL(PROFILE_PREFIX "web\0x/");
	for (size_t at = 0; at < sizeof bad / sizeof *bad; at++)
		assert_int_equal(profile_of_record(&bad[at], &arena, &found), ERR_NOT_FOUND);
}

static void a_change_of_a_profile_is_found_in_any_branch(void **state)
{
	const struct bytes zero = BYTES_LITERAL("\0"), file = BYTES_LITERAL("/a");
	const struct {
		struct kv_op op;
		bool touches, touches_as_etcd;
	} cases[] = {
	    {{.kind = KV_PUT, .put.key = WEB_KEY}, true, true},
	    {{.kind = KV_PUT, .put.key = file}, false, false},
	    {{.kind = KV_DELETE, .del.range.start = WEB_KEY}, true, true},
	    {{.kind = KV_DELETE, .del.range = {zero, zero}}, true, false},
	    {{.kind = KV_DELETE, .del.range = {zero, file}}, true, false},
	    {{.kind = KV_DELETE, .del.range = {file, zero}}, false, false},
	    {{.kind = KV_MOVE, .move = {.from = file, .to = WEB_KEY}}, true, true},
	    {{.kind = KV_LINK, .link = {.from = WEB_KEY, .to = file}}, true, true},
	    {{.kind = KV_RANGE, .range.range.start = WEB_KEY}, false, false},
	};
	for (size_t at = 0; at < sizeof cases / sizeof *cases; at++) {
		struct kv_txn inner = {.failure = &cases[at].op, .failure_count = 1};
		struct kv_txn outer = {.success = &(struct kv_op){.kind = KV_TXN, .txn = &inner}, .success_count = 1};
		assert_int_equal(profile_is_touched(&outer), cases[at].touches);
		outer.as_etcd = true;
		assert_int_equal(profile_is_touched(&outer), cases[at].touches_as_etcd);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(paths_are_sorted_and_none_is_below_another),
	    cmocka_unit_test(bad_paths_and_too_many_are_refused),
	    cmocka_unit_test(a_path_includes_whole_names_only),
	    cmocka_unit_test(only_a_folder_with_a_plain_name_and_paths_is_a_profile),
	    cmocka_unit_test(a_change_of_a_profile_is_found_in_any_branch),
	};
	return UNIT_RUN_GROUP(__FILE__, tests, NULL, tear_down);
}
