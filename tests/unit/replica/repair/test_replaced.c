/* SPDX-License-Identifier: Apache-2.0 */
/* The records that only a replaced state had are kept as files, as far as there is room. */
#include "replica/repair/replaced.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/memory.h"
#include "tests/unit/store/fixture.h"

enum { ROOM_BYTES = 100, DIRECTORY_MODE = 0700 };

uint64_t __wrap_file_room(const char *directory);
uint64_t __wrap_file_room(const char *directory)
{
	bool is_kept = strstr(directory, "/replaced/") != NULL; /* the store itself needs more */
	return is_kept ? ROOM_BYTES * REPLACED_ROOM_PARTS : UINT64_MAX;
}

/* A state, and a snapshot of an empty one. */
struct world {
	struct fixture fixture;
	char *snapshot;
};

static int setup(void **state)
{
	static struct world world;
	struct fixture *f = &world.fixture;
	fixture_open(f);
	assert_int_equal(fixture_put(f, "/old", ""), ERR_OK);
	assert_int_equal(fixture_delete(f, "/old"), ERR_OK);
	world.snapshot = memory_format("%s/snapshot", f->directory);
	struct store_snapshot snapshot;
	assert_int_equal(store_snapshot_make(f->store, world.snapshot, &f->arena, &snapshot), ERR_OK);
	*state = &world;
	return 0;
}

static int teardown(void **state)
{
	struct world *world = *state;
	fixture_close(&world->fixture);
	free(world->snapshot);
	return 0;
}

static void keep(struct world *world)
{
	replaced_keep(world->fixture.store, world->fixture.directory, world->snapshot);
}

static char *path_of(struct world *world, const char *name)
{
	return memory_format("%s/replaced/%s", world->fixture.directory, name);
}

static bool has(struct world *world, const char *name)
{
	AUTO_FREE char *path = path_of(world, name);
	return access(path, F_OK) == 0;
}

static void assert_content(struct world *world, const char *name, const char *expected)
{
	AUTO_FREE char *path = path_of(world, name);
	struct bytes content = BYTES_NONE;
	assert_int_equal(file_read(path, 4096, &world->fixture.arena, &content), ERR_OK);
	assert_bytes(content, expected);
}

static void smaller_records_are_kept_after_one_that_is_too_large(void **state)
{
	struct world *world = *state;
	struct fixture *f = &world->fixture;
	char large[ROOM_BYTES + 2] = {0};
	memset(large, 'x', ROOM_BYTES + 1);
	assert_int_equal(fixture_put(f, "/a", "1"), ERR_OK);
	assert_int_equal(fixture_put(f, "/b", large), ERR_OK);
	assert_int_equal(fixture_put(f, "/c", "3"), ERR_OK);
	keep(world);
	assert_content(world, "5/keys", "1 /a\n- /b\n2 /c\n");
	assert_content(world, "5/1", "1");
	assert_content(world, "5/2", "3");
}

static void a_record_that_is_too_large_is_named_even_if_it_is_the_only_one(void **state)
{
	struct world *world = *state;
	char large[ROOM_BYTES + 2] = {0};
	memset(large, 'x', ROOM_BYTES + 1);
	assert_int_equal(fixture_put(&world->fixture, "/b", large), ERR_OK);
	keep(world);
	assert_content(world, "3/keys", "- /b\n");
}

static void a_state_without_such_records_leaves_nothing(void **state)
{
	struct world *world = *state;
	keep(world);
	assert_false(has(world, "2"));
}

/* The directory that a user has renamed stays. */
static void the_newest_states_are_kept(void **state)
{
	struct world *world = *state;
	AUTO_FREE char *all = path_of(world, ""), *mine = path_of(world, "1-mine");
	assert_int_equal(file_make_directory(all, DIRECTORY_MODE), ERR_OK);
	assert_int_equal(file_make_directory(mine, DIRECTORY_MODE), ERR_OK);
	for (int i = 0; i < REPLACED_STATES_MAX + 1; i++) { /* indexes 3 to 11 */
		assert_int_equal(fixture_put(&world->fixture, "/a", "1"), ERR_OK);
		keep(world);
	}
	assert_true(has(world, "1-mine"));
	assert_false(has(world, "3"));
	assert_true(has(world, "4/keys"));
	assert_true(has(world, "11/keys"));
}

static void a_second_state_at_an_index_does_not_overwrite_the_first(void **state)
{
	struct world *world = *state;
	assert_int_equal(fixture_put(&world->fixture, "/a", "1"), ERR_OK);
	keep(world);
	keep(world);
	assert_content(world, "3/1", "1");
	assert_content(world, "3.2/1", "1");
}

static void a_state_is_removed_after_a_month(void **state)
{
	struct world *world = *state;
	assert_int_equal(fixture_put(&world->fixture, "/a", "1"), ERR_OK);
	keep(world);
	AUTO_FREE char *path = path_of(world, "3");
	struct timespec long_ago[2] = {{.tv_sec = 1}, {.tv_sec = 1}};
	assert_int_equal(utimensat(AT_FDCWD, path, long_ago, 0), 0);
	keep(world);
	assert_false(has(world, "3"));
	assert_true(has(world, "3.2/keys"));
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(smaller_records_are_kept_after_one_that_is_too_large),
	    TEST(a_record_that_is_too_large_is_named_even_if_it_is_the_only_one),
	    TEST(a_state_without_such_records_leaves_nothing),
	    TEST(the_newest_states_are_kept),
	    TEST(a_second_state_at_an_index_does_not_overwrite_the_first),
	    TEST(a_state_is_removed_after_a_month),
	};
	return UNIT_RUN(tests);
}
