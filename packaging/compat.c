/* SPDX-License-Identifier: Apache-2.0 */
/* Functions that were added in glibc 2.36. The portable programs are built against that version, but must run on 2.34.
 * With these definitions, the linker does not take the functions from glibc. */
#include <errno.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/pidfd.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Shared libraries keep using the system's own functions. */
#define HIDDEN __attribute__((visibility("hidden")))

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): glibc's headers use reserved names. */

HIDDEN int pidfd_open(pid_t pid, unsigned flags)
{
	return (int)syscall(SYS_pidfd_open, pid, flags);
}

HIDDEN int pidfd_send_signal(int process, int number, siginfo_t *info, unsigned flags)
{
	return (int)syscall(SYS_pidfd_send_signal, process, number, info, flags);
}

HIDDEN int open_tree(int directory, const char *path, unsigned flags)
{
	return (int)syscall(SYS_open_tree, directory, path, flags);
}

HIDDEN int move_mount(int from_directory, const char *from, int to_directory, const char *to, unsigned flags)
{
	return (int)syscall(SYS_move_mount, from_directory, from, to_directory, to, flags);
}

HIDDEN int mount_setattr(int directory, const char *path, unsigned flags, struct mount_attr *attributes, size_t size)
{
	return (int)syscall(SYS_mount_setattr, directory, path, flags, attributes, size);
}

HIDDEN int fspick(int directory, const char *path, unsigned flags)
{
	return (int)syscall(SYS_fspick, directory, path, flags);
}

HIDDEN int fsconfig(int context, unsigned command, const char *key, const void *value, int number)
{
	return (int)syscall(SYS_fsconfig, context, command, key, value, number);
}

/* For libxcrypt. The caller cannot be told of a failure, so this aborts, as glibc does. */
HIDDEN void arc4random_buf(void *buffer, size_t size)
{
	for (size_t filled = 0; filled < size;) {
		ssize_t got = getrandom((char *)buffer + filled, size - filled, 0);
		if (got < 0 && errno != EINTR)
			abort();
		filled += got > 0 ? (size_t)got : 0;
	}
}

/* For libstdc++. */
HIDDEN __uint32_t arc4random(void)
{
	__uint32_t number;
	arc4random_buf(&number, sizeof number);
	return number;
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
