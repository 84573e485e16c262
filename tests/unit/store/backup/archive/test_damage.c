/* SPDX-License-Identifier: Apache-2.0 */
/* Damaged, foreign and newer files are refused with words. */
#include "store/backup/archive/archive.h"

#include <string.h>
#include <zstd.h>

#include "base/random.h"
#include "tests/unit/store/backup/archive/saved.h"

enum { LARGE_BYTES = 900000 };

static void fill(struct saved *saved)
{
	assert_int_equal(fixture_put(&saved->store, "/a", "1"), ERR_OK);
	assert_int_equal(fixture_put(&saved->store, "/d/b", "2"), ERR_OK);
	saved_make(saved, true);
	assert_int_equal(saved_check(saved, buffer_bytes(&saved->file)), ERR_OK);
}

static void a_cut_anywhere_is_found(void **state)
{
	struct saved *saved = *state;
	fill(saved);
	for (size_t size = 0; size < saved->file.size; size++)
		assert_int_equal(saved_check(saved, bytes_of(saved->file.data, size)), ERR_CORRUPT);
	(void)saved_open(saved, bytes_of(saved->file.data, saved->file.size - 1));
	assert_non_null(strstr(saved->problem.text, "is truncated, or its end is damaged; copy it again"));
}

static void a_changed_byte_is_found(void **state)
{
	struct saved *saved = *state;
	fill(saved);
	for (size_t at = 0; at < saved->file.size; at++) {
		for (int bit = 0; bit < 8; bit += 7) {
			saved->file.data[at] ^= (uint8_t)(1 << bit);
			assert_int_equal(saved_check(saved, buffer_bytes(&saved->file)), ERR_CORRUPT);
			saved->file.data[at] ^= (uint8_t)(1 << bit);
		}
	}
}

static void more_at_the_end_is_found(void **state)
{
	struct saved *saved = *state;
	fill(saved);
	buffer_put_u8(&saved->file, '\n');
	assert_int_equal(saved_check(saved, buffer_bytes(&saved->file)), ERR_CORRUPT);
}

/* Both files have the same rows, at the same places. */
static void blocks_of_two_files_do_not_mix(void **state)
{
	struct saved *saved = *state;
	AUTO_BUFFER struct buffer other;
	fill(saved);
	buffer_init(&other, saved->file.size);
	buffer_put(&other, buffer_bytes(&saved->file));
	saved_make(saved, true);
	assert_int_equal(saved->file.size, other.size);
	memcpy(saved->file.data + FACTS_HEAD_BYTES, other.data + FACTS_HEAD_BYTES, 60);
	assert_int_equal(saved_check(saved, buffer_bytes(&saved->file)), ERR_CORRUPT);
}

static void a_newer_format_is_refused(void **state)
{
	struct saved *saved = *state;
	AUTO_BUFFER struct buffer file;
	fill(saved);
	buffer_init(&file, saved->file.size);
	backup_head_write(FACTS_LINE, FACTS_VERSION + 1, &file);
	buffer_put(&file, bytes_from(buffer_bytes(&saved->file), file.size));
	assert_int_equal(saved_check(saved, buffer_bytes(&file)), ERR_FORMAT_NEWER);
	assert_string_equal(
	    saved->problem.text,
	    "the backup was written by a newer version of etcfs in format 2, but this version only reads format 1; "
	    "use the newer version");
}

/* ---- files with good checksums ---- */

/* Random bytes, so that its blocks have their full size. */
static void fill_large(struct saved *saved)
{
	struct random random;
	uint8_t *large = arena_take(&saved->store.arena, LARGE_BYTES);
	random_init(&random, 1);
	for (size_t i = 0; i < LARGE_BYTES; i++)
		large[i] = (uint8_t)random_next(&random);
	assert_int_equal(FIXTURE_OPS(&saved->store, PUT(.key = B("/large"), .value = bytes_of(large, LARGE_BYTES))),
	                 ERR_OK);
	saved_make(saved, false);
	assert_int_equal(saved_check(saved, buffer_bytes(&saved->file)), ERR_OK);
}

static void blocks_of_one_file_do_not_change_places(void **state)
{
	struct saved *saved = *state;
	struct block_reader *reader = NULL;
	struct block block = {.end = FACTS_HEAD_BYTES};
	uint64_t places[3] = {0};
	fill_large(saved);
	reader = block_reader_new(saved->source, saved->archive->file);
	for (size_t found = 0; found < 3; found += block.kind == BLOCK_MORE) {
		places[found] = block.end;
		assert_int_equal(block_read(reader, block.end, &block), ERR_OK);
	}
	block_reader_free(reader);
	size_t size = (size_t)(places[1] - places[0]);
	assert_int_equal(places[2] - places[1], size);
	uint8_t *data = saved->file.data, *first = arena_take(&saved->store.arena, size);
	memcpy(first, data + places[0], size);
	memmove(data + places[0], data + places[1], size);
	memcpy(data + places[1], first, size);
	assert_int_equal(saved_check(saved, buffer_bytes(&saved->file)), ERR_CORRUPT);
}

/* The file has so many bytes, but a block cannot. */
static void a_block_that_claims_too_much_is_refused(void **state)
{
	struct saved *saved = *state;
	fill_large(saved);
	saved->file.data[FACTS_HEAD_BYTES + 4 + 2] = 0x08;
	assert_int_equal(saved_check(saved, buffer_bytes(&saved->file)), ERR_CORRUPT);
}

static void an_index_that_names_itself_is_refused(void **state)
{
	struct saved *saved = *state;
	AUTO_BUFFER struct buffer index, facts;
	struct dump_row row = {DUMP_STATE, B("a"), bytes_of(NULL, sizeof(uint64_t))};
	ZSTD_CCtx *zstd = ZSTD_createCCtx();
	fill(saved);
	struct block_place place = {saved->archive->file, saved->archive->facts.index};
	buffer_init(&index, BLOCK_BYTES_MAX);
	buffer_init(&facts, FACTS_BYTES_MAX);
	block_put_row_head(&row, &index);
	buffer_put_u64(&index, place.offset);
	facts_write(&saved->archive->facts, &facts);
	saved->file.size = (size_t)place.offset;
	block_write(zstd, place, BLOCK_INDEX, buffer_bytes(&index), &saved->file);
	uint64_t end = place.offset = saved->file.size;
	block_write(zstd, place, BLOCK_END, buffer_bytes(&facts), &saved->file);
	place.offset = saved->file.size;
	tail_write(place, end, &saved->file);
	ZSTD_freeCCtx(zstd);
	assert_int_equal(saved_open(saved, buffer_bytes(&saved->file)), ERR_OK);
	assert_int_equal(archive_seek(saved->archive, B("/a")), ERR_CORRUPT);
}

static void wrong_numbers_are_found(void **state)
{
	struct saved *saved = *state;
	fill(saved);
	struct facts *facts = &saved->archive->facts;
	struct backup_about *about = &facts->about;
	int64_t *numbers[] = {&about->keys,  &about->value_bytes, &about->leases,
	                      &about->users, &about->roles,       (int64_t *)&facts->rows[DUMP_PAST]};
	for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
		++*numbers[i];
		assert_int_equal(archive_check(saved->archive, NULL, &saved->problem), ERR_CORRUPT);
		assert_non_null(strstr(saved->problem.text, "the backup does not contain the number of keys"));
		--*numbers[i];
	}
	assert_int_equal(archive_check(saved->archive, NULL, &saved->problem), ERR_OK);
}

static bool cancels(void *argument, const struct backup_progress *progress)
{
	int *calls = argument;
	assert_true(progress->done <= progress->total);
	return ++*calls == 1;
}

static void a_check_can_be_canceled(void **state)
{
	struct saved *saved = *state;
	int calls = 0;
	fill(saved);
	struct backup_listener listener = {cancels, &calls};
	assert_int_equal(archive_check(saved->archive, &listener, &saved->problem), ERR_CANCELED);
	assert_int_equal(calls, 1);
	assert_int_equal(archive_check(saved->archive, &listener, &saved->problem), ERR_OK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    SAVED_TEST(a_cut_anywhere_is_found),
	    SAVED_TEST(a_changed_byte_is_found),
	    SAVED_TEST(more_at_the_end_is_found),
	    SAVED_TEST(blocks_of_two_files_do_not_mix),
	    SAVED_TEST(a_newer_format_is_refused),
	    SAVED_TEST(a_check_can_be_canceled),
	    SAVED_TEST(blocks_of_one_file_do_not_change_places),
	    SAVED_TEST(a_block_that_claims_too_much_is_refused),
	    SAVED_TEST(an_index_that_names_itself_is_refused),
	    SAVED_TEST(wrong_numbers_are_found),
	};
	return UNIT_RUN(tests);
}
