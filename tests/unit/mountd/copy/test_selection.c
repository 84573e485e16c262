/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "tests/unit/mountd/copy/fixture.h"

enum { FLOOD = SELECTION_BLOCKS_MAX + 1000, BATCH = 100, FEW = 20 };

/* Puts PREFIX0SUFFIX, PREFIX1SUFFIX, … as an etcd client. They have no attributes. */
static void put_keys(struct copied *copied, const char *prefix, const char *suffix, size_t count, size_t value_bytes)
{
	for (size_t done = 0; done < count;) {
		AUTO_ARENA struct arena arena = {0};
		struct bytes value = bytes_of(arena_zero(&arena, value_bytes, 1), value_bytes);
		struct kv_op ops[BATCH];
		size_t size = 0;
		for (; size < BATCH && size * value_bytes < (1 << 19) && done < count; size++, done++) {
			const char *key = arena_format(&arena, "%s%zu%s", prefix, done, suffix);
			ops[size] =
			    (struct kv_op){.kind = KV_PUT, .put = {.key = bytes_of_string(key), .value = value}};
		}
		copied_apply(copied, ops, size);
	}
}

static void turn(struct follower *follower)
{
	assert_int_equal(follower_turn(follower), ERR_OK);
}

static void copy(struct copied *copied)
{
	struct follower follower;
	follower_init(&follower, copied->directory, "", copied->replica);
	turn(&follower);
	follower_fini(&follower);
}

static size_t count_names(struct copied *copied, const char *prefix)
{
	size_t count = 0;
	const char *start = arena_format(&copied->arena, "\n%s", prefix);
	for (const char *at = copied_tree(copied, "files"); (at = strstr(at, start)) != NULL; at++)
		count++;
	return count;
}

static void expect_within_budget(struct copied *copied, size_t files)
{
	assert_in_range(count_names(copied, "/"), SELECTION_BLOCKS_MAX / 2, SELECTION_BLOCKS_MAX + files);
	assert_string_equal(copied_tree(copied, "files"), copied_tree(copied, "files.other"));
}

static void a_flood_displaces_only_its_own_keys(void **state)
{
	struct copied *copied = *state;
	struct follower follower;
	follower_init(&follower, copied->directory, "", copied->replica);
	put_keys(copied, "/shared/early/", "", FEW, 1);
	turn(&follower);
	put_keys(copied, "/shared/flat/", "", FLOOD, 1);
	put_keys(copied, "/shared/deep/", "/a/key", FLOOD / 2, 1);
	turn(&follower);
	put_keys(copied, "/shared/late/", "", FEW, 1);
	put_keys(copied, "/shared/flat/late/", "", FEW, 1);
	COPIED_APPLY(copied, copied_file(copied, "/shared/deep/2222/file", "the administrator's", 0644));
	for (int start = 0; start < 2; start++) {
		turn(&follower);
		expect_within_budget(copied, 2);
		assert_int_equal(count_names(copied, "/shared/early/"), FEW);
		assert_int_equal(count_names(copied, "/shared/late/"), FEW);
		assert_int_equal(count_names(copied, "/shared/flat/late/"), FEW);
		assert_int_equal(count_names(copied, "/shared/deep/2222/"), 1);
		follower_fini(&follower);
		follower_init(&follower, copied->directory, "", copied->replica);
	}
	follower_fini(&follower);
}

static void many_new_directories_do_not_displace_an_older_one(void **state)
{
	struct copied *copied = *state;
	put_keys(copied, "/shared/service/", "", FEW, 1);
	put_keys(copied, "/shared/", "/key", FLOOD, 1);
	copy(copied);
	expect_within_budget(copied, 0);
	assert_int_equal(count_names(copied, "/shared/service/"), FEW);
}

static void inherited_folders_count_too(void **state)
{
	struct copied *copied = *state;
	const struct attr inherited = {
	    .mode = S_IFDIR | 02755, .mtime_ns = ATTR_INHERITED_NS, .ctime_ns = ATTR_INHERITED_NS};
	for (size_t done = 0; done < FLOOD; done += BATCH) {
		struct kv_op ops[BATCH];
		for (size_t at = 0; at < BATCH; at++)
			ops[at] =
			    copied_op(copied, arena_format(&copied->arena, "/jobs/%zu/", done + at), "", &inherited);
		copied_apply(copied, ops, BATCH);
	}
	copy(copied);
	expect_within_budget(copied, 0);
}

static void keys_that_grow_stay_within_the_budget(void **state)
{
	enum { KEYS = 100, BLOCKS = 64 };
	struct copied *copied = *state;
	struct follower follower;
	size_t count = 0;
	follower_init(&follower, copied->directory, "", copied->replica);
	put_keys(copied, "/large/", "", KEYS, 1);
	turn(&follower);
	put_keys(copied, "/large/", "", KEYS, (size_t)BLOCKS * SELECTION_BLOCK_BYTES);
	turn(&follower);
	for (size_t at = 0; at < KEYS; at++)
		count += access(arena_format(&copied->arena, "%s/files/large/%zu", copied->directory, at), F_OK) == 0;
	assert_in_range(count * BLOCKS, SELECTION_BLOCKS_MAX / 2, SELECTION_BLOCKS_MAX);
	follower_fini(&follower);
}

static void keys_return_when_there_is_room_again(void **state)
{
	enum { KEYS = SELECTION_BLOCKS_MAX * 3 / 4 };
	struct copied *copied = *state;
	struct follower follower;
	follower_init(&follower, copied->directory, "", copied->replica);
	put_keys(copied, "/one/", "", KEYS, 1);
	turn(&follower);
	assert_int_equal(count_names(copied, "/one/"), KEYS);
	put_keys(copied, "/other/", "", KEYS, 1);
	turn(&follower);
	assert_in_range(count_names(copied, "/one/"), KEYS / 3, KEYS - 1);
	COPIED_APPLY(copied, copied_delete(copied, "/other/"));
	turn(&follower);
	assert_int_equal(count_names(copied, "/"), KEYS + 1);
	follower_fini(&follower);
}

/* Release 0.9.0 has copied all keys, and noted that its trees are current. */
static void a_copy_without_a_budget_shrinks(void **state)
{
	struct copied *copied = *state;
	struct follower follower;
	put_keys(copied, "/flood/", "", FLOOD, 1);
	follower_init(&follower, copied->directory, "", copied->replica);
	turn(&follower);
	for (size_t at = 0; at < 2 * (size_t)FLOOD; at++) {
		const char *path = arena_format(&copied->arena, "%s/%s/flood/%zu", copied->directory,
		                                at % 2 == 0 ? "files" : "files.other", at / 2);
		AUTO_FD int file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
		assert_true(file >= 0);
	}
	follower.selection.is_cut = false;
	follower_fini(&follower);
	copy(copied);
	expect_within_budget(copied, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, copied_begin, copied_end)
	const struct CMUnitTest tests[] = {
	    TEST(a_flood_displaces_only_its_own_keys),   TEST(many_new_directories_do_not_displace_an_older_one),
	    TEST(keys_that_grow_stay_within_the_budget), TEST(keys_return_when_there_is_room_again),
	    TEST(a_copy_without_a_budget_shrinks),       TEST(inherited_folders_count_too),
	};
	if (geteuid() != 0)
		unit_skip_all("needs root");
	return UNIT_RUN(tests);
}
