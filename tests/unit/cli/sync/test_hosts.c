/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include "cli/sync/hosts.h"

static void merges(const char *cluster, const char *local, const char *result)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes merged = hosts_merge(bytes_of_string(cluster), bytes_of_string(local), &arena);
	assert_string_equal(arena_dup_string(&arena, merged), result);
	/* Otherwise the machine would send the file back. */
	assert_true(bytes_equal(hosts_shared(merged, &arena), hosts_shared(bytes_of_string(cluster), &arena)));
}

static void only_the_own_address_stays(void **state)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes file = BYTES_LITERAL("127.0.1.10 a\n127.0.1.1\tme\n# 127.0.1.1 b\n 127.0.1.1 too");
	assert_string_equal(arena_dup_string(&arena, hosts_shared(file, &arena)), "127.0.1.10 a\n# 127.0.1.1 b\n");
}

static void the_own_line_keeps_its_place(void **state)
{
	merges("a\nb\nc\n", "x\n127.0.1.1 me\ny\n", "a\n127.0.1.1 me\nb\nc\n");
	merges("a\n127.0.1.1 other\n", "x\ny\nz\n127.0.1.1 me\n", "a\n127.0.1.1 me\n");
	merges("a\n127.0.1.1 other\n", "x\n", "a\n");
	merges("", "x\n127.0.1.1 me\n", "127.0.1.1 me\n");
}

static void lines_without_an_end_are_not_joined(void **state)
{
	merges("a\nb", "x\ny\n127.0.1.1 me", "a\n127.0.1.1 me\nb");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(only_the_own_address_stays),
	    cmocka_unit_test(the_own_line_keeps_its_place),
	    cmocka_unit_test(lines_without_an_end_are_not_joined),
	};
	return UNIT_RUN(tests);
}
