/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/helper/helper_process.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "fs/helper/helper.h"

extern char **environ;

enum {
	HELPER_START_TRIES_MAX = 5,
	HELPER_START_PAUSE_MS = 20,
	HELPER_RETRY_MS_MIN = 250,
	HELPER_RETRY_MS_MAX = 60000, /* each failure is logged */
};

void helper_process_init(struct helper_process *helper)
{
	*helper = (struct helper_process){.socket = -1, .stop = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
	check(helper->stop >= 0);
}

void helper_process_fini(struct helper_process *helper)
{
	close(helper->stop);
}

void helper_process_stop(struct helper_process *helper)
{
	check(eventfd_write(helper->stop, 1) == 0);
}

bool helper_process_sent(struct helper_process *helper, fuse_req_t req)
{
	pid_t pid = atomic_load_explicit(&helper->pid, memory_order_relaxed);
	return pid != 0 && fuse_req_ctx(req)->pid == pid;
}

/* Runs this program again: a process with threads must not fork without an exec. */
static int spawn(const char *mount_point, int socket, pid_t *ret_pid)
{
	char parent[24];
	snprintf(parent, sizeof parent, "%ld", (long)getpid());
	const char *arguments[] = {"etcfs-replay", HELPER_ARGUMENT, parent, mount_point, NULL};
	posix_spawn_file_actions_t actions;
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, socket, HELPER_SOCKET);
	posix_spawn_file_actions_addclosefrom_np(&actions, HELPER_SOCKET + 1); /* above all /dev/fuse */
	int error = posix_spawn(ret_pid, "/proc/self/exe", &actions, NULL, (char *const *)arguments, environ);
	posix_spawn_file_actions_destroy(&actions);
	return error;
}

static enum err answer_wait(struct helper_process *helper, struct helper_answer *ret_answer)
{
	struct pollfd polls[] = {{.fd = helper->socket, .events = POLLIN}, {.fd = helper->stop, .events = POLLIN}};
	while (poll(polls, 2, -1) < 0)
		if (errno != EINTR)
			return ERR_CLOSED;
	helper->gave_up = polls[1].revents != 0;
	if (helper->gave_up)
		return ERR_STOPPED;
	ssize_t size = recv(helper->socket, ret_answer, sizeof *ret_answer, 0);
	return size == (ssize_t)sizeof *ret_answer ? ERR_OK : ERR_CLOSED;
}

/* The loader may read files of the mount (/etc/ld.so.cache), and must get their content. So the process counts as the
 * helper only after it has said that it runs. Then it waits for a message before its first request. */
static enum err helper_process_greet(struct helper_process *helper)
{
	struct helper_answer ready;
	enum err err = answer_wait(helper, &ready);
	if (err != ERR_OK)
		return err;
	ledger_put(helper->ledger, &helper->entry, LEDGER_RECORD(HELPER_PID, .helper_pid = helper->child));
	atomic_store(&helper->pid, helper->child);
	return send(helper->socket, "", 1, MSG_NOSIGNAL) == 1 ? answer_wait(helper, &ready) : ERR_CLOSED;
}

/* ERR_CLOSED: the process could not be created or was killed, as happens when memory is short. */
static enum err helper_process_try(struct helper_process *helper, const char *mount_point)
{
	int pair[2];
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) {
		log_error("replay_helper_start", "reason=\"%s\"", strerror(errno));
		return ERR_CLOSED;
	}
	pid_t pid;
	int error = spawn(mount_point, pair[1], &pid);
	close(pair[1]);
	if (error != 0) {
		close(pair[0]);
		log_error("replay_helper_start", "reason=\"%s\"", strerror(error));
		return ERR_CLOSED;
	}
	helper->socket = pair[0];
	helper->child = pid;
	enum err err = helper_process_greet(helper);
	if (err == ERR_OK)
		return ERR_OK;
	int status = helper_process_end(helper);
	if (err == ERR_STOPPED)
		return err;
	log_error("replay_helper_start", "mount=%s reason=\"the helper process exited\"", mount_point);
	return WIFSIGNALED(status) ? ERR_CLOSED : ERR_MOUNT;
}

bool helper_process_sleep(struct helper_process *helper, uint64_t time_ms)
{
	return poll(&(struct pollfd){.fd = helper->stop, .events = POLLIN}, 1, (int)time_ms) <= 0;
}

enum err helper_process_start(struct helper_process *helper, const char *mount_point)
{
	enum err err = helper_process_try(helper, mount_point);
	for (int tries = 1; err == ERR_CLOSED && tries < HELPER_START_TRIES_MAX; tries++)
		err = helper_process_sleep(helper, HELPER_START_PAUSE_MS) ? helper_process_try(helper, mount_point)
		                                                          : ERR_STOPPED;
	return err == ERR_CLOSED ? ERR_MOUNT : err;
}

uint64_t helper_process_retry_ms(struct helper_process *helper)
{
	uint64_t now_ms = clock_steady_ms();
	bool has_recovered =
	    helper->retry_ms == 0 || now_ms > helper->failed_ms + helper->retry_ms + HELPER_RETRY_MS_MAX;
	helper->failed_ms = now_ms;
	helper->retry_ms = has_recovered ? HELPER_RETRY_MS_MIN : 2 * helper->retry_ms;
	if (helper->retry_ms > HELPER_RETRY_MS_MAX)
		helper->retry_ms = HELPER_RETRY_MS_MAX;
	return helper->retry_ms;
}

enum err helper_process_ask(struct helper_process *helper, struct helper_call *call, int *ret_error)
{
	if (helper->gave_up)
		return ERR_STOPPED;
	call->number = ++helper->number;
	AUTO_BUFFER struct buffer message;
	buffer_init(&message, HELPER_CALL_BYTES);
	enum err err = helper_call_encode(call, &message);
	if (err != ERR_OK)
		return err;
	struct helper_answer answer;
	if (send(helper->socket, message.data, message.size, MSG_NOSIGNAL) != (ssize_t)message.size)
		return ERR_CLOSED;
	err = answer_wait(helper, &answer);
	if (err != ERR_OK)
		return err;
	if (answer.number != call->number)
		return ERR_CLOSED;
	*ret_error = answer.error;
	return ERR_OK;
}

int helper_process_end(struct helper_process *helper)
{
	pid_t pid = helper->child;
	if (pid == 0)
		return 0;
	close(helper->socket); /* an idle helper then exits by itself; the status of one that had ended says why */
	helper->socket = -1;
	int status = 0;
	if (waitpid(pid, &status, WNOHANG) == 0) {
		kill(pid, SIGKILL);
		while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
			continue;
	}
	helper->child = 0;
	ledger_remove(helper->ledger, &helper->entry);
	atomic_store(&helper->pid, 0); /* only after the reaping: the pid may be used again */
	return status;
}
