/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/copy/flush.h"

#include <errno.h>
#include <sys/wait.h>
#include <unistd.h>

int copy_flush_filesystem(int fd)
{
	pid_t child = fork();
	if (child == 0) {
		if (dup2(fd, STDIN_FILENO) < 0)
			_exit(errno);
		closefrom(STDIN_FILENO + 1);
		_exit(syncfs(STDIN_FILENO) == 0 ? 0 : errno);
	}
	int status;
	if (child < 0 || TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) != child || !WIFEXITED(status))
		return syncfs(fd);
	errno = WEXITSTATUS(status);
	return errno == 0 ? 0 : -1;
}
