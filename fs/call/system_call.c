/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/call/system_call.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

/* proc_pid_syscall(5): the call's number is followed by its arguments. These are the positions in that line. */
enum { FIELD_NUMBER = 0, FIELD_OPENAT_FLAGS = 3, FIELD_COUNT };

static bool system_call_read(int32_t thread, unsigned long ret_fields[FIELD_COUNT])
{
	char path[32], line[128] = "";
	snprintf(path, sizeof path, "/proc/%d/syscall", (int)thread);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	bool is_valid = read(fd, line, sizeof line - 1) > 0;
	close(fd);
	char *next = line;
	for (int i = 0; i < FIELD_COUNT && is_valid; i++) {
		ret_fields[i] = strtoul(next, &next, 0);
		is_valid = *next == ' ';
	}
	return is_valid;
}

bool system_call_only_reads(int32_t thread)
{
	unsigned long fields[FIELD_COUNT];
	if (!system_call_read(thread, fields))
		return false;
	switch (fields[FIELD_NUMBER]) {
	case SYS_openat:
		return !(fields[FIELD_OPENAT_FLAGS] & O_CREAT);
#ifdef SYS_newfstatat
	case SYS_newfstatat:
#endif
	case SYS_fstat:
	case SYS_statx:
	case SYS_fchdir:
	case SYS_inotify_add_watch:
		return true;
	default:
		return false;
	}
}
