/* SPDX-License-Identifier: Apache-2.0 */
/* A flush or a checkpoint is complete, whatever is written while it begins. These tests use the engine in memory, which
 * leaves out column families like RocksDB. */
#include "store/db/database.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/file.h"
#include "tests/sim/stack_engine.h"
#include "tests/unit/unit.h"

#define B(literal) BYTES_LITERAL(literal)

enum { MUCH_BYTES = 3 << 20 /* more than the smallest store keeps in memory */ };

static struct {
	char directory[64], path[80], copy[80];
	struct database_memory memory;
	struct database *database;
	struct arena arena;
	uint64_t room_bytes;
	pthread_t writer;
} world;

uint64_t __wrap_file_room(const char *directory);
uint64_t __wrap_file_room(const char *directory)
{
	(void)directory;
	return world.room_bytes;
}

static void write_rows(enum family family, struct bytes value, const char *state)
{
	rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
	rocksdb_writebatch_put_cf(batch, world.database->families[family], "row", 3, (const char *)value.data,
	                          value.size);
	rocksdb_writebatch_put_cf(batch, world.database->families[FAMILY_META], "state", 5, state, 1);
	assert_int_equal(database_write(world.database, batch), ERR_OK);
	rocksdb_writebatch_destroy(batch);
}

static bool has_row(struct database *database, enum family family, const char *key, struct bytes *ret_value)
{
	rocksdb_readoptions_t *reads = rocksdb_readoptions_create();
	enum err err = database_get(database, reads, family, bytes_of_string(key), &world.arena, ret_value);
	rocksdb_readoptions_destroy(reads);
	return err == ERR_OK;
}

/* The process ends without a flush. */
static void lose_memory(void)
{
	engine_meet = NULL;
	for (int family = 0; family < FAMILY_COUNT; family++)
		rocksdb_column_family_handle_destroy(world.database->families[family]);
	rocksdb_writeoptions_destroy(world.database->writes);
	engine_crash(world.directory);
	free(world.database->path);
	free(world.database);
	assert_int_equal(database_open(world.path, DATABASE_EXISTING, &world.memory, &world.database), ERR_OK);
}

/* The state is "2" only after the row of that family was written. So the row must exist. */
static void assert_whole(struct database *database, enum family family)
{
	struct bytes state, row;
	assert_true(has_row(database, FAMILY_META, "state", &state));
	assert_true(bytes_equal(state, B("1")) || has_row(database, family, "row", &row));
}

static void save_once_chosen(enum engine_moment moment)
{
	if (moment == ENGINE_CHOSEN)
		write_rows(FAMILY_PAST, B("old"), "2");
}

static void a_save_while_a_flush_begins_is_kept_whole_or_not_at_all(void **state)
{
	(void)state;
	write_rows(FAMILY_HEAD, B("new"), "1");
	engine_meet = save_once_chosen;
	database_flush(world.database);
	lose_memory();
	assert_whole(world.database, FAMILY_PAST);
}

static void a_save_while_a_checkpoint_begins_is_copied_whole_or_not_at_all(void **state)
{
	(void)state;
	write_rows(FAMILY_HEAD, B("new"), "1");
	engine_meet = save_once_chosen;
	assert_int_equal(database_checkpoint(world.database, world.copy), ERR_OK);
	struct database *copy;
	assert_int_equal(database_open(world.copy, DATABASE_READ_ONLY, &world.memory, &copy), ERR_OK);
	assert_whole(copy, FAMILY_PAST);
	database_unref(copy);
	lose_memory();
	assert_whole(world.database, FAMILY_PAST);
}

static void save_much(enum engine_moment moment)
{
	if (moment == ENGINE_BEFORE_CHOICE) {
		write_rows(FAMILY_HEAD, bytes_of(arena_zero(&world.arena, 1, MUCH_BYTES), MUCH_BYTES), "1");
		write_rows(FAMILY_HEAD, B("new"), "1");
	}
	save_once_chosen(moment);
}

static void nothing_flushes_of_itself_in_between(void **state)
{
	(void)state;
	engine_meet = save_much;
	database_flush(world.database);
	lose_memory();
	assert_whole(world.database, FAMILY_PAST);
}

static void what_is_in_memory_is_bounded(void **state)
{
	(void)state;
	assert_false(database_is_full(world.database));
	write_rows(FAMILY_HEAD, bytes_of(arena_zero(&world.arena, 1, MUCH_BYTES), MUCH_BYTES), "1");
	assert_true(database_is_full(world.database));
	write_rows(FAMILY_HEAD, bytes_of(arena_zero(&world.arena, 1, MUCH_BYTES), MUCH_BYTES), "2");
	assert_false(database_is_full(world.database)); /* the writer has waited for a flush */
	struct bytes row;
	lose_memory();
	assert_true(has_row(world.database, FAMILY_META, "state", &row));
	assert_true(bytes_equal(row, B("2")));
}

static void *write_much(void *argument)
{
	write_rows(FAMILY_HEAD, bytes_of(arena_zero(&world.arena, 1, MUCH_BYTES), MUCH_BYTES), "2");
	return argument;
}

static void let_a_writer_try(enum engine_moment moment)
{
	if (moment != ENGINE_BEFORE_CHOICE)
		return;
	assert_int_equal(pthread_create(&world.writer, NULL, write_much, NULL), 0);
	struct timespec until;
	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec++;
	assert_int_equal(pthread_timedjoin_np(world.writer, NULL, &until), ETIMEDOUT);
}

static void a_flush_takes_no_more_than_the_disk_has_room_for(void **state)
{
	(void)state;
	write_rows(FAMILY_HEAD, B("new"), "1");
	world.room_bytes = MUCH_BYTES - 1;
	engine_meet = let_a_writer_try;
	assert_true(database_flush(world.database));
	assert_int_equal(pthread_join(world.writer, NULL), 0);
	assert_false(database_flush(world.database));
	assert_false(database_rewrite(world.database, FAMILY_HEAD, BYTES_NONE, B("row")));
	assert_int_equal(database_checkpoint(world.database, world.copy), ERR_NO_SPACE);
	lose_memory();
	struct bytes row;
	assert_true(has_row(world.database, FAMILY_META, "state", &row));
	assert_true(bytes_equal(row, B("1")));
}

static int setup(void **state)
{
	(void)state;
	snprintf(world.directory, sizeof world.directory, "/tmp/etcfs-database-XXXXXX");
	assert_non_null(mkdtemp(world.directory));
	snprintf(world.path, sizeof world.path, "%s/db-1", world.directory);
	snprintf(world.copy, sizeof world.copy, "%s/copy", world.directory);
	arena_init(&world.arena);
	world.room_bytes = UINT64_MAX;
	database_memory_init(&world.memory, 0);
	assert_int_equal(database_open(world.path, DATABASE_CREATE, &world.memory, &world.database), ERR_OK);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	engine_meet = NULL;
	database_unref(world.database);
	database_memory_fini(&world.memory);
	arena_fini(&world.arena);
	return file_remove_tree(world.directory) == ERR_OK ? 0 : -1;
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
	    TEST(a_save_while_a_flush_begins_is_kept_whole_or_not_at_all),
	    TEST(a_save_while_a_checkpoint_begins_is_copied_whole_or_not_at_all),
	    TEST(nothing_flushes_of_itself_in_between),
	    TEST(what_is_in_memory_is_bounded),
	    TEST(a_flush_takes_no_more_than_the_disk_has_room_for),
	};
	return UNIT_RUN(tests);
}
