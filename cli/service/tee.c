/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/service/tee.h"

#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"

enum { TEE_LOOK_MS = 50 /* between two looks whether the child has ended */ };

void tee_open(struct tee *tee)
{
	tee->size = 0;
	if (isatty(STDERR_FILENO) == 1 || pipe2(tee->ends, O_CLOEXEC) != 0)
		tee->ends[0] = tee->ends[1] = -1;
}

void tee_enter(const struct tee *tee)
{
	struct stat output, errors;
	if (tee->ends[1] < 0)
		return;
	if (fstat(STDOUT_FILENO, &output) == 0 && fstat(STDERR_FILENO, &errors) == 0 &&
	    output.st_dev == errors.st_dev && output.st_ino == errors.st_ino)
		dup2(tee->ends[1], STDOUT_FILENO);
	dup2(tee->ends[1], STDERR_FILENO);
}

/* Returns as read(2). */
static ssize_t tee_pass(struct tee *tee)
{
	char piece[TEE_BYTES_MAX];
	ssize_t size = read(tee->ends[0], piece, sizeof piece);
	if (size <= 0)
		return size;
	enum err err = file_write_all(STDERR_FILENO, bytes_of(piece, (size_t)size));
	(void)err; /* a full log must not stop the command */
	size_t room = TEE_BYTES_MAX - (size_t)size, stays = tee->size < room ? tee->size : room;
	memmove(tee->kept, tee->kept + tee->size - stays, stays);
	memcpy(tee->kept + stays, piece, (size_t)size);
	tee->size = stays + (size_t)size;
	return size;
}

static bool tee_child_runs(pid_t child)
{
	siginfo_t info = {0};
	return waitid(P_PID, (id_t)child, &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid == 0;
}

/* The child may have started a program that is to stay, also beyond this process. Without a reader, that would die of
 * SIGPIPE. */
static void tee_hand_over(struct tee *tee)
{
	struct pollfd end = {.fd = tee->ends[0], .events = POLLIN};
	int left = 0;
	ioctl(end.fd, FIONREAD, &left);
	for (ssize_t size = 1; left > 0 && size > 0; left -= (int)size)
		size = tee_pass(tee);
	if ((poll(&end, 1, 0) == 1 && end.revents == POLLHUP) || fork() != 0)
		return;
	setsid();
	dup2(end.fd, STDIN_FILENO);
	dup2(STDERR_FILENO, STDOUT_FILENO);
	execlp("cat", "cat", (char *)NULL);
	_exit(1);
}

void tee_follow(struct tee *tee, pid_t child)
{
	struct pollfd end = {.fd = tee->ends[0], .events = POLLIN};
	if (end.fd >= 0) {
		close(tee->ends[1]);
		while (child > 0 && tee_child_runs(child))
			if (poll(&end, 1, TEE_LOOK_MS) == 1 && tee_pass(tee) == 0)
				break;
		tee_hand_over(tee);
		close(end.fd);
	}
	while (tee->size > 0 && tee->kept[tee->size - 1] == '\n')
		tee->size--;
	tee->kept[tee->size] = '\0';
}
