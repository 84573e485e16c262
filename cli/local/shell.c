/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/local/shell.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"

enum { SHELL_OUTPUT_BYTES_MAX = 2000, SHELL_NOT_STARTED = 126 /* as in shells */ };

static _Noreturn void shell_become(const struct shell_job *job, int output)
{
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	signal(SIGIO, SIG_DFL);
	if (!job->is_attended) {
		setpgid(0, 0);
		dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
		dup2(output, STDERR_FILENO);
	}
	dup2(STDERR_FILENO, STDOUT_FILENO);
	if (job->preview_count != 0 && !preview_enter(job->previews, job->preview_count)) {
		dprintf(STDERR_FILENO,
		        "etcfs: the new files cannot be shown to the check: %s; that needs overlayfs, and "
		        "CAP_SYS_ADMIN or user namespaces\n",
		        strerror(errno));
		_exit(SHELL_NOT_STARTED);
	}
	execl("/bin/sh", "sh", "-c", job->command, (char *)NULL);
	dprintf(STDERR_FILENO, "etcfs: /bin/sh: %s\n", strerror(errno));
	_exit(SHELL_NOT_STARTED);
}

/* Kills the command, with all that it has started, if it does not. */
static bool shell_ends_in_time(pid_t child)
{
	struct pollfd end = {.fd = pidfd_open(child, 0), .events = POLLIN};
	if (end.fd < 0)
		return true;
	bool ends = poll(&end, 1, SHELL_SECONDS_MAX * CLOCK_MS_PER_S) != 0;
	close(end.fd);
	if (!ends)
		kill(-child, SIGKILL);
	return ends;
}

static const char *shell_output(int output, struct arena *arena)
{
	char text[SHELL_OUTPUT_BYTES_MAX];
	off_t end = lseek(output, 0, SEEK_END);
	ssize_t size = pread(output, text, sizeof text, end > (off_t)sizeof text ? end - (off_t)sizeof text : 0);
	while (size > 0 && text[size - 1] == '\n')
		size--;
	return size > 0 ? arena_format(arena, "\n%.*s", (int)size, text) : "";
}

static const char *shell_wait(const struct shell_job *job, pid_t child, struct arena *arena)
{
	int status = 0;
	bool is_in_time = job->is_attended || shell_ends_in_time(child);
	while (waitpid(child, &status, 0) < 0)
		if (errno != EINTR)
			return arena_format(arena, "was lost: %s", strerror(errno));
	if (!is_in_time)
		return arena_format(arena, "was killed after %d s", SHELL_SECONDS_MAX);
	if (WIFSIGNALED(status))
		return arena_format(arena, "was ended by signal %d", WTERMSIG(status));
	return status != 0 ? arena_format(arena, "ended with status %d", WEXITSTATUS(status)) : NULL;
}

const char *shell_run(const struct shell_job *job, struct arena *arena)
{
	fflush(NULL);
	int output = memfd_create("etcfs-output", MFD_CLOEXEC);
	pid_t child = output >= 0 ? fork() : -1;
	if (child == 0)
		shell_become(job, output);
	const char *failure =
	    child > 0 ? shell_wait(job, child, arena) : arena_format(arena, "cannot be started: %s", strerror(errno));
	if (failure != NULL)
		failure = arena_format(arena, "%s%s", failure, shell_output(output, arena));
	if (output >= 0)
		close(output);
	return failure;
}
