/* SPDX-License-Identifier: Apache-2.0 */
/* The disk has lost a row. Entries that are applied after that may have wrong results, but the node continues: it must
 * run until it is repaired. */
#include "base/memory.h"
#include "store/mvcc/view.h"
#include "tests/unit/store/damage.h"

enum { FLUSHES_MAX = 100 };

static int setup(void **state)
{
	static struct fixture fixture;
	fixture_open(&fixture);
	*state = &fixture;
	return 0;
}

static int teardown(void **state)
{
	fixture_close(*state);
	return 0;
}

static void files_of_a_lost_directory_are_deleted(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/d/e/x", ""), ERR_OK);
	assert_int_equal(fixture_put(f, "/d/e/y", ""), ERR_OK);
	fixture_lose(f, FAMILY_TREE, layout_tree(B("/d/e/"), &f->arena));
	assert_int_equal(fixture_delete(f, "/d/e/x"), ERR_OK);
	assert_int_equal(fixture_put(f, "/d/e/z", ""), ERR_OK); /* the directory exists again, with one of its files */
	assert_int_equal(fixture_delete(f, "/d/e/z"), ERR_OK);
	assert_int_equal(fixture_delete(f, "/d/e/y"), ERR_OK);
	assert_false(fixture_has(f, "/d/e/y"));
}

static void a_folder_of_a_lost_directory_is_deleted(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/d/e/x", ""), ERR_OK);
	fixture_lose(f, FAMILY_TREE, layout_tree(B("/d/"), &f->arena));
	assert_int_equal(fixture_put(f, "/d/y", ""), ERR_OK);
	assert_int_equal(fixture_delete(f, "/d/e/x"), ERR_OK);
	assert_int_equal(fixture_directory(f, "/d/").directories, 0);
}

/* The lost row may have had other children, so the directory may still exist. */
static void a_lost_directory_with_a_marker_is_deleted(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/d/e/", ""), ERR_OK);
	assert_int_equal(fixture_put(f, "/d/e/x", ""), ERR_OK);
	fixture_lose(f, FAMILY_TREE, layout_tree(B("/d/e/"), &f->arena));
	assert_int_equal(fixture_delete(f, "/d/e/"), ERR_OK);
	assert_false(fixture_has(f, "/d/e/"));
	assert_int_equal(fixture_directory(f, "/d/").directories, 1);
}

static void a_file_whose_names_are_lost_is_deleted(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "1"), ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, LINK("/a", "/b")), ERR_OK);
	fixture_lose(f, FAMILY_META, layout_names(fixture_get(f, "/a").id, &f->arena));
	assert_int_equal(fixture_delete(f, "/a"), ERR_OK);
	assert_int_equal(fixture_put(f, "/b", "2"), ERR_OK);
	assert_int_equal(fixture_delete(f, "/b"), ERR_OK);
	assert_false(fixture_has(f, "/b"));
}

static void a_lease_ends_whose_key_is_lost(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_grant(f, 5, 60), ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/a"), .lease = 5), PUT(.key = B("/b"), .lease = 5)), ERR_OK);
	fixture_lose(f, FAMILY_HEAD, B("/a"));
	assert_int_equal(fixture_revoke(f, 5), ERR_OK);
	assert_false(fixture_has(f, "/b"));
}

/* ---- damaged blocks ---- */

static void put_one(struct fixture *f)
{
	(void)fixture_put(f, "/d/x", "2");
}

static void delete_one(struct fixture *f)
{
	(void)fixture_delete(f, "/d/x");
}

static void delete_all(struct fixture *f)
{
	(void)fixture_op(f, (struct kv_op)DELETE(.range = {B("/"), B("0")}));
}

static void move_one(struct fixture *f)
{
	(void)fixture_op(f, (struct kv_op)MOVE("/d/x", "/d/y"));
}

static void move_all(struct fixture *f)
{
	(void)fixture_op(f, (struct kv_op)MOVE("/d/", "/e/"));
}

static void link_one(struct fixture *f)
{
	(void)fixture_op(f, (struct kv_op)LINK("/d/x", "/d/y"));
}

static void end_lease(struct fixture *f)
{
	(void)fixture_revoke(f, 5);
}

/* Nothing of the change is written or shown, and a snapshot of another member ends the trouble. */
static void assert_interrupted(void (*change)(struct fixture *f), enum family family)
{
	struct fixture fixture, other, *f = &fixture;
	fixture_open(f);
	fixture_open(&other);
	struct fixture *both[] = {f, &other};
	for (int i = 0; i < 2; i++) {
		assert_int_equal(fixture_grant(both[i], 5, 60), ERR_OK);
		assert_int_equal(fixture_put(both[i], "/d/w", "1"), ERR_OK);
		assert_int_equal(FIXTURE_OPS(both[i], PUT(.key = B("/d/x"), .value = B("1"), .lease = 5)), ERR_OK);
	}
	fixture_damage(f, family);
	uint64_t index = store_applied(f->store);
	f->change_count = 0;
	change(f);
	change(&other);
	assert_true(store_is_unreadable(f->store));
	assert_int_equal(store_applied(f->store), index);
	assert_int_equal(f->change_count, 0);
	AUTO_FREE char *snapshot = memory_format("%s/snapshot", f->directory);
	struct store_snapshot made;
	assert_int_equal(store_snapshot_make(other.store, snapshot, &f->arena, &made), ERR_OK);
	assert_int_equal(store_snapshot_install(f->store, snapshot), ERR_OK);
	assert_false(store_is_unreadable(f->store));
	assert_int_equal(fixture_put(f, "/d/x", "3"), ERR_OK);
	assert_bytes(fixture_get(f, "/d/x").value, "3");
	fixture_close(f);
	fixture_close(&other);
}

static void nothing_is_applied_to_a_state_that_cannot_be_read(void **state)
{
	(void)state;
	assert_interrupted(put_one, FAMILY_HEAD);
	assert_interrupted(delete_one, FAMILY_HEAD);
	assert_interrupted(delete_all, FAMILY_HEAD);
	assert_interrupted(move_one, FAMILY_HEAD);
	assert_interrupted(move_all, FAMILY_HEAD);
	assert_interrupted(link_one, FAMILY_HEAD);
	assert_interrupted(end_lease, FAMILY_HEAD);
	assert_interrupted(delete_one, FAMILY_TREE);
	assert_interrupted(delete_all, FAMILY_TREE);
	assert_interrupted(move_all, FAMILY_TREE);
	assert_interrupted(end_lease, FAMILY_TREE);
}

/* The entries never read the damaged block, but a compaction does. After that, RocksDB refuses all writes. */
static void nothing_is_applied_to_a_state_that_cannot_be_compacted(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/d", "1"), ERR_OK);
	fixture_damage(f, FAMILY_HEAD);
	for (int i = 0; i < FLUSHES_MAX && !store_is_unreadable(f->store); i++) {
		(void)fixture_op(f, (struct kv_op)PUT(.key = B("/a")));
		if (!store_is_unreadable(f->store))
			(void)fixture_op(f, (struct kv_op)PUT(.key = B("/z")));
		struct kv_view *view = kv_view_open(f->kv);
		database_flush(view->database);
		kv_view_close(view);
	}
	assert_true(store_is_unreadable(f->store));
	assert_true(store_applied(f->store) < f->index);
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(files_of_a_lost_directory_are_deleted),
	    TEST(a_folder_of_a_lost_directory_is_deleted),
	    TEST(a_lost_directory_with_a_marker_is_deleted),
	    TEST(a_file_whose_names_are_lost_is_deleted),
	    TEST(a_lease_ends_whose_key_is_lost),
	    cmocka_unit_test(nothing_is_applied_to_a_state_that_cannot_be_read),
	    TEST(nothing_is_applied_to_a_state_that_cannot_be_compacted),
	};
	return FIXTURE_RUN(tests);
}
