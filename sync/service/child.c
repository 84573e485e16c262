/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/service/child.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/proto.h"
#include "client/reload/run.h"
#include "sync/service/channel.h"
#include "sync/service/service.pb-c.h"
#include "sync/service/worker.h"

enum { CHILD_POLL_MS = 5, CHILD_TURN_MS = 500, CHILD_RESTART_MS = 1000, CHILD_SILENT_MS = 2 * WORKER_REPORT_MS };

void child_init(struct child *child)
{
	*child = (struct child){.socket = -1, .heard_ms = clock_steady_ms()};
	buffer_init(&child->outcome, CONTROL_FRAME_BYTES_MAX);
	buffer_init(&child->acceptance, CONTROL_FRAME_BYTES_MAX);
}

void child_fini(struct child *child)
{
	if (child->socket >= 0)
		close(child->socket);
	changes_clear(&child->changes);
	buffer_fini(&child->outcome);
	buffer_fini(&child->acceptance);
}

/* The new process closes the service's descriptors, or it would keep the watch and the other workers' sockets open. */
static _Noreturn void child_become(const struct invocation *invocation, const struct synced *synced, int socket,
                                   pid_t parent)
{
	const int first = STDERR_FILENO + 1;
	signal(SIGTERM, SIG_DFL);
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != parent || (socket != first && dup3(socket, first, O_CLOEXEC) < 0))
		_exit(EXIT_FAILED);
	closefrom(first + 1);
	worker_run(invocation, synced, first);
}

void child_start(struct child *child, const struct invocation *invocation, const struct synced *synced)
{
	int ends[2] = {-1, -1};
	if (child->socket >= 0 || clock_steady_ms() < child->start_ms)
		return;
	child->start_ms = clock_steady_ms() + CHILD_RESTART_MS;
	pid_t parent = getpid(), pid = socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0 ? fork() : -1;
	if (pid == 0)
		child_become(invocation, synced, ends[1], parent);
	if (pid < 0)
		log_warn("sync_worker_failed", "path=%s error=\"%s\"", synced->path, strerror(errno));
	if (ends[0] < 0)
		return;
	close(ends[1]); /* without a process, the next read ends the socket */
	fcntl(ends[0], F_SETFL, O_NONBLOCK);
	child->socket = ends[0];
	child->changes.is_all = true;
}

/* The service may be waiting for a node that hangs, so the handler does all the work. It makes only system calls,
 * and never returns. Closing its socket tells a worker to stop. */
static void child_stop_all(int number)
{
	closefrom(STDERR_FILENO + 1);
	for (int waited_ms = 0; waited_ms < WORKER_STOP_MS && waitpid(-1, NULL, WNOHANG) >= 0;
	     waited_ms += CHILD_POLL_MS)
		poll(NULL, 0, CHILD_POLL_MS);
	_exit(EXIT_OK);
}

void child_stop_all_on_sigterm(void)
{
	sigaction(SIGTERM, &(struct sigaction){.sa_handler = child_stop_all}, NULL);
}

bool child_has_news(const struct child *child)
{
	return child->socket >= 0 && (child->retries || !changes_are_empty(&child->changes));
}

bool child_is_working(const struct child *child)
{
	return child->notified_ms != 0 && clock_steady_ms() < child->notified_ms + CHILD_TURN_MS;
}

void child_notify(struct child *child, int64_t revision, bool others_are_pending)
{
	const Sync__Notice notice = {.base = PROTO_BASE(sync__notice),
	                             .has_watch = revision >= 0,
	                             .revision = MAX(revision, 0),
	                             .names = child->changes.names,
	                             .n_names = child->changes.count,
	                             .is_all = child->changes.is_all,
	                             .question = child->question,
	                             .acceptance = proto_data(buffer_bytes(&child->acceptance)),
	                             .others_are_pending = others_are_pending,
	                             .retry = child->retries};
	if (!child_has_news(child) || channel_send(child->socket, &notice.base) != ERR_OK)
		return;
	if (!changes_are_empty(&child->changes))
		child->notified_ms = clock_steady_ms();
	changes_clear(&child->changes);
	buffer_clear(&child->acceptance);
	child->retries = false;
	child->others_are_pending = others_are_pending;
}

static uint64_t child_excused_ms(const struct child *child, uint64_t now_ms)
{
	return child->command_ms != 0 ? MIN(now_ms, child->deadline_ms) - child->command_ms : 0;
}

static enum child_news child_hear(struct child *child, const Sync__Progress *progress)
{
	uint64_t now_ms = clock_steady_ms();
	struct bytes outcome = proto_bytes(progress->followed);
	child->notified_ms = 0;
	child->heard_ms = outcome.size != 0 ? now_ms : child->heard_ms + child_excused_ms(child, now_ms);
	child->command_ms = progress->commands != 0 ? now_ms : 0;
	child->deadline_ms = now_ms + (uint64_t)progress->commands * SHELL_SECONDS_MAX * CLOCK_MS_PER_S;
	bool is_news = outcome.size != 0 && !bytes_equal(outcome, buffer_bytes(&child->outcome));
	if (is_news) {
		buffer_clear(&child->outcome);
		buffer_put(&child->outcome, outcome);
	}
	return progress->has_changed ? CHILD_HAS_CHANGED_FILES : is_news ? CHILD_HAS_OUTCOME : CHILD_NO_NEWS;
}

enum child_news child_read(struct child *child, const struct synced *synced)
{
	AUTO_ARENA struct arena arena = {0};
	enum child_news most = CHILD_NO_NEWS;
	const Sync__Progress *progress;
	enum err err;
	while ((err = channel_receive(child->socket, &sync__progress__descriptor, &arena, &progress)) == ERR_OK) {
		enum child_news news = child_hear(child, progress);
		most = MAX(most, news);
	}
	if (err != ERR_BUSY) {
		log_warn("sync_worker_died", "path=%s reason=\"restarting it\"", synced->path);
		close(child->socket);
		child->socket = -1;
		child->command_ms = 0;
		child->died_ms = child->died_ms != 0 ? child->died_ms : clock_steady_ms();
	}
	return most;
}

/* A worker that crashes in every round cannot report for how long it has been behind, so the service counts that. */
void child_add_silence(struct child *child, Etcfs__Control__Followed *path)
{
	uint64_t now_ms = clock_steady_ms(), silent_ms = now_ms - child->heard_ms - child_excused_ms(child, now_ms);
	if (child->socket >= 0 && now_ms > child->start_ms + CHILD_SILENT_MS)
		child->died_ms = 0;
	if (path->behind_ms != 0 || silent_ms > CHILD_SILENT_MS)
		path->behind_ms += silent_ms;
	path->is_behind_by_hold &= silent_ms <= CONTROL_SYNC_LATE_MS && child->died_ms == 0;
	if (silent_ms > CHILD_SILENT_MS)
		path->behind_reason =
		    (char *)"the sync process for this path is busy or stuck; see 'journalctl -u etcfs-sync'";
	if (child->died_ms != 0 && now_ms - child->died_ms > MAX(path->behind_ms, CONTROL_SYNC_LATE_MS)) {
		path->behind_ms = now_ms - child->died_ms;
		path->behind_reason =
		    (char *)"the sync process for this path keeps crashing; see 'journalctl -u etcfs-sync'";
	}
}
