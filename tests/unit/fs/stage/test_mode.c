/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include "fs/stage/mode.h"

static uint32_t written(uint32_t mode, uint32_t uid, uint32_t gid)
{
	return mode_after_write(&(struct attr){.mode = S_IFREG | mode, .gid = 50},
	                        &(struct caller){.uid = uid, .gid = gid});
}

static void a_write_clears_the_set_id_bits(void **state)
{
	assert_int_equal(written(06755, 1000, 50), S_IFREG | 0755);
	assert_int_equal(written(02644, 1000, 1000), S_IFREG | 0644);
	assert_int_equal(written(06644, 1000, 50), S_IFREG | 02644);
	assert_int_equal(written(06755, 0, 0), S_IFREG | 06755);
}

static void only_the_requested_attributes_change(void **state)
{
	struct attr attr = {.mode = S_IFREG | 0644, .uid = 1, .gid = 2, .atime_ns = 10, .mtime_ns = 20, .ctime_ns = 30};
	struct stat asked = {.st_uid = 9, .st_mtim = {.tv_sec = 5, .tv_nsec = 7}};
	mode_set_attr(&attr, &asked, FUSE_SET_ATTR_MTIME, 99);
	assert_int_equal(attr.mode, S_IFREG | 0644);
	assert_int_equal(attr.uid, 1);
	assert_int_equal(attr.atime_ns, 10);
	assert_int_equal(attr.mtime_ns, 5000000007);
	assert_int_equal(attr.ctime_ns, 99);
	mode_set_attr(&attr, &asked, FUSE_SET_ATTR_ATIME | FUSE_SET_ATTR_ATIME_NOW, 100);
	assert_int_equal(attr.atime_ns, 100);
}

static void a_chown_clears_the_set_uid_bit_of_a_file(void **state)
{
	struct attr attr = {.mode = S_IFREG | 04755};
	mode_set_attr(&attr, &(struct stat){.st_uid = 5}, FUSE_SET_ATTR_UID, 1);
	assert_int_equal(attr.mode, S_IFREG | 0755);
	struct attr locked = {.mode = S_IFREG | 02644};
	mode_set_attr(&locked, &(struct stat){.st_gid = 5}, FUSE_SET_ATTR_GID, 1);
	assert_int_equal(locked.mode, S_IFREG | 02644);
	struct attr directory = {.mode = S_IFDIR | 02755};
	mode_set_attr(&directory, &(struct stat){.st_gid = 5}, FUSE_SET_ATTR_GID, 1);
	assert_int_equal(directory.mode, S_IFDIR | 02755);
}

static void a_time_out_of_range_becomes_the_nearest_valid_one(void **state)
{
	struct attr attr = {.mode = S_IFREG | 0644};
	struct stat asked = {.st_mtim.tv_sec = INT64_C(16725225600), .st_atim.tv_sec = -INT64_C(16725225600)};
	mode_set_attr(&attr, &asked, FUSE_SET_ATTR_MTIME | FUSE_SET_ATTR_ATIME, 0);
	assert_int_equal(attr.mtime_ns, INT64_MAX);
	assert_int_equal(attr.atime_ns, INT64_MIN);
}

static void a_directory_with_the_sgid_bit_gives_its_group(void **state)
{
	const struct attr plain = {.mode = S_IFDIR | 0755, .gid = 7}, sgid = {.mode = S_IFDIR | 02755, .gid = 7};
	struct attr_new file = {.mode = S_IFREG | 0644, .gid = 3}, directory = {.mode = S_IFDIR | 0755, .gid = 3};
	struct arena arena;
	arena_init(&arena);
	assert_int_equal(attr_of_new(&file, &plain, &arena).gid, 3);
	assert_int_equal(attr_of_new(&file, &sgid, &arena).gid, 7);
	assert_int_equal(attr_of_new(&file, &sgid, &arena).mode, S_IFREG | 0644);
	assert_int_equal(attr_of_new(&directory, &sgid, &arena).mode, S_IFDIR | 02755);
	arena_fini(&arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_write_clears_the_set_id_bits),
	    cmocka_unit_test(only_the_requested_attributes_change),
	    cmocka_unit_test(a_chown_clears_the_set_uid_bit_of_a_file),
	    cmocka_unit_test(a_time_out_of_range_becomes_the_nearest_valid_one),
	    cmocka_unit_test(a_directory_with_the_sgid_bit_gives_its_group),
	};
	return UNIT_RUN(tests);
}
