/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/reads/footprint.h"

#include "base/buffer.h"
#include "base/limits.h"
#include "tests/support/outline.h"
#include "tests/unit/store/chance.h"

static struct footprints *footprints;
static uint64_t last_index; /* of the log, which is ahead of the store */

static int setup(void **state)
{
	footprints = footprints_new();
	last_index = 0;
	return fixture_setup(state);
}

static int teardown(void **state)
{
	footprints_free(footprints);
	return fixture_teardown(state);
}

/* Appends the command without applying it. Returns those of the directories that it may change, as bits. */
static uint64_t reached_by(struct fixture *fixture, const struct kv_command *command, const char *const *directories)
{
	AUTO_ARENA struct arena arena = {0};
	AUTO_BUFFER struct buffer buffer;
	uint64_t reached = 0;
	buffer_init(&buffer, LIMIT_ENTRY_BYTES);
	assert_int_equal(kv_command_encode(command, &buffer), ERR_OK);
	last_index = (last_index > fixture->index ? last_index : fixture->index) + 1;
	struct kv_view *view = kv_view_open(fixture->kv);
	struct footprint footprint = footprints_add(footprints, view, buffer_bytes(&buffer), last_index, &arena);
	for (size_t at = 0; directories[at] != NULL; at++)
		for (size_t i = 0; i < footprint.count; i++)
			if (footprints_reach(footprints, view, footprint.ranges[i], bytes_of_string(directories[at])))
				reached |= UINT64_C(1) << at;
	kv_view_close(view);
	return reached;
}

enum { ROOT = 1, NGINX = 2, REGISTRY = 4, PODS = 8, ALL = 15 };
static const char *const some[] = {"/", "/nginx/", "/registry/", "/registry/pods/", NULL};

static uint64_t reached_by_op(struct fixture *fixture, struct kv_op op)
{
	return reached_by(
	    fixture, &(struct kv_command){.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}}, some);
}

static uint64_t reached_by_end(struct fixture *fixture, int64_t lease)
{
	return reached_by(fixture, &(struct kv_command){.kind = KV_COMMAND_LEASE_EXPIRE, .lease_expire = {lease, 1}},
	                  some);
}

#define REACHED(fixture, ...) reached_by_op(fixture, (struct kv_op)__VA_ARGS__)

static void fill(struct fixture *fixture)
{
	static const char *const keys[] = {"/nginx/conf", "/registry/nodes/a", "/registry/pods/a", "/registry/pods/b"};
	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		assert_int_equal(fixture_put(fixture, keys[i], "v"), ERR_OK);
}

static void a_put_reaches_the_directories_up_to_one_that_exists(void **state)
{
	fill(*state);
	assert_int_equal(REACHED(*state, PUT(.key = B("/registry/pods/c"))), PODS);
	assert_int_equal(REACHED(*state, PUT(.key = B("/registry/pods/new/c"))), PODS);
	assert_int_equal(REACHED(*state, PUT(.key = B("/registry/nodes/new/c"))), 0);
	assert_int_equal(REACHED(*state, PUT(.key = B("/registry/new/c"))), REGISTRY);
	assert_int_equal(REACHED(*state, PUT(.key = B("/new/c"))), ROOT);
}

static void a_delete_reaches_the_parent_when_waiting_ones_may_leave_no_key(void **state)
{
	fill(*state);
	assert_int_equal(REACHED(*state, DELETE(.range = {B("/registry/pods/b")})), PODS);
	assert_int_equal(REACHED(*state, DELETE(.range = {B("/registry/pods/a")})), PODS | REGISTRY);
	assert_int_equal(REACHED(*state, DELETE(.range = {B("/registry/nodes/a")})), REGISTRY | ROOT);
	assert_int_equal(REACHED(*state, PUT(.key = B("/registry/pods/c"))), PODS | REGISTRY | ROOT);
}

static void a_command_that_is_taken_back_removes_nothing(void **state)
{
	fill(*state);
	assert_int_equal(REACHED(*state, DELETE(.range = {B("/"), B("0")})), ALL);
	footprints_take_back(footprints);
	assert_int_equal(REACHED(*state, PUT(.key = B("/registry/pods/c"))), PODS);
}

static void a_deleted_range_concerns_only_its_keys(void **state)
{
	fill(*state);
	assert_int_equal(REACHED(*state, DELETE(.range = {B("/registry/pods/b"), B("/registry/pods/c")})), PODS);
	assert_int_equal(REACHED(*state, DELETE(.range = {B("/registry/pods/"), B("/registry/pods0")})),
	                 PODS | REGISTRY);
	assert_int_equal(REACHED(*state, DELETE(.range = {B("/registry/p"), B("/registry/q")})), PODS | REGISTRY);
	assert_int_equal(REACHED(*state, DELETE(.range = {B("/registry/z"), B("\0")})), REGISTRY | ROOT);
	assert_int_equal(REACHED(*state, DELETE(.range = {B("/a"), B("\0")})), ALL);
}

static void a_witness_is_found_behind_many_keys_that_are_being_removed(void **state)
{
	struct fixture *fixture = *state;
	fill(fixture);
	for (int i = 0; i < 3 * FOOTPRINT_PAGE_KEYS; i++) {
		fixture->change_count = 0;
		assert_int_equal(fixture_put(fixture, arena_format(&fixture->arena, "/registry/a/%03d", i), "v"),
		                 ERR_OK);
	}
	for (int i = 0; i < 3 * FOOTPRINT_PAGE_KEYS; i++) {
		struct bytes key = bytes_of_string(arena_format(&fixture->arena, "/registry/a/%03d", i));
		assert_int_equal(REACHED(fixture, DELETE(.range = {key})) & ROOT, 0);
	}
}

static void the_end_of_a_lease_concerns_only_its_keys(void **state)
{
	fill(*state);
	assert_int_equal(fixture_grant(*state, 7, 5), ERR_OK);
	assert_int_equal(FIXTURE_OPS(*state, PUT(.key = B("/registry/pods/a"), .lease = 7)), ERR_OK);
	assert_int_equal(reached_by_end(*state, 8), 0);
	assert_int_equal(reached_by_end(*state, 7), PODS);
}

static void the_end_of_a_lease_reaches_keys_that_get_it_from_waiting_entries(void **state)
{
	fill(*state);
	assert_int_equal(FIXTURE_OPS(*state, LINK("/registry/pods/a", "/nginx/link")), ERR_OK);
	assert_int_equal(REACHED(*state, PUT(.key = B("/registry/pods/b"), .lease = 7)), PODS);
	assert_int_equal(reached_by_end(*state, 7), PODS);
	assert_int_equal(REACHED(*state, PUT(.key = B("/registry/pods/a"), .lease = 8)) & NGINX, 0);
	assert_int_equal(reached_by_end(*state, 8) & NGINX, NGINX);
}

static void the_end_of_a_lease_reaches_keys_that_waiting_entries_move(void **state)
{
	fill(*state);
	assert_int_equal(fixture_grant(*state, 7, 5), ERR_OK);
	assert_int_equal(FIXTURE_OPS(*state, PUT(.key = B("/registry/pods/a"), .lease = 7)), ERR_OK);
	assert_int_equal(REACHED(*state, MOVE("/registry/pods/a", "/nginx/moved")), PODS | NGINX);
	assert_int_equal(reached_by_end(*state, 7), PODS | NGINX);
}

static void the_end_of_a_lease_reaches_all_if_a_moved_file_has_got_it(void **state)
{
	fill(*state);
	assert_int_equal(FIXTURE_OPS(*state, LINK("/registry/pods/a", "/nginx/link")), ERR_OK);
	assert_int_equal(REACHED(*state, MOVE("/registry/pods/a", "/registry/pods/c")), PODS);
	assert_int_equal(REACHED(*state, PUT(.key = B("/registry/pods/c"), .lease = 7)), PODS);
	assert_int_equal(reached_by_end(*state, 7), ALL);
}

/* The first key is `first`. The others have a number between `before` and `after`. */
static uint64_t reached_by_end_of_many(struct fixture *fixture, const char *first, const char *before,
                                       const char *after)
{
	enum { COUNT = FOOTPRINT_LEASE_KEYS_MAX + 2 };
	struct kv_op *ops = arena_zero(&fixture->arena, COUNT, sizeof *ops);
	fill(fixture);
	assert_int_equal(fixture_put(fixture, "/app/stays", "v"), ERR_OK);
	assert_int_equal(fixture_grant(fixture, 7, 5), ERR_OK);
	for (int i = 0; i < COUNT; i++) {
		const char *key = i == 0 ? first : arena_format(&fixture->arena, "%s%d%s", before, i, after);
		ops[i] = (struct kv_op)PUT(.key = bytes_of_string(key), .lease = 7);
	}
	assert_int_equal(fixture_ops(fixture, ops, COUNT), ERR_OK);
	return reached_by_end(fixture, 7);
}

static void a_lease_with_many_keys_spares_the_directories_between_them(void **state)
{
	assert_int_equal(reached_by_end_of_many(*state, "/registry/pods/a", "/app/", ""), PODS);
}

static void a_lease_in_many_directories_reaches_its_last_key(void **state)
{
	assert_int_equal(reached_by_end_of_many(*state, "/registry/pods/a", "/app/", "/key"), ALL);
}

static void after_an_unknown_command_no_directory_is_sure_until_it_is_applied(void **state)
{
	struct fixture *fixture = *state;
	AUTO_ARENA struct arena arena = {0};
	fill(fixture);
	struct kv_view *view = kv_view_open(fixture->kv);
	last_index = fixture->index + 1;
	footprints_add(footprints, view, B("\xff"), last_index, &arena);
	kv_view_close(view);
	assert_int_equal(REACHED(fixture, PUT(.key = B("/registry/pods/c"))), PODS | REGISTRY | ROOT);
	fill(fixture);
	assert_int_equal(REACHED(fixture, PUT(.key = B("/registry/pods/c"))), PODS);
}

/* ---- against the store ---- */

enum { RANDOM_COMMANDS = 6000, RANDOM_AHEAD_MAX = 8, RANDOM_DIRECTORIES = 21 };

static void random_directories(const char **directories, struct arena *arena)
{
	static const char *const names[] = {"a", "b", "b.", "c"};
	directories[0] = "/";
	for (size_t i = 1; i < RANDOM_DIRECTORIES; i++)
		directories[i] = arena_format(arena, "%s%s/", directories[(i - 1) / 4], names[(i - 1) % 4]);
}

/* Returns the directories that have changed, as bits. */
static uint64_t random_apply(struct fixture *fixture, struct kv_command *command, const char *const *directories)
{
	uint64_t changed = 0;
	struct kv_view *before = kv_view_open(fixture->kv);
	fixture->change_count = fixture->lease_event_count = 0;
	kv_result_free(fixture_apply(fixture, command));
	struct kv_view *after = kv_view_open(fixture->kv);
	for (size_t i = 0; i < RANDOM_DIRECTORIES; i++) {
		struct bytes directory = bytes_of_string(directories[i]);
		changed |= (uint64_t)(outline_of(before, directory) != outline_of(after, directory)) << i;
	}
	kv_view_close(before);
	kv_view_close(after);
	return changed;
}

static void no_random_command_changes_a_directory_that_it_does_not_reach(void **state)
{
	struct fixture *fixture = *state;
	const char *directories[RANDOM_DIRECTORIES + 1] = {0};
	struct kv_command *commands = arena_zero(&fixture->arena, RANDOM_COMMANDS, sizeof *commands);
	uint64_t *reached = arena_zero(&fixture->arena, RANDOM_COMMANDS, sizeof *reached);
	size_t appended = 0, changes = 0;
	random_init(&chance, 1);
	random_directories(directories, &fixture->arena);
	for (size_t applied = 0; applied < RANDOM_COMMANDS; applied++) {
		size_t ahead = 1 + random_below(&chance, RANDOM_AHEAD_MAX);
		for (; appended < applied + ahead && appended < RANDOM_COMMANDS; appended++) {
			do
				commands[appended] = chance_command(appended, &fixture->arena);
			while (commands[appended].kind == KV_COMMAND_USERS);
			reached[appended] = reached_by(fixture, &commands[appended], directories);
		}
		uint64_t changed = random_apply(fixture, &commands[applied], directories);
		assert_int_equal(changed & ~reached[applied], 0);
		changes += changed != 0;
	}
	assert_true(changes > RANDOM_COMMANDS / 10);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(a_put_reaches_the_directories_up_to_one_that_exists),
	    TEST(a_delete_reaches_the_parent_when_waiting_ones_may_leave_no_key),
	    TEST(a_command_that_is_taken_back_removes_nothing),
	    TEST(a_deleted_range_concerns_only_its_keys),
	    TEST(a_witness_is_found_behind_many_keys_that_are_being_removed),
	    TEST(the_end_of_a_lease_concerns_only_its_keys),
	    TEST(the_end_of_a_lease_reaches_keys_that_get_it_from_waiting_entries),
	    TEST(the_end_of_a_lease_reaches_keys_that_waiting_entries_move),
	    TEST(the_end_of_a_lease_reaches_all_if_a_moved_file_has_got_it),
	    TEST(a_lease_with_many_keys_spares_the_directories_between_them),
	    TEST(a_lease_in_many_directories_reaches_its_last_key),
	    TEST(after_an_unknown_command_no_directory_is_sure_until_it_is_applied),
	    TEST(no_random_command_changes_a_directory_that_it_does_not_reach),
	};
	return FIXTURE_RUN(tests);
}
