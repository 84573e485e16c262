/* SPDX-License-Identifier: Apache-2.0 */
/* The checksum with which members compare what their readers can see. */
#include <stdio.h>

#include "base/random.h"
#include "store/txn/core.h"
#include "tests/unit/store/fixture.h"

static uint32_t digest_by(struct fixture *f, int64_t revision, size_t bytes)
{
	struct kv_digest *digest;
	bool done = false;
	assert_int_equal(kv_digest_new(kv_view_open(f->kv), revision, &digest), ERR_OK);
	while (!done)
		assert_int_equal(kv_digest_step(digest, bytes, &done), ERR_OK);
	uint32_t value = kv_digest_value(digest);
	kv_digest_free(digest);
	return value;
}

static uint32_t digest(struct fixture *f, int64_t revision)
{
	return digest_by(f, revision, SIZE_MAX);
}

static enum err refusal(struct fixture *f, int64_t revision)
{
	struct kv_digest *digest;
	struct kv_view *view = kv_view_open(f->kv);
	enum err err = kv_digest_new(view, revision, &digest);
	if (err == ERR_OK)
		kv_digest_free(digest);
	else
		kv_view_close(view);
	return err;
}

/* Keys that live, were replaced, were deleted, and were created again: revisions 2 to 10. */
static void write_history(struct fixture *f)
{
	assert_int_equal(fixture_put(f, "/a", "1"), ERR_OK);
	assert_int_equal(fixture_put(f, "/b", "1"), ERR_OK);
	assert_int_equal(fixture_put(f, "/a", "2"), ERR_OK);
	assert_int_equal(fixture_delete(f, "/b"), ERR_OK); /* 5 */
	assert_int_equal(fixture_put(f, "/c", "1"), ERR_OK);
	assert_int_equal(fixture_put(f, "/a", "3"), ERR_OK);
	assert_int_equal(fixture_delete(f, "/c"), ERR_OK); /* 8 */
	assert_int_equal(fixture_put(f, "/b", "2"), ERR_OK);
	assert_int_equal(fixture_put(f, "/d", "1"), ERR_OK); /* 10 */
	assert_int_equal(fixture_revision(f), 10);
}

static void what_came_later_does_not_matter(void **state)
{
	struct fixture *f = *state;
	uint32_t then[11];
	write_history(f);
	for (int revision = 2; revision <= 10; revision++)
		then[revision] = digest(f, revision);
	assert_int_equal(fixture_put(f, "/a", "4"), ERR_OK);
	assert_int_equal(fixture_delete(f, "/b"), ERR_OK);
	assert_int_equal(fixture_put(f, "/aa", "1"), ERR_OK);
	for (int revision = 2; revision <= 10; revision++)
		assert_int_equal(digest(f, revision), then[revision]);
}

static void each_revision_has_its_own(void **state)
{
	struct fixture *f = *state;
	write_history(f);
	for (int one = 2; one <= 10; one++)
		for (int other = 2; other < one; other++)
			assert_int_not_equal(digest(f, one), digest(f, other));
}

static void what_is_cleaned_up_does_not_matter(void **state)
{
	struct fixture *f = *state;
	write_history(f);
	for (int compacted = 2; compacted <= 10; compacted++) {
		assert_int_equal(fixture_compact(f, compacted), ERR_OK);
		uint32_t before = digest(f, compacted), newest = digest(f, 10);
		struct kv_view *view = kv_view_open(f->kv);
		size_t events;
		while (sweep_step(view, &events) == SWEEP_MORE)
			;
		kv_view_close(view);
		assert_int_equal(fixture_put(f, "/z", "1"), ERR_OK); /* publishes a view without the deleted rows */
		assert_int_equal(digest(f, compacted), before);
		assert_int_equal(digest(f, 10), newest);
	}
}

static void compaction_itself_is_seen(void **state)
{
	struct fixture *f = *state;
	write_history(f);
	uint32_t before = digest(f, 10);
	assert_int_equal(fixture_compact(f, 9), ERR_OK);
	assert_int_not_equal(digest(f, 10), before);
}

static void the_size_of_steps_does_not_matter(void **state)
{
	struct fixture *f = *state;
	write_history(f);
	assert_int_equal(digest_by(f, 7, 1), digest(f, 7));
	assert_int_equal(digest_by(f, 7, 100), digest(f, 7));
}

static void a_revision_that_nobody_may_read_is_refused(void **state)
{
	struct fixture *f = *state;
	write_history(f);
	assert_int_equal(fixture_compact(f, 5), ERR_OK);
	assert_int_equal(refusal(f, 4), ERR_COMPACTED);
	assert_int_equal(refusal(f, 5), ERR_OK);
	assert_int_equal(refusal(f, 10), ERR_OK);
	assert_int_equal(refusal(f, 11), ERR_FUTURE);
}

static void a_value_and_an_attr_are_told_apart(void **state)
{
	struct fixture *f = *state, other;
	assert_int_equal(FIXTURE_OPS(f, PUT(.key = B("/k"), .value = B("ab"), .attr = B("c"))), ERR_OK);
	fixture_open(&other);
	assert_int_equal(FIXTURE_OPS(&other, PUT(.key = B("/k"), .value = B("a"), .attr = B("bc"))), ERR_OK);
	assert_int_not_equal(digest(f, 2), digest(&other, 2));
	fixture_close(&other);
}

static void the_whole_sum_is_the_same_in_any_steps_and_however_clean(void **state)
{
	struct fixture *f = *state;
	size_t events;
	write_history(f);
	assert_int_equal(fixture_compact(f, 6), ERR_OK);
	uint64_t before = fixture_sum(f, SIZE_MAX);
	assert_int_equal(fixture_sum(f, 1), before);
	struct kv_view *view = kv_view_open(f->kv);
	while (sweep_step(view, &events) == SWEEP_MORE)
		;
	kv_view_close(view);
	assert_int_equal(fixture_sum(f, 1), before);
	fixture_reopen(f);
	assert_int_equal(fixture_sum(f, SIZE_MAX), before);
}

/* Tries each family that a flush could leave out. */
static void the_whole_sum_tells_of_any_row_that_is_missing(void **state)
{
	struct fixture *f = *state;
	write_history(f);
	for (enum family family = FAMILY_HEAD; family < FAMILY_COUNT; family++) {
		struct kv_view *view = kv_view_open(f->kv);
		struct walk walk;
		uint64_t before = fixture_sum(f, SIZE_MAX);
		rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
		walk_open(&walk, view->database, NULL, family, BYTES_NONE);
		walk_seek(&walk, BYTES_NONE);
		assert_true(walk_at_row(&walk));
		struct bytes key = walk_key(&walk);
		rocksdb_writebatch_delete_cf(batch, view->database->families[family], (const char *)key.data, key.size);
		assert_int_equal(database_write(view->database, batch), ERR_OK);
		walk_close(&walk);
		rocksdb_writebatch_destroy(batch);
		kv_view_close(view);
		fixture_reopen(f); /* publishes a view without the row */
		assert_int_not_equal(fixture_sum(f, SIZE_MAX), before);
	}
}

/* A round of the scrub takes minutes, and the thread that runs its steps also has other duties. */
static void the_whole_sum_does_not_walk_over_later_changes(void **state)
{
	enum { LATER_CHANGES = 2000 };
	struct fixture *f = *state;
	write_history(f);
	uint64_t before = fixture_sum(f, SIZE_MAX), skipped = 0;
	struct kv_sum *sum = kv_sum_new(kv_view_open(f->kv));
	for (unsigned count = 0; count < LATER_CHANGES; count++)
		assert_int_equal(fixture_put(f, "/later", "value"), ERR_OK);
	rocksdb_perfcontext_t *counters = rocksdb_perfcontext_create();
	for (bool done = false; !done;) {
		rocksdb_set_perf_level(rocksdb_enable_count);
		rocksdb_perfcontext_reset(counters);
		assert_int_equal(kv_sum_step(sum, 1, &done), ERR_OK);
		skipped += rocksdb_perfcontext_metric(counters, rocksdb_internal_recent_skipped_count);
	}
	rocksdb_perfcontext_destroy(counters);
	assert_int_equal(kv_sum_value(sum), before);
	/* It still skips the key's rows in `past`, twice. Older cluster versions write such a row for every change. */
	uint64_t past_rows = fixture_version == KV_CLUSTER_NEWEST ? LATER_CHANGES / 8 : LATER_CHANGES;
	assert_in_range(skipped, 0, 2 * past_rows + LATER_CHANGES / 4);
	kv_sum_free(sum);
}

/* Members of different releases compare these values, so they must never change. They were computed by 0.4.0. There are
 * more keys than the digest follows at the same time, and some have many versions, or were deleted in between. */
static void a_long_history_has_the_checksums_of_earlier_releases(void **state)
{
	enum { KEYS = 18000, BUSY_KEYS = 50, CHANGES = 6000 };
	struct fixture *f = *state;
	struct random random;
	char key[32], value[32];
	random_init(&random, 1);
	for (unsigned count = 0; count < KEYS + CHANGES; count++) {
		unsigned number = count % 2 == 0 ? (unsigned)random_below(&random, KEYS)
		                                 : (unsigned)random_below(&random, BUSY_KEYS) * (KEYS / BUSY_KEYS);
		snprintf(key, sizeof key, "/key%05u", count < KEYS ? count : number);
		snprintf(value, sizeof value, "%u", count);
		bool deletes = count >= KEYS && random_below(&random, 10) == 0;
		assert_int_equal(deletes ? fixture_delete(f, key) : fixture_put(f, key, value), ERR_OK);
	}
	bool is_newest = fixture_version == KV_CLUSTER_NEWEST;
	assert_int_equal(fixture_sum(f, 1000), is_newest ? 0x7f1a31bf56668242 : 0xfa69ff64a63e7a84);
	assert_int_equal(fixture_compact(f, KEYS + CHANGES / 4), ERR_OK);
	assert_int_equal(fixture_sum(f, SIZE_MAX), is_newest ? 0x6e86c1ce68d5d028 : 0x1b71b04939982d41);
	assert_int_equal(digest(f, KEYS + CHANGES / 2), is_newest ? 0x0bd1daa6 : 0xcf0c82ab);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(what_came_later_does_not_matter),
	    FIXTURE_TEST(each_revision_has_its_own),
	    FIXTURE_TEST(what_is_cleaned_up_does_not_matter),
	    FIXTURE_TEST(compaction_itself_is_seen),
	    FIXTURE_TEST(the_size_of_steps_does_not_matter),
	    FIXTURE_TEST(a_revision_that_nobody_may_read_is_refused),
	    FIXTURE_TEST(a_long_history_has_the_checksums_of_earlier_releases),
	    FIXTURE_TEST(a_value_and_an_attr_are_told_apart),
	    FIXTURE_TEST(the_whole_sum_is_the_same_in_any_steps_and_however_clean),
	    FIXTURE_TEST(the_whole_sum_tells_of_any_row_that_is_missing),
	    FIXTURE_TEST(the_whole_sum_does_not_walk_over_later_changes),
	};
	return FIXTURE_RUN(tests);
}
