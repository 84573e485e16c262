/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/stage/page_copies.h"

#include <string.h>

#include "tests/unit/unit.h"

enum { TWO_PAGES = 2 * PAGE_COPY_BYTES };

static struct page_copies page_copies = {0};
static struct working_copy copy;
static uint8_t mine[TWO_PAGES];

static int setup(void **state)
{
	memset(mine, 'a', sizeof mine);
	working_copy_init(&copy, bytes_of(mine, sizeof mine));
	return 0;
}

static int teardown(void **state)
{
	page_copies_fini(&page_copies);
	working_copy_fini(&copy);
	return 0;
}

static void only_bytes_that_differ_are_written(void **state)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	page_copies_set(&page_copies, 0, bytes_of(mine, sizeof mine));
	mine[5] = mine[6] = mine[PAGE_COPY_BYTES + 1] = 'm';
	assert_true(page_copies_diff(&page_copies, 0, bytes_of(mine, sizeof mine), &copy));
	uint8_t theirs[TWO_PAGES];
	memset(theirs, 't', sizeof theirs);
	struct bytes both = working_copy_merge(&copy, bytes_of(theirs, sizeof theirs), &arena);
	theirs[5] = theirs[6] = theirs[PAGE_COPY_BYTES + 1] = 'm';
	assert_memory_equal(both.data, theirs, sizeof theirs);
}

static void bytes_that_are_changed_back_are_written_too(void **state)
{
	page_copies_set(&page_copies, 0, bytes_of(mine, sizeof mine));
	mine[5] = 'm';
	assert_true(page_copies_diff(&page_copies, 0, bytes_of(mine, sizeof mine), &copy));
	assert_false(page_copies_diff(&page_copies, 0, bytes_of(mine, sizeof mine), &copy));
	mine[5] = 'a';
	assert_true(page_copies_diff(&page_copies, 0, bytes_of(mine, sizeof mine), &copy));
	assert_memory_equal(copy.content, mine, sizeof mine);
}

static void an_unknown_page_is_written_completely(void **state)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	page_copies_set(&page_copies, 0, bytes_of(mine, 10));
	memset(mine, 'm', sizeof mine);
	assert_true(page_copies_diff(&page_copies, PAGE_COPY_BYTES, bytes_of(mine, 100), &copy));
	struct bytes merged = working_copy_merge(&copy, BYTES_NONE, &arena);
	assert_int_equal(merged.size, PAGE_COPY_BYTES + 100);
	assert_int_equal(merged.data[0], 0);
	assert_int_equal(merged.data[PAGE_COPY_BYTES], 'm');
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(only_bytes_that_differ_are_written),
	    CASE(bytes_that_are_changed_back_are_written_too),
	    CASE(an_unknown_page_is_written_completely),
	};
	return UNIT_RUN(tests);
}
