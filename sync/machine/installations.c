/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/machine/installations.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"

static int installations_open(void)
{
	return open(INSTALLATIONS_FILE, O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
}

uint64_t installations_count(void)
{
	struct stat facts;
	return stat(INSTALLATIONS_FILE, &facts) == 0 ? (uint64_t)facts.st_size : 0;
}

void installations_note(void)
{
	AUTO_FD int fd = installations_open();
	[[maybe_unused]] ssize_t size = fd >= 0 ? write(fd, "", 1) : 0;
}

bool installations_lock(int *lock, int operation)
{
	if (*lock < 0)
		*lock = installations_open();
	return *lock < 0 || flock(*lock, operation | LOCK_NB) == 0 || errno != EWOULDBLOCK;
}

void installations_unlock(int *lock)
{
	if (*lock >= 0)
		flock(*lock, LOCK_UN); /* a process that a check has left behind may share the descriptor */
	file_close_pointer(lock);
}
