/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/mountpoint.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/file.h"
#include "base/memory.h"
#include "base/mount_table.h"
#include "tests/unit/unit.h"

static char *scratch(void)
{
	char directory[] = "/tmp/etcfs-test-mountpoint-XXXXXX";
	assert_non_null(mkdtemp(directory));
	return memory_dup_string(directory);
}

static void a_line_of_mountinfo_is_parsed(void **state)
{
	char line[] =
	    "36 35 98:0 /mnt1 /etc\\040of\\011all rw,noatime master:1 - fuse.etcfs etcfs rw,errors=continue\n";
	struct mount_entry parsed;
	assert_true(mount_entry_parse(line, &parsed));
	assert_string_equal(parsed.source, "etcfs");
	assert_string_equal(parsed.mount_point, "/etc of\tall");
	assert_string_equal(parsed.type, "fuse.etcfs");
	assert_int_equal(parsed.id, 36);
	assert_int_equal(parsed.device, makedev(98, 0));
}

static void the_context_of_a_mount_may_contain_commas(void **state)
{
	struct mount_entry parsed;
	char quoted[] = "36 35 0:5 / /a rw - fuse.etcfs etcfs rw,context=\"u:r:t:s0:c1,c3\",user_id=0\n",
	     plain[] = "36 35 0:5 / /a rw - fuse.etcfs etcfs rw,context=u:r:t:s0,user_id=0\n";
	assert_true(mount_entry_parse(quoted, &parsed));
	assert_string_equal(parsed.label, "u:r:t:s0:c1,c3");
	assert_true(mount_entry_parse(plain, &parsed));
	assert_string_equal(parsed.label, "u:r:t:s0");
}

static void the_device_of_a_mount_is_found_by_path_and_by_id(void **state)
{
	struct stat status;
	assert_int_equal(stat("/proc", &status), 0);
	assert_int_equal(mountpoint_device("/proc"), status.st_dev);
	assert_int_equal(mountpoint_device("/nowhere/at/all"), 0);
	struct statx more;
	assert_int_equal(statx(AT_FDCWD, "/proc", 0, STATX_MNT_ID, &more), 0);
	assert_int_equal(mountpoint_device_of(getpid(), (int)more.stx_mnt_id), status.st_dev);
	assert_int_equal(mountpoint_device_of(getpid(), 0), 0);
}

static void a_line_without_its_fields_is_refused(void **state)
{
	struct mount_entry parsed;
	char short_line[] = "36 35 - ext4", no_separator[] = "36 35 98:0 / /a rw ext4 x";
	assert_false(mount_entry_parse(short_line, &parsed));
	assert_false(mount_entry_parse(no_separator, &parsed));
}

static void an_empty_directory_is_accepted_and_closed_until_its_release(void **state)
{
	AUTO_FREE char *directory = scratch();
	assert_int_equal(mountpoint_prepare(directory), ERR_OK);
	mode_t mode;
	assert_int_equal(chmod(directory, 0710), 0);
	assert_int_equal(mountpoint_protect(directory, &mode), ERR_OK);
	assert_int_equal(mode, 0710);
	struct stat status;
	assert_int_equal(stat(directory, &status), 0);
	assert_int_equal(status.st_mode & 07777, geteuid() == 0 ? 0 : 0710);
	AUTO_FREE char *fallen = memory_format("%s/fallen-through", directory);
	int flags = 0, fd = open(directory, O_RDONLY | O_DIRECTORY);
	bool knows_flags = unit_has_capability(CAP_LINUX_IMMUTABLE) && ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0;
	close(fd);
	if (knows_flags)
		assert_int_equal(open(fallen, O_WRONLY | O_CREAT, 0600), -1);
	assert_int_equal(mountpoint_prepare(directory), ERR_OK);
	mountpoint_release(directory, mode);
	assert_int_equal(stat(directory, &status), 0);
	assert_int_equal(status.st_mode & 07777, 0710);
	assert_int_equal(file_remove_tree(directory), ERR_OK);
}

static void everything_except_an_empty_directory_is_refused(void **state)
{
	AUTO_FREE char *directory = scratch();
	AUTO_FREE char *missing = memory_format("%s/missing", directory);
	AUTO_FREE char *file = memory_format("%s/file", directory);
	assert_int_equal(mountpoint_prepare(missing), ERR_NOT_FOUND);
	assert_int_equal(file_replace(file, BYTES_LITERAL("x"), 0600), ERR_OK);
	assert_int_equal(mountpoint_prepare(file), ERR_INVALID);
	assert_int_equal(mountpoint_prepare(directory), ERR_EXISTS);
	assert_int_equal(access(file, F_OK), 0);
	assert_int_equal(file_remove_tree(directory), ERR_OK);
}

static void a_mount_of_another_type_is_not_ours(void **state)
{
	assert_false(mountpoint_is_ours("/proc"));
	assert_false(mountpoint_is_ours("/"));
	assert_false(mountpoint_is_ours("/nowhere/at/all"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_line_of_mountinfo_is_parsed),
	    cmocka_unit_test(the_context_of_a_mount_may_contain_commas),
	    cmocka_unit_test(the_device_of_a_mount_is_found_by_path_and_by_id),
	    cmocka_unit_test(a_line_without_its_fields_is_refused),
	    cmocka_unit_test(an_empty_directory_is_accepted_and_closed_until_its_release),
	    cmocka_unit_test(everything_except_an_empty_directory_is_refused),
	    cmocka_unit_test(a_mount_of_another_type_is_not_ours),
	};
	return UNIT_RUN(tests);
}
