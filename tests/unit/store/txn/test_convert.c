/* SPDX-License-Identifier: Apache-2.0 */
/* A cluster that is raised to KV_CLUSTER_FOLDERS converts its older records. */
#include "store/mvcc/content.h"
#include "store/txn/core.h"
#include "tests/unit/store/fixture.h"

static bool convert(struct fixture *f)
{
	struct kv_result *result = fixture_apply(f, &(struct kv_command){.kind = KV_COMMAND_CONVERT});
	assert_int_equal(result->err, ERR_OK);
	bool done = result->succeeded;
	kv_result_free(result);
	return done;
}

/* The number of commands depends on the size of a step, which is tiny in the build of tests/limits. */
static void convert_all(struct fixture *f)
{
	for (int commands = 1; !convert(f); commands++)
		assert_true(commands < 10000);
}

static void mount_ops(struct fixture *f, const struct kv_op *ops, size_t count)
{
	struct kv_result *result =
	    fixture_txn(f, &(struct kv_txn){.success = ops, .success_count = count, .note = B("note")});
	assert_int_equal(result->err, ERR_OK);
	kv_result_free(result);
}

static void mount_op(struct fixture *f, struct kv_op op)
{
	mount_ops(f, &op, 1);
}

static bool is_key(struct fixture *f, const char *prefix)
{
	assert_int_equal(fixture_directory(f, prefix).is_hidden, fixture_get(f, prefix).is_hidden);
	return !fixture_get(f, prefix).is_hidden;
}

static void write_old(struct fixture *f)
{
	static char large[CONTENT_BYTES_MIN + 1];
	memset(large, 'x', CONTENT_BYTES_MIN);
	mount_op(f, (struct kv_op)PUT(.key = B("/made/"), .attr = B("mode")));
	assert_int_equal(fixture_put(f, "/left/a", ""), ERR_OK);
	mount_ops(
	    f, (struct kv_op[]){DELETE(.range = {.start = B("/left/a")}), PUT(.key = B("/left/"), .keep_attr = true)},
	    2);
	assert_int_equal(fixture_put(f, "/own/a", ""), ERR_OK);
	assert_int_equal(fixture_put(f, "/own/", ""), ERR_OK);
	assert_int_equal(fixture_put(f, "/value/", "x"), ERR_OK);
	assert_int_equal(fixture_put(f, "/large", large), ERR_OK);
}

static void check_converted(struct fixture *f, int64_t revision)
{
	struct kv_record record;
	int64_t records;
	assert_false(is_key(f, "/made/"));
	assert_false(is_key(f, "/left/"));
	assert_true(is_key(f, "/own/"));
	assert_true(is_key(f, "/value/"));
	assert_int_equal(fixture_revision(f), revision + 1); /* etcd's clients are told of the folders */
	struct kv_view *view = kv_view_open(f->kv);
	assert_int_equal(kv_look(view, B("/large"), &f->arena, &record), ERR_OK);
	assert_true(record.value.data == NULL && record.value.size == CONTENT_BYTES_MIN);
	assert_int_equal(kv_content(view, &f->arena, &record), ERR_OK);
	assert_int_equal(kv_converted(view, &records), ERR_NOT_FOUND);
	struct kv_stats stats;
	assert_int_equal(kv_stats(view, &stats), ERR_OK);
	assert_int_equal(stats.keys, 4);
	kv_view_close(view);
}

static int64_t keys_at(struct fixture *f, int64_t revision)
{
	const struct kv_range_request request = {
	    .range = {.start = B("/made/")}, .revision = revision, .count_only = true, .as_etcd = true};
	struct kv_response response;
	struct kv_view *view = kv_view_open(f->kv);
	assert_int_equal(kv_range(view, &request, &f->arena, &response), ERR_OK);
	kv_view_close(view);
	return response.count;
}

static void folders_and_large_values_are_found(void **state)
{
	struct fixture *f = *state;
	write_old(f);
	int64_t revision = fixture_revision(f);
	fixture_raise(f, KV_CLUSTER_FOLDERS);
	convert_all(f);
	check_converted(f, revision);
	fixture_reopen(f);
	check_converted(f, revision);
	assert_int_equal(keys_at(f, 2), 1); /* the past stays */
	assert_int_equal(keys_at(f, revision), 1);
	assert_int_equal(keys_at(f, revision + 1), 0);
	convert_all(f); /* once too often */
}

static void a_compacted_history_makes_no_difference(void **state)
{
	struct fixture *f = *state;
	write_old(f);
	int64_t revision = fixture_revision(f);
	assert_int_equal(fixture_compact(f, revision), ERR_OK);
	fixture_raise(f, KV_CLUSTER_FOLDERS);
	convert_all(f);
	check_converted(f, revision);
}

/* Three keys of a client that look like those of the mount. */
static void write_doubtful(struct fixture *f)
{
	assert_int_equal(fixture_put(f, "/web/a", ""), ERR_OK);
	assert_int_equal(fixture_put(f, "/web/", ""), ERR_OK);
	assert_int_equal(fixture_delete(f, "/web/a"), ERR_OK);
	assert_int_equal(fixture_put(f, "/chmod/", ""), ERR_OK);
	mount_op(f, (struct kv_op)PUT(.key = B("/chmod/"), .attr = B("mode"), .keep_value = true));
	mount_op(f, (struct kv_op)PUT(.key = B("/put/"), .attr = B("mode")));
	assert_int_equal(fixture_op(f, (struct kv_op)PUT(.key = B("/put/"), .keep_attr = true)), ERR_OK);
}

static void check_doubtful(struct fixture *f)
{
	fixture_raise(f, KV_CLUSTER_KEPT);
	convert_all(f);
	assert_true(is_key(f, "/web/"));
	assert_true(is_key(f, "/chmod/"));
	assert_true(is_key(f, "/put/"));
	assert_false(is_key(f, "/made/"));
}

static void the_history_tells_who_made_a_key(void **state)
{
	write_old(*state);
	write_doubtful(*state);
	check_doubtful(*state);
	assert_false(is_key(*state, "/left/"));
}

static void without_history_a_key_in_doubt_stays(void **state)
{
	write_old(*state);
	write_doubtful(*state);
	assert_int_equal(fixture_compact(*state, fixture_revision(*state)), ERR_OK);
	check_doubtful(*state);
	assert_true(is_key(*state, "/left/"));
}

static void many_records_take_many_commands(void **state)
{
	struct fixture *f = *state;
	int64_t records = 0;
	for (int i = 0; i < 5000; i++)
		mount_op(f, (struct kv_op)PUT(.key = bytes_of_string(arena_format(&f->arena, "/%04d/", i)),
		                              .attr = B("mode")));
	fixture_raise(f, KV_CLUSTER_FOLDERS);
	assert_false(convert(f));
	struct kv_view *view = kv_view_open(f->kv);
	assert_int_equal(kv_converted(view, &records), ERR_OK);
	assert_in_range(records, 1, 4999);
	kv_view_close(view);
	assert_false(is_key(f, "/0000/"));
	assert_true(is_key(f, "/4999/"));
	fixture_reopen(f);
	convert_all(f);
	assert_false(is_key(f, "/4999/"));
}

static void sweep_all(struct fixture *f)
{
	assert_int_equal(fixture_put(f, "/zz", "x"), ERR_OK);
	assert_int_equal(fixture_compact(f, fixture_revision(f)), ERR_OK);
	struct kv_view *view = kv_view_open(f->kv);
	size_t events;
	while (sweep_step(view, &events) == SWEEP_MORE)
		;
	kv_view_close(view);
}

static const char *large_value(void)
{
	static char large[CONTENT_BYTES_MIN + 1];
	memset(large, 'y', CONTENT_BYTES_MIN);
	return large;
}

/* Whichever key of an object goes first, before or after the conversion. */
static void linked_keys_keep_their_value(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", large_value()), ERR_OK);
	assert_int_equal(fixture_op(f, (struct kv_op)LINK("/a", "/b")), ERR_OK);
	assert_int_equal(fixture_put(f, "/e", large_value()), ERR_OK);
	fixture_raise(f, KV_CLUSTER_FOLDERS);
	assert_int_equal(fixture_op(f, (struct kv_op)LINK("/e", "/f")), ERR_OK);
	assert_int_equal(fixture_op(f, (struct kv_op)LINK("/f", "/g")), ERR_OK);
	assert_int_equal(fixture_delete(f, "/f"), ERR_OK);
	convert_all(f);
	assert_int_equal(fixture_op(f, (struct kv_op)LINK("/b", "/c")), ERR_OK);
	assert_int_equal(fixture_delete(f, "/b"), ERR_OK);
	sweep_all(f);
	fixture_reopen(f);
	assert_bytes(fixture_get(f, "/a").value, large_value());
	assert_bytes(fixture_get(f, "/c").value, large_value());
	assert_bytes(fixture_get(f, "/e").value, large_value());
	assert_bytes(fixture_get(f, "/g").value, large_value());
	assert_int_equal(fixture_get(f, "/a").content, fixture_get(f, "/c").content);
}

/* Programs go on changing directories between the raise and the conversion. */
static void directories_that_change_meanwhile_become_folders(void **state)
{
	struct fixture *f = *state;
	mount_op(f, (struct kv_op)PUT(.key = B("/changed/"), .attr = B("mode")));
	assert_int_equal(fixture_put(f, "/left/a", ""), ERR_OK);
	mount_ops(
	    f, (struct kv_op[]){DELETE(.range = {.start = B("/left/a")}), PUT(.key = B("/left/"), .keep_attr = true)},
	    2);
	mount_op(f, (struct kv_op)PUT(.key = B("/z/"), .attr = B("mode")));
	mount_op(f, (struct kv_op)PUT(.key = B("/z/below/"), .attr = B("mode")));
	fixture_raise(f, KV_CLUSTER_FOLDERS);
	mount_op(f, (struct kv_op)PUT(.key = B("/changed/"), .attr = B("other"), .keep_value = true));
	mount_op(f, (struct kv_op)PUT(.key = B("/left/"), .attr = B("other"), .keep_value = true));
	mount_op(f, (struct kv_op)MOVE("/z/", "/moved/"));
	convert_all(f);
	assert_false(is_key(f, "/changed/"));
	assert_false(is_key(f, "/left/"));
	assert_false(is_key(f, "/moved/"));
	assert_false(is_key(f, "/moved/below/"));
}

static uint64_t checksum(struct fixture *f)
{
	struct kv_stats stats;
	struct kv_view *view = kv_view_open(f->kv);
	assert_int_equal(kv_stats(view, &stats), ERR_OK);
	kv_view_close(view);
	return stats.checksum;
}

/* The last row is damaged, so both members are done after one command. */
static void a_member_that_cannot_read_a_row_differs_from_the_others(void **state)
{
	struct fixture *f = *state, other;
	fixture_open(&other);
	struct fixture *both[] = {f, &other};
	for (int i = 0; i < 2; i++) {
		assert_int_equal(fixture_put(both[i], "/a", "1"), ERR_OK);
		assert_int_equal(fixture_put(both[i], "/b", "1"), ERR_OK);
		fixture_raise(both[i], KV_CLUSTER_FOLDERS);
	}
	assert_int_equal(checksum(f), checksum(&other));
	fixture_stop(&other);
	fixture_break_row(arena_format(&f->arena, "%s/db-1", other.directory), "/b");
	fixture_start(&other);
	convert_all(f);
	assert_true(convert(&other));
	assert_int_not_equal(checksum(f), checksum(&other));
	fixture_close(&other);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(folders_and_large_values_are_found),
	    FIXTURE_TEST(a_compacted_history_makes_no_difference),
	    FIXTURE_TEST(the_history_tells_who_made_a_key),
	    FIXTURE_TEST(without_history_a_key_in_doubt_stays),
	    FIXTURE_TEST(many_records_take_many_commands),
	    FIXTURE_TEST(linked_keys_keep_their_value),
	    FIXTURE_TEST(a_member_that_cannot_read_a_row_differs_from_the_others),
	    FIXTURE_TEST(directories_that_change_meanwhile_become_folders),
	};
	return UNIT_RUN(tests);
}
