/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/local/namespace.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <string.h>
#include <unistd.h>

#include "base/arena.h"

static bool namespace_set(const char *path, const char *text)
{
	int fd = open(path, O_WRONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	bool is_set = write(fd, text, strlen(text)) >= 0;
	int error = errno;
	close(fd);
	errno = error;
	return is_set;
}

/* user_namespaces(7): without privileges, a process can map only its own ids. It keeps them, so a command loses the
 * capabilities of the namespace when it starts. */
bool namespace_unshare_user(void)
{
	AUTO_ARENA struct arena arena = {0};
	unsigned uid = geteuid(), gid = getegid();
	return unshare(CLONE_NEWUSER | CLONE_NEWNS) == 0 && namespace_set("/proc/self/setgroups", "deny") &&
	       namespace_set("/proc/self/uid_map", arena_format(&arena, "%u %u 1", uid, uid)) &&
	       namespace_set("/proc/self/gid_map", arena_format(&arena, "%u %u 1", gid, gid));
}
