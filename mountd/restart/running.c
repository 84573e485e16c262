/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/restart/running.h"

#include <errno.h>
#include <limits.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/file.h"
#include "base/memory.h"

enum {
	RUNNING_PID_BYTES_MAX = 32,
	RUNNING_STATUS_BYTES = 256, /* The parent is near the start of /proc/PID/status. */
	/* The columns of /proc/net/tcp: proc_net(5). */
	RUNNING_COLUMN_LOCAL = 1,
	RUNNING_COLUMN_STATE = 3,
	RUNNING_COLUMN_INODE = 9,
};

/* Whether a link in /proc/PID/fd has this target. True if that cannot be told. It follows no link, because a file may
 * be on a mount that does not answer. */
static bool running_has_open(pid_t daemon, const char *target)
{
	AUTO_FREE char *path = memory_format("/proc/%d/fd", (int)daemon);
	AUTO_DIRECTORY DIR *descriptors = opendir(path);
	if (descriptors == NULL)
		return true;
	bool has = false;
	for (const char *name; !has && (name = directory_next(descriptors)) != NULL;) {
		char link[PATH_MAX] = "";
		ssize_t size = readlinkat(dirfd(descriptors), name, link, sizeof link - 1);
		has = size > 0 ? strcmp(link, target) == 0 : errno == EACCES;
	}
	return has;
}

pid_t running_find(const char *data_directory)
{
	char text[RUNNING_PID_BYTES_MAX];
	AUTO_FREE char *path = memory_format("%s/lock", data_directory), *real = realpath(path, NULL);
	FILE *lock = real != NULL ? fopen(real, "re") : NULL;
	if (lock == NULL)
		return 0;
	pid_t pid = fgets(text, sizeof text, lock) != NULL ? (pid_t)strtol(text, NULL, 10) : 0;
	fclose(lock);
	return pid > 0 && kill(pid, 0) == 0 && running_has_open(pid, real) ? pid : 0;
}

static bool running_stat_program(pid_t process, struct stat *ret_status)
{
	AUTO_FREE char *path = memory_format("/proc/%d/exe", (int)process);
	return stat(path, ret_status) == 0;
}

/* A supervisor is the daemon's parent, and runs the same program. */
pid_t running_find_supervisor(pid_t daemon)
{
	static const char label[] = "\nPPid:";
	char text[RUNNING_STATUS_BYTES];
	struct stat own, other;
	AUTO_FREE char *path = memory_format("/proc/%d/status", (int)daemon);
	file_peek(path, text, sizeof text);
	const char *line = strstr(text, label);
	pid_t parent = line != NULL ? (pid_t)strtol(line + sizeof label - 1, NULL, 10) : 0;
	bool are_known = running_stat_program(daemon, &own) && running_stat_program(parent, &other);
	return are_known && own.st_dev == other.st_dev && own.st_ino == other.st_ino ? parent : 0;
}

static bool running_owns_row(pid_t daemon, char *row, unsigned port)
{
	char *columns[RUNNING_COLUMN_INODE + 1], *rest;
	for (size_t at = 0; at <= RUNNING_COLUMN_INODE; at++) {
		columns[at] = strtok_r(at == 0 ? row : NULL, " ", &rest);
		if (columns[at] == NULL)
			return false;
	}
	const char *colon = strchr(columns[RUNNING_COLUMN_LOCAL], ':');
	if (colon == NULL || strtoul(colon + 1, NULL, 16) != port ||
	    strtoul(columns[RUNNING_COLUMN_STATE], NULL, 16) != TCP_LISTEN)
		return false;
	AUTO_FREE char *socket = memory_format("socket:[%s]", columns[RUNNING_COLUMN_INODE]);
	return running_has_open(daemon, socket);
}

static bool running_owns_row_in(pid_t daemon, const char *table, unsigned port)
{
	FILE *rows = fopen(table, "re");
	if (rows == NULL)
		return false;
	AUTO_FREE char *row = NULL;
	size_t size = 0;
	bool owns = false;
	while (!owns && getline(&row, &size, rows) >= 0)
		owns = running_owns_row(daemon, row, port);
	fclose(rows); /* NOLINT(clang-analyzer-unix.Malloc): the analyzer overlooks AUTO_FREE after getline() */
	return owns;
}

bool running_listens(pid_t daemon, unsigned port)
{
	return access("/proc/net/tcp", R_OK) != 0 || running_owns_row_in(daemon, "/proc/net/tcp", port) ||
	       running_owns_row_in(daemon, "/proc/net/tcp6", port);
}
