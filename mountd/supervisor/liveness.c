/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/supervisor/liveness.h"

#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/directory.h"
#include "base/file.h"
#include "base/memory.h"

enum { LIVENESS_HEAD_BYTES = 256 }; /* Both facts that we need are at the start of their files in /proc. */

/* The system calls in which the daemon's threads wait for work or for each other. */
static const long idle_calls[] = {
    SYS_futex, SYS_ppoll,      SYS_epoll_pwait, SYS_clock_nanosleep,
    SYS_read,  SYS_recvfrom,   SYS_recvmsg,     SYS_restart_syscall,
#ifdef SYS_poll
    SYS_poll,  SYS_epoll_wait,
#endif
};

static void thread_read(pid_t daemon, pid_t thread, const char *name, char text[LIVENESS_HEAD_BYTES])
{
	AUTO_FREE char *path = memory_format("/proc/%d/task/%d/%s", (int)daemon, (int)thread, name);
	file_peek(path, text, LIVENESS_HEAD_BYTES);
}

/* Returns the letter that ps(1) shows, or '?'. */
static int thread_state(pid_t daemon, pid_t thread)
{
	static const char label[] = "\nState:\t";
	char text[LIVENESS_HEAD_BYTES];
	thread_read(daemon, thread, "status", text);
	const char *line = strstr(text, label);
	return line != NULL ? line[sizeof label - 1] : '?';
}

/* A wait for a local disk has the state D. But a wait for a network filesystem or for the journal can have the state S,
 * like an idle thread, so the system call decides. */
static bool thread_is_idle(pid_t daemon, pid_t thread)
{
	char text[LIVENESS_HEAD_BYTES], *end;
	if (thread_state(daemon, thread) != 'S')
		return false;
	thread_read(daemon, thread, "syscall", text);
	long call = strtol(text, &end, 10);
	for (size_t at = 0; end != text && at < sizeof idle_calls / sizeof *idle_calls; at++)
		if (call == idle_calls[at])
			return true;
	return false;
}

static bool threads_are_idle(pid_t daemon)
{
	AUTO_FREE char *path = memory_format("/proc/%d/task", (int)daemon);
	AUTO_DIRECTORY DIR *threads = opendir(path);
	if (threads == NULL)
		return false;
	for (const char *name; (name = directory_next(threads)) != NULL;)
		if (!thread_is_idle(daemon, (pid_t)strtol(name, NULL, 10)))
			return false;
	return true;
}

static bool connection_has_requests(int connection)
{
	struct pollfd polled = {.fd = connection, .events = POLLIN};
	return poll(&polled, 1, 0) == 1 && polled.revents == POLLIN;
}

enum liveness liveness_sample(pid_t daemon, int connection)
{
	int state = thread_state(daemon, daemon);
	if (state == 'Z')
		return LIVENESS_DYING;
	if (state == 'T')
		return LIVENESS_FROZEN;
	if (!connection_has_requests(connection))
		return LIVENESS_RESPONSIVE;
	if (!threads_are_idle(daemon))
		return LIVENESS_BUSY;
	/* The threads may be idle because they have just answered everything. */
	return connection_has_requests(connection) ? LIVENESS_FROZEN : LIVENESS_RESPONSIVE;
}

void liveness_resume_after(uint64_t limit_ms)
{
	static timer_t timer;
	static pid_t owner; /* A child process does not inherit the timer. */
	struct sigevent resume = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGCONT};
	if (owner != getpid() && timer_create(CLOCK_MONOTONIC, &resume, &timer) != 0)
		return;
	owner = getpid();
	timer_settime(timer, 0, &(struct itimerspec){.it_value.tv_sec = (time_t)(limit_ms / CLOCK_MS_PER_S)}, NULL);
}
