/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/files/together_room.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "cli/files/together_ssh.h"
#include "client/local/namespace.h"
#include "client/terminal/signals.h"

#define ROOM_SOURCE "etcfs-together" /* of the tmpfs, in the list of mounts */
#define ROOM_MOUNTS "/proc/self/mounts"

enum { ROOM_NOT_EXECUTABLE = 126, ROOM_NOT_FOUND = 127, ROOM_SIGNALED = 128 }; /* as in shells */

/* ---- the place ---- */

static bool path_is_within(const char *path, const char *directory)
{
	size_t size = strcmp(directory, "/") != 0 ? strlen(directory) : 0;
	return strncmp(path, directory, size) == 0 && (path[size] == '/' || path[size] == '\0');
}

bool room_is_around(void)
{
	FILE *mounts = setmntent(ROOM_MOUNTS, "re");
	bool found = false;
	if (mounts == NULL)
		return false;
	for (const struct mntent *entry; !found && (entry = getmntent(mounts)) != NULL;)
		found = strcmp(entry->mnt_fsname, ROOM_SOURCE) == 0;
	endmntent(mounts);
	return found;
}

/* A later mount hides the earlier ones at and below its mount point. Returns one below the directory, or NULL. */
static const char *room_read_mounts(struct room *room, FILE *mounts, struct arena *arena)
{
	const char *below = NULL;
	for (const struct mntent *entry; (entry = getmntent(mounts)) != NULL;) {
		bool is_above = path_is_within(room->directory, entry->mnt_dir);
		if (is_above && strcmp(entry->mnt_type, "fuse.etcfs") == 0) {
			room->mount_point = arena_format(arena, "%s", entry->mnt_dir);
			below = NULL;
		} else if (!is_above && path_is_within(entry->mnt_dir, room->directory)) {
			below = arena_format(arena, "%s", entry->mnt_dir);
		}
	}
	return below;
}

enum cli_exit room_find(const char *directory, struct arena *arena, struct room *ret_room)
{
	struct room room = {.directory = directory, .fd = -1};
	struct statvfs facts;
	if (statvfs(directory, &facts) != 0)
		return command_fail(EXIT_FAILED, "%s: %s", directory, strerror(errno));
	FILE *mounts = setmntent(ROOM_MOUNTS, "re");
	if (mounts == NULL)
		return command_fail(EXIT_FAILED, ROOM_MOUNTS ": %s; mount /proc", strerror(errno));
	const char *below = room_read_mounts(&room, mounts, arena);
	endmntent(mounts);
	if (room.mount_point == NULL)
		return command_fail(EXIT_FAILED, "%s is not on an etcfs mount; specify a path such as /etc.d/nginx",
		                    directory);
	if (below != NULL)
		return command_fail(EXIT_FAILED,
		                    "%s is a separate mount, which would be hidden while the command runs; choose a "
		                    "directory that does not contain it",
		                    below);
	if (facts.f_flag & ST_RDONLY)
		return command_fail(EXIT_FAILED, "%s is mounted read-only", room.mount_point);
	room.flags = (facts.f_flag & ST_NOSUID ? MS_NOSUID : 0) | (facts.f_flag & ST_NODEV ? MS_NODEV : 0) |
	             (facts.f_flag & ST_NOEXEC ? MS_NOEXEC : 0);
	*ret_room = room;
	return EXIT_OK;
}

/* ---- the namespace ---- */

/* Without atime, each change of a time is the command's. */
static bool room_mount(struct room *room, const struct ssh_files *of_ssh, struct arena *arena)
{
	if (mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) != 0)
		return false;
	ssh_files_cover(of_ssh, room->directory, arena);
	return mount(NULL, room->mount_point, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | room->flags, NULL) == 0 &&
	       (room->fd = namespace_cover(ROOM_SOURCE, room->directory, MS_NOATIME | room->flags)) >= 0;
}

enum cli_exit room_enter(struct room *room, struct arena *arena)
{
	room->has_one_user = unshare(CLONE_NEWNS) != 0;
	const struct ssh_files of_ssh = room->has_one_user ? ssh_files_read(arena) : (struct ssh_files){0};
	if ((room->has_one_user && !namespace_unshare_user()) || !room_mount(room, &of_ssh, arena))
		return command_fail(EXIT_FAILED, "cannot mount a private copy at %s: %s%s", room->directory,
		                    room->has_one_user && errno == ENOSPC ? "too many namespaces" : strerror(errno),
		                    room->has_one_user ? "; run the command as root (a container needs CAP_SYS_ADMIN), "
		                                         "or enable user namespaces (sysctl user.max_user_namespaces "
		                                         "and, on Ubuntu, kernel.apparmor_restrict_unprivileged_userns)"
		                                       : "");
	room->path = arena_format(arena, "/proc/self/fd/%d/.", room->fd);
	room->lacks_user_xattrs = fsetxattr(room->fd, "user.probe", "", 0, XATTR_REPLACE) != 0 && errno == EOPNOTSUPP;
	return EXIT_OK;
}

enum cli_exit room_seal(const struct room *room)
{
	if (mount(NULL, room->path, NULL, MS_REMOUNT | MS_RDONLY | MS_NOATIME | room->flags, NULL) == 0)
		return EXIT_OK;
	if (errno == EBUSY)
		return command_fail(EXIT_FAILED,
		                    "the command left a background process that is still writing in %s; make the "
		                    "command wait for its child processes",
		                    room->directory);
	if (errno == EINVAL)
		return command_fail(EXIT_FAILED,
		                    "cannot save the changes: %s was removed or became unavailable (no quorum) while "
		                    "the command was running",
		                    room->directory);
	return command_fail(EXIT_FAILED, "cannot make the private copy of %s read-only: %s", room->directory,
	                    strerror(errno));
}

/* ---- the command ---- */

/* The working directory is still the real one, below the tmpfs. */
static void room_exec(const struct room *room, char *const *program, pid_t parent)
{
	char here[PATH_MAX];
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != parent)
		_exit(EXIT_FAILED);
	if (getcwd(here, sizeof here) != NULL && path_is_within(here, room->directory) && chdir(here) != 0)
		_exit(command_fail(EXIT_FAILED, "%s: %s", here, strerror(errno)));
	execvp(program[0], program);
	int status = errno == ENOENT ? ROOM_NOT_FOUND : ROOM_NOT_EXECUTABLE;
	command_fail(EXIT_FAILED, "%s: %s", program[0], strerror(errno));
	_exit(status);
}

/* Not those that are ignored, as under nohup. */
static sigset_t room_ending_signals(void)
{
	static const int numbers[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};
	struct sigaction action;
	sigset_t set;
	sigemptyset(&set);
	for (size_t at = 0; at < sizeof numbers / sizeof *numbers; at++)
		if (sigaction(numbers[at], NULL, &action) == 0 && action.sa_handler != SIG_IGN)
			sigaddset(&set, numbers[at]);
	return set;
}

/* The terminal sends Ctrl-C to the command itself. */
static int room_wait(struct room *room, pid_t child, const sigset_t *signals)
{
	siginfo_t info;
	int status = 0;
	while (waitpid(child, &status, WNOHANG) == 0) {
		if (sigwaitinfo(signals, &info) < 0 || info.si_signo == SIGCHLD)
			continue;
		room->signal = info.si_signo;
		if (info.si_code != SI_KERNEL || info.si_signo == SIGHUP)
			kill(child, info.si_signo);
	}
	for (int number; (number = sigtimedwait(signals, NULL, &(struct timespec){0})) > 0;)
		room->signal = number != SIGCHLD ? number : room->signal;
	if (WIFSIGNALED(status))
		return ROOM_SIGNALED + WTERMSIG(status);
	return WEXITSTATUS(status) == 0 && room->signal != 0 ? ROOM_SIGNALED + room->signal : WEXITSTATUS(status);
}

int room_run(struct room *room, char *const *program)
{
	sigset_t signals = room_ending_signals(), before;
	sigaddset(&signals, SIGCHLD);
	signal(SIGCHLD, SIG_DFL); /* if it is ignored, the kernel throws the status away */
	sigprocmask(SIG_BLOCK, &signals, &before);
	fflush(NULL);
	pid_t parent = getpid(), child = fork();
	if (child < 0)
		return command_fail(EXIT_FAILED, "cannot start the command: %s", strerror(errno));
	if (child == 0) {
		sigprocmask(SIG_SETMASK, &before, NULL);
		room_exec(room, program, parent);
	}
	signal(SIGPIPE, SIG_IGN);
	return room_wait(room, child, &signals);
}

void room_pass_signal(const struct room *room)
{
	if (room->signal != 0 && room->signal != SIGQUIT) /* which would dump the files */
		signals_end_by(room->signal);
}
