/* SPDX-License-Identifier: Apache-2.0 */
#include "base/idmap.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/file.h"
#include "tests/unit/unit.h"

enum { REDIS = 2097657479 };

static char directory[] = "/tmp/etcfs-test-idmap-XXXXXX";
static struct idmap map = IDMAP_INIT;

static void save_users(const char *text)
{
	char path[PATH_MAX];
	snprintf(path, sizeof path, "%s/passwd", directory);
	FILE *file = fopen(path, "we");
	check(file != NULL);
	fputs(text, file);
	assert_int_equal(fclose(file), 0);
}

static void begin_with(const char *users)
{
	save_users(users);
	idmap_configure(&map, "");
	idmap_configure(&map, "1-999");
}

static void assert_pair(uint32_t local, uint32_t stored)
{
	assert_int_equal(idmap_stored(&map, IDMAP_USER, local), stored);
	assert_int_equal(idmap_local(&map, IDMAP_USER, stored), local);
}

static void the_hash_matches_the_disk_format(void **state)
{
	assert_int_equal(idmap_hash(BYTES_LITERAL("redis")), REDIS);
	assert_int_equal(idmap_hash(BYTES_LITERAL("www-data")), 2127727680);
	assert_int_equal(idmap_hash(BYTES_LITERAL("ssl-cert")), 2076773782);
}

static void ranges_are_parsed_strictly(void **state)
{
	static const char *const invalid[] = {
	    "0-9", "9-1", "1-", "-1", "1,", "1 ", "1000000", "4294967297", "1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17"};
	struct idmap_ranges ranges;
	for (size_t at = 0; at < sizeof invalid / sizeof *invalid; at++)
		assert_int_equal(idmap_parse(invalid[at], &ranges), ERR_INVALID);
	assert_int_equal(idmap_parse("5,7-70000", &ranges), ERR_OK);
	assert_true(idmap_includes(&ranges, 5) && idmap_includes(&ranges, 7) && idmap_includes(&ranges, 70000));
	assert_false(idmap_includes(&ranges, 6) || idmap_includes(&ranges, CALLER_NOBODY));
}

static void each_kind_of_id_survives_a_round_trip(void **state)
{
	begin_with("#old:x:106:\n+nis:x:107:\nbroken\n\nredis:x:105:1::/:\nalias:x:105:\nperson:x:1000:");
	assert_pair(105, REDIS);
	assert_pair(IDMAP_NUMBER_FIRST + 105, 105);
	const uint32_t unchanged[] = {0, 106, 107, 1000, REDIS + 1, UINT32_MAX};
	for (size_t at = 0; at < sizeof unchanged / sizeof *unchanged; at++)
		assert_pair(unchanged[at], unchanged[at]);
}

static void a_person_with_the_name_of_a_service_gets_nothing(void **state)
{
	begin_with("redis:x:1000:\n");
	assert_pair(REDIS, REDIS);
}

static void a_new_account_counts_immediately(void **state)
{
	begin_with("other:x:104:\n");
	assert_pair(105, 105);
	save_users("redis:x:105:\n");
	assert_pair(105, REDIS);
	uint32_t checksum = idmap_checksum(&map);
	save_users(""); /* An editor is in the middle of a save. */
	assert_int_equal(idmap_checksum(&map), checksum);
}

static void a_name_with_two_ids_and_a_missing_file_lock_out(void **state)
{
	begin_with("redis:x:105:\nredis:x:106:\n");
	assert_pair(REDIS, REDIS);
	assert_int_equal(idmap_stored(&map, IDMAP_USER, 105), IDMAP_NUMBER_FIRST + 105);
	assert_int_equal(idmap_local(&map, IDMAP_GROUP, 105), IDMAP_NUMBER_FIRST + 105);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_hash_matches_the_disk_format),
	    cmocka_unit_test(ranges_are_parsed_strictly),
	    cmocka_unit_test(each_kind_of_id_survives_a_round_trip),
	    cmocka_unit_test(a_person_with_the_name_of_a_service_gets_nothing),
	    cmocka_unit_test(a_new_account_counts_immediately),
	    cmocka_unit_test(a_name_with_two_ids_and_a_missing_file_lock_out),
	};
	map.directory = mkdtemp(directory);
	int failures = UNIT_RUN(tests);
	return file_remove_tree(directory) == ERR_OK ? failures : EXIT_FAILURE;
}
