/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/state/own.h"

#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { OWN_PATH_BYTES = 32 };

/* The name of the program's file, in `room`. "": unknown. An upgrade may have removed the file. */
static const char *own_program_name(int32_t thread, char room[PATH_MAX])
{
	char path[OWN_PATH_BYTES];
	snprintf(path, sizeof path, "/proc/%d/exe", (int)thread);
	ssize_t size = readlink(path, room, PATH_MAX - 1);
	room[size > 0 ? size : 0] = '\0';
	char *name = strrchr(room, '/'), *removed = name ? strstr(name, " (deleted)") : NULL;
	if (removed)
		*removed = '\0';
	return name ? name : "";
}

bool own_program(int32_t thread)
{
	char ours[PATH_MAX], theirs[PATH_MAX];
	const char *name = own_program_name(thread, theirs);
	return name[0] != '\0' && strcmp(name, own_program_name(getpid(), ours)) == 0;
}

/* Other programs can be children, too: process 1 of a container inherits all orphans. */
bool own_thread(int32_t thread)
{
	siginfo_t child;
	if (thread <= 0)
		return false;
	if (tgkill(getpid(), thread, 0) == 0)
		return true;
	return waitid(P_PID, (id_t)thread, &child, WEXITED | WNOHANG | WNOWAIT) == 0 && own_program(thread);
}
