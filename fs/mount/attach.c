/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/attach.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "base/memory.h"
#include "base/mount_table.h"
#include "fs/mount/mountpoint.h"
#include "fs/mount/outer.h"
#include "fs/mount/request_queue.h"
#include "fs/mount/swap.h"

#define ATTACH_ARGUMENT "--etcfs-attach"
#define ATTACH_REPLACING "replacing"

enum { WORD_STAGE = 2, WORD_OPTIONS, WORD_MOUNT_POINT, WORD_MODE, WORD_COUNT };
/* The child reports on this pipe with one byte, which is 0 or an errno: once the connection can be read, and again at
 * its end. An exit status would be lost if the daemon was started with SIGCHLD ignored. */
enum { ATTACH_PIPE = 1 };

static void stage_remove(const char *stage)
{
	umount2(stage, MNT_DETACH | UMOUNT_NOFOLLOW);
	rmdir(stage); /* This also ends its mounts in other namespaces. */
}

/* ---- the child ---- */

static bool child_report(int error)
{
	return write(ATTACH_PIPE, &(uint8_t){(uint8_t)error}, 1) == 1;
}

/* Returns the top directory as a detached mount, or -1. The child gives up its descriptor of the connection, so that
 * the lookup fails instead of waiting if the daemon dies. */
static int child_open_top(const char *stage, const char *options)
{
	AUTO_FREE char *top = memory_format("%s/" OUTER_CHILD, stage);
	if (mount("etcfs", stage, MOUNT_TYPE_ETCFS, ATTACH_FLAGS, options) != 0 || close(ATTACH_CONNECTION) != 0 ||
	    !child_report(0))
		return -1;
	return open_tree(AT_FDCWD, top, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
}

/* Returns 0 or an errno. */
static int child_attach(char **words)
{
	AUTO_FD int tree = child_open_top(words[WORD_STAGE], words[WORD_OPTIONS]);
	int error = errno;
	stage_remove(words[WORD_STAGE]);
	if (tree < 0)
		return error;
	/* If the daemon has died since the lookup, its dead mount must not cover the next daemon's. */
	if (poll(&(struct pollfd){.fd = ATTACH_PIPE}, 1, 0) != 0)
		return EPIPE;
	bool replaces = strcmp(words[WORD_MODE], ATTACH_REPLACING) == 0;
	return (replaces ? swap_tree : swap_put_on_top)(words[WORD_MOUNT_POINT], tree) ? 0 : errno;
}

void attach_main(int argc, char **argv)
{
	if (argc != WORD_COUNT || strcmp(argv[1], ATTACH_ARGUMENT) != 0)
		return;
	sigset_t all;
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, NULL);
	_exit(child_report(child_attach(argv)) ? EXIT_SUCCESS : EXIT_FAILURE);
}

/* ---- the daemon ---- */

/* Returns 0 or an errno. */
static int attach_spawn(struct fs *fs, const char *stage, const char *options, int pipe_end, pid_t *ret_child)
{
	const char *mode = fs->replaces_mount ? ATTACH_REPLACING : "new";
	const char *words[] = {"etcfs-mount", ATTACH_ARGUMENT, stage, options, fs->options.mount_point, mode, NULL};
	posix_spawn_file_actions_t actions;
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, fuse_session_fd(fs->session), ATTACH_CONNECTION);
	posix_spawn_file_actions_adddup2(&actions, pipe_end, ATTACH_PIPE);
	posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
	int error = posix_spawn(ret_child, "/proc/self/exe", &actions, NULL, (char *const *)words, environ);
	posix_spawn_file_actions_destroy(&actions);
	return error;
}

/* Waits for the child's next report. Returns EINTR if the child has died instead. */
static int attach_await(int pipe_end)
{
	uint8_t error;
	return TEMP_FAILURE_RETRY(read(pipe_end, &error, 1)) == 1 ? error : EINTR;
}

/* With audit rules, the kernel asks for an extended attribute of the top directory whenever the child names it. That
 * request is refused, which does no harm. */
static void attach_receive(struct fs *fs, const struct fuse_buf *buffer, pid_t child, struct request_queue *early)
{
	const struct fuse_in_header *request = buffer->mem;
	if (request->opcode == FUSE_INIT)
		fuse_session_process_buf(fs->session, buffer);
	else if (request->nodeid == FUSE_ROOT_ID || request->pid == (uint32_t)child)
		outer_answer(fs, request);
	else
		request_queue_add(early, request, request->len);
}

/* Serves until the child's last report, and returns that. A request can be withdrawn between the poll and the read,
 * which therefore must not block. */
static int attach_serve(struct fs *fs, pid_t child, int pipe_end, struct request_queue *early)
{
	int connection = fuse_session_fd(fs->session);
	struct pollfd polls[] = {{.fd = pipe_end, .events = POLLIN}, {.fd = connection, .events = POLLIN}};
	struct fuse_buf buffer = {0};
	fcntl(connection, F_SETFL, O_NONBLOCK);
	for (int size = -EAGAIN; size != 0 && (poll(polls, 2, -1) < 0 || polls[0].revents == 0);) {
		size = fuse_session_receive_buf(fs->session, &buffer); /* 0: unmounted */
		if (size > 0)
			attach_receive(fs, &buffer, child, early);
	}
	fcntl(connection, F_SETFL, 0);
	free(buffer.mem);
	return attach_await(pipe_end);
}

static int attach_by_child(struct fs *fs, const char *stage, const char *options, struct request_queue *early)
{
	int ends[2];
	pid_t child;
	if (pipe2(ends, O_CLOEXEC) != 0)
		return errno;
	AUTO_FD int pipe_end = ends[0];
	int error = attach_spawn(fs, stage, options, ends[1], &child);
	close(ends[1]);
	if (error != 0)
		return error;
	error = attach_await(pipe_end);
	if (error == 0)
		error = attach_serve(fs, child, pipe_end, early);
	TEMP_FAILURE_RETRY(waitpid(child, NULL, 0));
	return error;
}

/* The child can fail after it has removed the mount that it was to replace, or be killed after its last step. */
static void attach_take_back(struct fs *fs, dev_t before)
{
	const char *path = fs->options.mount_point;
	if (mountpoint_device(path) == before)
		return;
	fs->replaces_mount = false;
	if (mountpoint_is_ours(path))
		umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW);
}

int attach_mount(struct fs *fs, const char *options, struct request_queue *early)
{
	char stage[] = SWAP_STAGE;
	if (mkdtemp(stage) == NULL)
		return errno;
	dev_t before = mountpoint_device(fs->options.mount_point);
	int error = attach_by_child(fs, stage, options, early);
	if (error != 0) {
		stage_remove(stage);
		attach_take_back(fs, before);
	}
	return error;
}
