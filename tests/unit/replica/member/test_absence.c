/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/member/absence.h"

#include <stdlib.h>

#include "base/file.h"
#include "tests/unit/unit.h"

static void only_the_stop_of_that_incarnation_in_this_boot_counts(void **state)
{
	char directory[] = "/tmp/etcfs-absence-XXXXXX";
	AUTO_ARENA struct arena arena = {0};
	struct bytes content;
	assert_non_null(mkdtemp(directory));
	const char *path = arena_format(&arena, "%s/stopped", directory);
	assert_int_equal(absence_ms(directory, 12, 9000), 0);
	absence_begin(directory, 12, 5000);
	assert_int_equal(absence_ms(directory, 12, 9000), 4000);
	assert_int_equal(absence_ms(directory, 12, 4000), 0);
	assert_int_equal(absence_ms(directory, 1, 9000), 0);
	assert_int_equal(absence_ms(directory, 13, 9000), 0);

	assert_int_equal(file_read(path, 256, &arena, &content), ERR_OK);
	for (size_t size = 0; size < content.size; size++) {
		assert_int_equal(file_create(path, bytes_of(content.data, size), 0600), 0);
		assert_int_equal(absence_ms(directory, 12, 9000), 0);
	}
	char *other_boot = arena_dup_string(&arena, content);
	other_boot[0] = other_boot[0] == '0' ? '1' : '0';
	assert_int_equal(file_create(path, bytes_of_string(other_boot), 0600), 0);
	assert_int_equal(absence_ms(directory, 12, 9000), 0);
	assert_int_equal(file_remove_tree(directory), ERR_OK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(only_the_stop_of_that_incarnation_in_this_boot_counts),
	};
	return UNIT_RUN(tests);
}
