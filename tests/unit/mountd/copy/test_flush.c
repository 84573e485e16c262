/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/copy/flush.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "tests/unit/unit.h"

static int locked_file, disk_error;

int syncfs(int fd)
{
	errno = fcntl(locked_file, F_GETFD) >= 0 ? EDEADLK : fcntl(fd, F_GETFD) < 0 ? EBADF : disk_error;
	return errno == 0 ? 0 : -1;
}

static void the_flush_holds_no_other_file_and_reports_its_error(void **state)
{
	int directory = open("/", O_RDONLY | O_DIRECTORY);
	locked_file = dup(directory);
	assert_int_equal(copy_flush_filesystem(directory), 0);
	disk_error = ENOSPC;
	assert_int_equal(copy_flush_filesystem(directory), -1);
	assert_int_equal(errno, ENOSPC);
	close(locked_file);
	close(directory);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_flush_holds_no_other_file_and_reports_its_error)};
	return UNIT_RUN(tests);
}
