/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/supervisor/inherited.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"

bool inherited_is_open(enum inherited_fd number)
{
	return fcntl((int)number, F_GETFD) >= 0;
}

void inherited_put(enum inherited_fd number, int fd)
{
	if (fd < 0 || dup2(fd, (int)number) < 0)
		log_fatal("supervisor_failed",
		          "error=\"%s\" remedy=\"allow at least %d open files, and check that /run is writable\"",
		          strerror(errno), INHERITED_END);
	close(fd);
}

pid_t inherited_pid(const char *variable)
{
	const char *text = getenv(variable);
	return text != NULL ? (pid_t)strtol(text, NULL, 10) : 0;
}

void inherited_set_pid(const char *variable, pid_t pid)
{
	AUTO_FREE char *text = memory_format("%d", (int)pid);
	setenv(variable, text, 1);
}
