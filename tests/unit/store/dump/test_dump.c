/* SPDX-License-Identifier: Apache-2.0 */
/* The rows of a view for a backup. */
#include "store/dump/dump.h"

#include "store/txn/core.h"
#include "tests/unit/store/fixture.h"

enum { LARGE_BYTES = 5000 };

/* How many rows each part has. */
struct counts {
	size_t parts[DUMP_PARTS];
};

static struct counts count_rows(struct fixture *f, bool with_history)
{
	struct counts counts = {0};
	struct dump_row row;
	struct kv_view *view = kv_view_open(f->kv);
	struct dump *dump = dump_open(view, with_history);
	kv_view_close(view);
	enum dump_part part = DUMP_STATE;
	enum err err = ERR_OK;
	while ((err = dump_next(dump, &row)) == ERR_OK) {
		assert_true(row.part >= part);
		part = row.part;
		counts.parts[part]++;
	}
	assert_int_equal(err, ERR_NOT_FOUND);
	dump_close(dump);
	return counts;
}

static struct bytes large(struct fixture *f, char letter)
{
	uint8_t *value = arena_take(&f->arena, LARGE_BYTES);
	memset(value, letter, LARGE_BYTES);
	return bytes_of(value, LARGE_BYTES);
}

static void put_large(struct fixture *f, const char *key, char letter)
{
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = bytes_of_string(key), .value = large(f, letter))), ERR_OK);
}

static void without_history_only_the_newest_records_are_there(void **state)
{
	struct fixture *f = *state;
	bool has_contents = fixture_version >= KV_CLUSTER_FOLDERS;
	put_large(f, "/d/a", 'a');
	put_large(f, "/d/a", 'b');
	put_large(f, "/d/gone", 'c');
	put_large(f, "/d/last", 'd');
	assert_int_equal(FIXTURE_OPS(f, LINK("/d/last", "/d/linked")), ERR_OK);
	assert_int_equal(fixture_delete(f, "/d/gone"), ERR_OK);
	assert_int_equal(fixture_put(f, "/d/small", "1"), ERR_OK);
	struct counts now = count_rows(f, false), all = count_rows(f, true);
	assert_int_equal(now.parts[DUMP_RECORDS], 4);
	assert_int_equal(now.parts[DUMP_CONTENTS], has_contents ? 2 : 0);
	assert_int_equal(now.parts[DUMP_DIRECTORIES], 2);
	assert_int_equal(now.parts[DUMP_PAST], 0);
	assert_int_equal(now.parts[DUMP_CHANGES], 1);
	assert_int_equal(all.parts[DUMP_RECORDS], 4);
	assert_int_equal(all.parts[DUMP_CONTENTS], has_contents ? 4 : 0);
	assert_true(all.parts[DUMP_PAST] > 0);
	assert_int_equal(all.parts[DUMP_CHANGES], fixture_revision(f) - 1);
}

/* Deletes a row of the change log or a content behind the store's back, or replaces it if `with` is not empty. */
static void damage(struct fixture *f, struct bytes row, struct bytes with)
{
	struct kv_view *view = kv_view_open(f->kv);
	struct batch batch;
	batch_init(&batch);
	batch_reset(&batch, view);
	if (with.size != 0)
		batch_put_bytes(&batch, FAMILY_CHANGES, row, with);
	else
		batch_delete_row(&batch, FAMILY_CHANGES, row);
	assert_int_equal(database_write(view->database, batch.writes), ERR_OK);
	batch_fini(&batch);                                     /* This closes the view. */
	assert_int_equal(fixture_put(f, "/later", ""), ERR_OK); /* Only a new view sees the damage. */
}

static void a_missing_content_fails_the_backup(void **state)
{
	struct fixture *f = *state;
	struct dump_row row;
	enum err err;
	if (fixture_version < KV_CLUSTER_FOLDERS)
		fixture_raise(f, KV_CLUSTER_FOLDERS);
	put_large(f, "/a", 'a');
	damage(f, layout_content(fixture_get(f, "/a").content, &f->arena), BYTES_NONE);
	struct kv_view *view = kv_view_open(f->kv);
	struct dump *dump = dump_open(view, false);
	kv_view_close(view);
	do
		err = dump_next(dump, &row);
	while (err == ERR_OK);
	dump_close(dump);
	assert_int_equal(err, ERR_CORRUPT);
}

static void a_damaged_change_is_not_taken_for_the_end_of_the_history(void **state)
{
	struct fixture *f = *state;
	struct kv_change change;
	assert_int_equal(fixture_put(f, "/a", ""), ERR_OK);
	int64_t revision = fixture_revision(f);
	damage(f, layout_change(revision, &f->arena), B("\xff"));
	struct kv_view *view = kv_view_open(f->kv);
	enum err err = fixture_change_from(view, revision, &f->arena, &change);
	kv_view_close(view);
	assert_int_equal(err, ERR_CORRUPT);
}

static void a_new_store_has_a_state(void **state)
{
	struct counts counts = count_rows(*state, false);
	assert_int_equal(counts.parts[DUMP_STATE], 1);
	assert_int_equal(counts.parts[DUMP_CHANGES], 0);
}

static struct dump_summary summary(struct fixture *f, bool with_history)
{
	struct kv_view *view = kv_view_open(f->kv);
	struct dump *dump = dump_open(view, with_history);
	struct dump_summary summary;
	struct dump_row row;
	assert_int_equal(dump_next(dump, &row), ERR_OK);
	assert_int_equal(dump_read_summary(&row, &summary), ERR_OK);
	dump_close(dump);
	kv_view_close(view);
	return summary;
}

static void the_first_row_summarizes_the_state(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_put(f, "/a", "1"), ERR_OK);
	assert_int_equal(fixture_put(f, "/b", "12"), ERR_OK);
	assert_int_equal(fixture_compact(f, 2), ERR_OK);
	struct dump_summary all = summary(f, true), now = summary(f, false);
	assert_int_equal(all.version, fixture_version != 0 ? fixture_version : KV_CLUSTER_LINKS);
	assert_true(all.revision == 3 && all.compacted == 2 && all.time_ns == f->time_ns);
	assert_true(all.keys == 2 && all.value_bytes == (fixture_version >= KV_CLUSTER_SAFE ? 9 : 7));
	assert_true(now.revision == 3 && now.compacted == 3); /* older revisions are missing */
}

static void rows_are_those_of_the_view(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(fixture_grant(f, 5, 60), ERR_OK);
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/a"), .value = B("1"), .lease = 5)), ERR_OK);
	struct kv_view *view = kv_view_open(f->kv);
	struct dump *dump = dump_open(view, false);
	kv_view_close(view);
	assert_int_equal(fixture_put(f, "/a", "2"), ERR_OK);
	assert_int_equal(fixture_put(f, "/b", "2"), ERR_OK);
	struct dump_row row;
	struct kv_record record = {0};
	size_t leases = 0, records = 0;
	while (dump_next(dump, &row) == ERR_OK) {
		leases += dump_kind(&row) == DUMP_LEASE;
		if (row.part != DUMP_RECORDS)
			continue;
		assert_int_equal(dump_read_record(&row, &record), ERR_OK);
		assert_bytes(record.key, "/a");
		assert_bytes(record.value, "1");
		assert_int_equal(record.lease, 5);
		records++;
	}
	assert_true(leases == 1 && records == 1);
	dump_close(dump);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(without_history_only_the_newest_records_are_there),
	    FIXTURE_TEST(a_missing_content_fails_the_backup),
	    FIXTURE_TEST(a_damaged_change_is_not_taken_for_the_end_of_the_history),
	    FIXTURE_TEST(a_new_store_has_a_state),
	    FIXTURE_TEST(the_first_row_summarizes_the_state),
	    FIXTURE_TEST(rows_are_those_of_the_view),
	};
	return FIXTURE_RUN(tests);
}
