/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include "fs/node/listing.h"

static struct arena arena;

static int setup(void **state)
{
	static struct listing listing;
	arena_init(&arena);
	listing_init(&listing);
	*state = &listing;
	return 0;
}

static int teardown(void **state)
{
	listing_fini(*state);
	arena_fini(&arena);
	return 0;
}

static void assert_child(struct listing *listing, size_t number, const char *expected, bool expected_directory)
{
	struct bytes segment;
	bool is_directory;
	assert_true(listing_child(listing, number, &arena, &segment, &is_directory));
	assert_true(bytes_equal(segment, bytes_of_string(expected)));
	assert_int_equal(is_directory, expected_directory);
}

static void a_child_has_the_same_number_for_all_readers(void **state)
{
	struct listing *listing = *state;
	size_t a = listing_number(listing, BYTES_LITERAL("a"), false);
	size_t b = listing_number(listing, BYTES_LITERAL("b"), true);
	size_t c = listing_number(listing, BYTES_LITERAL("c"), false);
	assert_int_equal(a, LISTING_FIRST);
	/* for another reader, "c" is the first child, because "a" and "b" are gone */
	assert_int_equal(listing_number(listing, BYTES_LITERAL("c"), false), c);
	assert_int_equal(listing_number(listing, BYTES_LITERAL("a"), false), a);
	assert_child(listing, b, "b", true);
	assert_child(listing, c, "c", false);
	assert_int_equal(listing->count, 3);
}

static void a_file_and_a_directory_with_the_same_segment_have_two_numbers(void **state)
{
	struct listing *listing = *state;
	size_t file = listing_number(listing, BYTES_LITERAL("k"), false);
	size_t directory = listing_number(listing, BYTES_LITERAL("k"), true);
	assert_true(file != directory);
	assert_child(listing, file, "k", false);
	assert_child(listing, directory, "k", true);
}

static void an_unknown_number_is_refused(void **state)
{
	struct listing *listing = *state;
	struct bytes segment;
	bool is_directory;
	assert_false(listing_child(listing, LISTING_DOT, &arena, &segment, &is_directory));
	assert_false(listing_child(listing, LISTING_FIRST, &arena, &segment, &is_directory));
}

static void numbers_outlast_a_rewind_until_too_many_children_have_gone(void **state)
{
	struct listing *listing = *state;
	size_t first = listing_number(listing, BYTES_LITERAL("a"), false);
	for (uint32_t child = 0; child <= LISTING_KEPT_MAX; child++) {
		listing_rewind(listing);
		assert_child(listing, first, "a", false);
		listing_number(listing, bytes_of(&child, sizeof child), false);
	}
	listing_rewind(listing);
	assert_int_equal(listing_number(listing, BYTES_LITERAL("b"), false), LISTING_FIRST);
}

/* The lists that the kernel has cached contain these numbers. */
static void numbers_are_kept_without_readers_up_to_a_maximum(void **state)
{
	struct listing *listing = *state;
	assert_false(listing_open(listing));
	size_t a = listing_number(listing, BYTES_LITERAL("a"), false);
	listing_close(listing);
	assert_true(listing_open(listing));
	assert_child(listing, a, "a", false);
	for (size_t i = 0; i < LISTING_KEPT_MAX; i++)
		listing_number(listing, bytes_of(&i, sizeof i), false);
	assert_true(listing_open(listing)); /* the first reader still has it open */
	assert_child(listing, a, "a", false);
	listing_close(listing);
	listing_close(listing);
	assert_false(listing_open(listing));
	assert_int_equal(listing->count, 0);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(a_child_has_the_same_number_for_all_readers),
	    CASE(a_file_and_a_directory_with_the_same_segment_have_two_numbers),
	    CASE(an_unknown_number_is_refused),
	    CASE(numbers_outlast_a_rewind_until_too_many_children_have_gone),
	    CASE(numbers_are_kept_without_readers_up_to_a_maximum),
	};
	return UNIT_RUN(tests);
}
