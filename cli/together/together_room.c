/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/together/together_room.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/path.h"
#include "cli/together/together_ssh.h"
#include "client/local/mounts.h"
#include "client/local/namespace.h"
#include "client/terminal/signals.h"

#define ROOM_SOURCE "etcfs-together" /* of the tmpfs, in the list of mounts */

enum { ROOM_NOT_EXECUTABLE = 126, ROOM_NOT_FOUND = 127, ROOM_SIGNALED = 128 }; /* as in shells */

/* ---- the place ---- */

bool room_is_around(void)
{
	AUTO_ARENA struct arena arena = {0};
	struct mount_table mounts = mount_table_own(&arena);
	for (size_t at = 0; at < mounts.count; at++)
		if (strcmp(mounts.all[at].source, ROOM_SOURCE) == 0)
			return true;
	return false;
}

/* Returns the flags that a remount must repeat. */
static unsigned long room_flags(const struct statvfs *facts)
{
	return (facts->f_flag & ST_NOSUID ? MS_NOSUID : 0) | (facts->f_flag & ST_NODEV ? MS_NODEV : 0) |
	       (facts->f_flag & ST_NOEXEC ? MS_NOEXEC : 0) | (facts->f_flag & ST_RDONLY ? MS_RDONLY : 0);
}

static enum cli_exit room_check_nothing_below(const struct mount_table *mounts, const char *directory)
{
	for (size_t at = 0; at < mounts->count; at++) {
		const char *point = mounts->all[at].mount_point;
		if (mount_path_within(point, directory) != NULL && strcmp(point, directory) != 0 &&
		    mount_table_resolve(mounts, point) == &mounts->all[at])
			return command_fail(
			    EXIT_FAILED,
			    "%s is a separate mount, which would be hidden while the command runs, because its "
			    "working copy covers %s; unmount it, or choose a directory that does not contain it",
			    point, directory);
	}
	return EXIT_OK;
}

/* The other mount can show the whole directory, a part of it, or nothing of it. */
static enum cli_exit room_add_bind(struct room *room, const struct mount_table *mounts, const struct mount_entry *other,
                                   struct arena *arena)
{
	const struct mount_entry *home = mount_table_resolve(mounts, room->directory);
	struct statvfs facts;
	if (statvfs(other->mount_point, &facts) != 0) {
		bool is_unreachable = errno == EACCES || errno == ENOENT || errno == ESTALE;
		return is_unreachable ? EXIT_OK
		                      : command_fail(EXIT_FAILED, "%s: %s", other->mount_point, strerror(errno));
	}
	struct room_bind bind = {.point = other->mount_point,
	                         .flags = room_flags(&facts),
	                         .source = ".",
	                         .target = mounts_translate(mounts, room->directory, home, other, arena)};
	const char *part = mounts_translate(mounts, other->mount_point, other, home, arena);
	if (bind.target == NULL && part != NULL && mount_path_within(part, room->directory) != NULL) {
		bind.source = arena_format(arena, ".%s", part + strlen(room->directory));
		bind.target = other->mount_point;
	}
	room->binds = arena_more(arena, room->binds, room->bind_count, sizeof bind);
	room->binds[room->bind_count++] = bind;
	return bind.target != NULL ? room_check_nothing_below(mounts, bind.target) : EXIT_OK;
}

enum cli_exit room_find(const char *directory, struct arena *arena, struct room *ret_room)
{
	struct statvfs facts;
	if (statvfs(directory, &facts) != 0)
		return command_fail(EXIT_FAILED, "%s: %s", directory, strerror(errno));
	const struct mount_table mounts = mount_table_read("self", arena);
	const struct mount_entry *home = mount_table_resolve(&mounts, directory);
	if (mounts.count == 0)
		return command_fail(EXIT_FAILED, "cannot read the list of mounts; mount /proc");
	if (home == NULL || strcmp(home->type, MOUNT_TYPE_ETCFS) != 0)
		return command_fail(EXIT_FAILED, "%s is not on an etcfs mount; specify a path such as /etc.d/nginx",
		                    directory);
	if (facts.f_flag & ST_RDONLY)
		return command_fail(EXIT_FAILED, "%s is mounted read-only", home->mount_point);
	struct room room = {
	    .directory = directory, .mount_point = home->mount_point, .flags = room_flags(&facts), .fd = -1};
	enum cli_exit status = room_check_nothing_below(&mounts, directory);
	for (size_t at = 0; at < mounts.count && status == EXIT_OK; at++)
		if (mounts_are_related(&mounts, home, &mounts.all[at]))
			status = room_add_bind(&room, &mounts, &mounts.all[at], arena);
	if (status == EXIT_OK)
		*ret_room = room;
	return status;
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

/* The copy lacks the files that the user may not see. A mount of those only becomes read-only. */
static bool room_cover_bind(const struct room *room, const struct room_bind *bind, struct arena *arena)
{
	if (mount(NULL, bind->point, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | bind->flags, NULL) != 0)
		return false;
	if (bind->target == NULL)
		return true;
	int source = path_open_direct(room->fd, bind->source, O_PATH);
	if (source < 0)
		return errno == ENOENT;
	bool is_covered =
	    namespace_mount(arena_format(arena, "/proc/self/fd/%d", source), bind->target, NULL, MS_BIND, NULL) &&
	    mount(NULL, bind->target, NULL, MS_REMOUNT | MS_BIND | bind->flags, NULL) == 0;
	close(source);
	return is_covered;
}

enum cli_exit room_cover_binds(const struct room *room, struct arena *arena)
{
	for (size_t at = 0; at < room->bind_count; at++)
		if (!room_cover_bind(room, &room->binds[at], arena))
			return command_fail(
			    EXIT_FAILED,
			    "cannot show the private copy in the bind mount %s: %s; unmount it and mount it again",
			    room->binds[at].point, strerror(errno));
	return EXIT_OK;
}

/* The kernel may already have taken the copy away from this path, and the real mount below must stay. */
static void room_uncover(const char *path)
{
	struct statfs filesystem;
	if (path != NULL && statfs(path, &filesystem) == 0 && filesystem.f_type == TMPFS_MAGIC)
		umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW);
}

/* The copy cannot become read-only while a bind mount holds on to a file that the command has replaced, so those mounts
 * go first. The directory is then uncovered too, because --check finds the bind mounts through the real files. */
enum cli_exit room_seal(const struct room *room)
{
	for (size_t at = 0; at < room->bind_count; at++)
		room_uncover(room->binds[at].target);
	if (mount(NULL, room->path, NULL, MS_REMOUNT | MS_RDONLY | MS_NOATIME | room->flags, NULL) == 0) {
		if (room->bind_count != 0)
			room_uncover(room->directory);
		return EXIT_OK;
	}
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

void room_leave(const struct room *room)
{
	room_uncover(room->directory);
}

/* ---- the command ---- */

static bool room_covers(const struct room *room, const char *path)
{
	for (size_t at = 0; at < room->bind_count; at++)
		if (room->binds[at].target != NULL && mount_path_within(path, room->binds[at].target) != NULL)
			return true;
	return mount_path_within(path, room->directory) != NULL;
}

/* The working directory is still the real one, below the tmpfs. */
static void room_exec(const struct room *room, char *const *program, pid_t parent)
{
	char here[PATH_MAX];
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != parent)
		_exit(EXIT_FAILED);
	if (getcwd(here, sizeof here) != NULL && room_covers(room, here) && chdir(here) != 0)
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
