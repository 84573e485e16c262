/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "mountd/backups/room.h"

#define MIB(count) ((uint64_t)(count) << 20)

static void a_part_of_the_disk_stays_free(void **state)
{
	assert_int_equal(room_reserve(MIB(1000), false), MIB(50));
	assert_int_equal(room_reserve(MIB(1000), true), MIB(250));  /* a quarter of a small disk */
	assert_int_equal(room_reserve(MIB(10000), true), MIB(500)); /* a twentieth of a larger one */
	assert_int_equal(room_reserve(MIB(2000), true), MIB(256));
	assert_int_equal(room_reserve(MIB(10) << 20, true), MIB(10240)); /* at most 10 GiB */
}

static void a_file_that_does_not_fit_is_refused_with_the_numbers(void **state)
{
	char folder[] = "/tmp/test_room.XXXXXX";
	struct problem problem = {""};
	assert_non_null(mkdtemp(folder));
	int directory = open(folder, O_RDONLY | O_DIRECTORY);
	assert_int_equal(room_check(directory, "/backup", false, UINT64_MAX / 2, &problem), ERR_NO_SPACE);
	assert_non_null(strstr(problem.text, "not enough space for a backup in /backup"));
	assert_non_null(strstr(problem.text, "stay free for other programs"));
	close(directory);
	assert_int_equal(file_remove_tree(folder), ERR_OK);
}

static void the_disk_of_the_data_is_recognised(void **state)
{
	char folder[] = "/tmp/test_room.XXXXXX";
	assert_non_null(mkdtemp(folder));
	int here = open(folder, O_RDONLY | O_DIRECTORY), elsewhere = open("/proc", O_RDONLY | O_DIRECTORY);
	assert_true(room_has_data(here, folder));
	assert_false(room_has_data(elsewhere, folder));
	assert_false(room_has_data(here, "/no/such/directory"));
	/* a directory in it has a disk of its own */
	char path[64];
	snprintf(path, sizeof path, "%s/log", folder);
	assert_int_equal(symlink("/proc", path), 0);
	assert_true(room_has_data(elsewhere, folder));
	close(here);
	close(elsewhere);
	assert_int_equal(file_remove_tree(folder), ERR_OK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_part_of_the_disk_stays_free),
	    cmocka_unit_test(a_file_that_does_not_fit_is_refused_with_the_numbers),
	    cmocka_unit_test(the_disk_of_the_data_is_recognised),
	};
	return UNIT_RUN(tests);
}
