/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/common/descendants.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/arena.h"

enum { DESCENDANTS_TEXT_BYTES = 256 };

struct process {
	pid_t pid, parent;
};

/* proc_pid_stat(5): the line begins with "PID (NAME) STATE PARENT", and NAME can contain anything. 0: it is gone. */
static pid_t process_find_parent(pid_t pid)
{
	char path[DESCENDANTS_TEXT_BYTES], line[DESCENDANTS_TEXT_BYTES] = "";
	snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
	int file = open(path, O_RDONLY | O_CLOEXEC);
	if (file < 0)
		return 0;
	const char *rest = read(file, line, sizeof line - 1) > 0 ? strrchr(line, ')') : NULL;
	close(file);
	return rest != NULL && strlen(rest) > strlen(") S ") ? (pid_t)strtol(rest + strlen(") S "), NULL, 10) : 0;
}

/* In the /proc of another PID namespace, the same numbers mean other processes. */
static bool proc_is_ours(void)
{
	char self[DESCENDANTS_TEXT_BYTES] = "";
	return readlink("/proc/self", self, sizeof self - 1) > 0 && strtol(self, NULL, 10) == getpid();
}

static size_t processes_list(struct arena *arena, struct process **ret_processes)
{
	struct process *processes = NULL;
	size_t count = 0;
	DIR *proc = proc_is_ours() ? opendir("/proc") : NULL;
	for (const struct dirent *entry; proc != NULL && (entry = readdir(proc)) != NULL;) {
		pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
		if (pid <= 0 || pid == getpid())
			continue;
		processes = arena_more(arena, processes, count, sizeof *processes);
		processes[count++] = (struct process){pid, process_find_parent(pid)};
	}
	if (proc != NULL)
		closedir(proc);
	*ret_processes = processes;
	return count;
}

/* Parents get the signal before their children, so that a shell does not go on to its next command. The descendants
 * that have been found are moved to the front of the list. */
void descendants_signal(int number, pid_t spared)
{
	AUTO_ARENA struct arena arena = {0};
	struct process *processes;
	size_t count = processes_list(&arena, &processes), found = 0;
	for (size_t visited = 0; visited <= found; visited++) {
		pid_t parent = visited == 0 ? getpid() : processes[visited - 1].pid;
		for (size_t at = found; at < count; at++) {
			const struct process process = processes[at];
			if (process.parent != parent)
				continue;
			processes[at] = processes[found];
			processes[found++] = process;
			if (spared == 0 || getpgid(process.pid) != spared)
				kill(process.pid, number);
		}
	}
}
