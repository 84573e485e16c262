/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/machine/processes.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/directory.h"
#include "base/file.h"

enum {
	PROCESSES_STATUS_BYTES = 4096,
	PROCESSES_NAMED_MAX = 32, /* in one command; the next command names the others */
};

struct process {
	uid_t real_uid, effective_uid;
};

/* False if it has exited. A zombie can still have threads that run. The kernel escapes newlines in a process's name, so
 * that cannot forge a line. */
static bool process_read(const char *pid, struct arena *arena, struct process *ret_process)
{
	char status[PROCESSES_STATUS_BYTES];
	file_peek(arena_format(arena, "/proc/%s/status", pid), status, sizeof status);
	char *uids = strstr(status, "\nUid:");
	if (uids == NULL || (strstr(status, "\nState:\tZ") != NULL && strstr(status, "\nThreads:\t1\n") != NULL))
		return false;
	ret_process->real_uid = (uid_t)strtoul(uids + strlen("\nUid:"), &uids, 10);
	ret_process->effective_uid = (uid_t)strtoul(uids, NULL, 10);
	return true;
}

/* Compares an entry of its directory in /proc with our own. False if that fails. */
static bool process_differs(const char *pid, const char *entry, struct arena *arena)
{
	struct stat theirs, ours;
	return stat(arena_format(arena, "/proc/%s/%s", pid, entry), &theirs) == 0 &&
	       stat(arena_format(arena, "/proc/self/%s", entry), &ours) == 0 &&
	       (theirs.st_dev != ours.st_dev || theirs.st_ino != ours.st_ino);
}

/* A sandboxed service has its own mounts but our accounts, and an SFTP session in a chroot has our mounts. Any user can
 * start a rootless container, but that needs a user namespace. All of these belong to the user. */
static bool process_is_in_roots_container(const char *pid, struct arena *arena)
{
	return process_differs(pid, "ns/mnt", arena) && !process_differs(pid, "ns/user", arena) &&
	       process_differs(pid, "root/etc", arena);
}

const char *processes_kill_command(uid_t uid, struct arena *arena)
{
	AUTO_ARENA struct arena scratch = {0};
	AUTO_DIRECTORY DIR *all = opendir("/proc");
	const char *pids = "";
	size_t count = 0;
	bool pkill_is_exact = true;
	for (const struct dirent *entry; all != NULL && (entry = readdir(all)) != NULL;) {
		const char *pid = entry->d_name;
		struct process process;
		if (pid[0] < '1' || pid[0] > '9' || !process_read(pid, &scratch, &process))
			continue;
		bool has_uid = process.real_uid == uid || process.effective_uid == uid;
		bool counts = has_uid && !process_is_in_roots_container(pid, &scratch);
		pkill_is_exact &= counts == (process.effective_uid == uid);
		if (counts && count++ < PROCESSES_NAMED_MAX)
			pids = arena_format(&scratch, "%s %s", pids, pid);
	}
	if (count == 0)
		return NULL;
	return pkill_is_exact ? arena_format(arena, "pkill -KILL -u %u", uid)
	                      : arena_format(arena, "kill -KILL%s", pids);
}
