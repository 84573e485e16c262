/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/keys/lock_job.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/memory.h"
#include "cli/common/descendants.h"
#include "client/terminal/signals.h"
#include "client/terminal/terminal.h"

enum {
	LOCK_ASKS = 4, /* while the lock is safe */
	LOCK_DIGITS_MAX = 24,
	JOB_GRACE_MS = 5000,   /* between SIGTERM and SIGKILL; the help has it too */
	JOB_SWEEP_MS = 250,    /* between two rounds of SIGKILL, unless a child exits */
	JOB_GIVE_UP_MS = 3000, /* Without the lock, this is how long killed processes get to disappear. */
	JOB_NOT_STARTED = 127, /* as in shells */
	JOB_SIGNAL_STATUS = 128,
};

/* ---- the asker ---- */

uint64_t lock_sure_until_ns(int file)
{
	char digits[LOCK_DIGITS_MAX] = "";
	uint64_t asked_ns = clock_steady_ns();
	if (fgetxattr(file, "user.etcfs.lock_left", digits, sizeof digits - 1) <= 0)
		return 0;
	return asked_ns + strtoull(digits, NULL, 10) * CLOCK_NS_PER_MS;
}

/* Keeps writing to the pipe until when the lock is safe, until nobody reads it. 0 is the last value. */
static void lock_ask_on(int file, int pipe)
{
	uint64_t until_ns;
	struct pollfd reader = {.fd = pipe};
	do {
		until_ns = lock_sure_until_ns(file);
		uint64_t now_ns = clock_steady_ns();
		if (write(pipe, &until_ns, sizeof until_ns) != sizeof until_ns)
			break;
		uint64_t pause_ns = until_ns > now_ns ? (until_ns - now_ns) / LOCK_ASKS : 0;
		poll(&reader, 1, (int)(pause_ns / CLOCK_NS_PER_MS));
	} while (until_ns != 0 && reader.revents == 0);
}

/* Lets the calling child survive a SIGKILL that is meant for etcfs, whether that is sent to the process group, as by
 * timeout(1), or by name, as by pkill(1). It overwrites the command line, and every string that points into it. */
static void helper_detach(const char *title)
{
	setsid();
	prctl(PR_SET_NAME, title);
	FILE *line = fopen("/proc/self/cmdline", "re");
	if (line == NULL)
		return;
	size_t size = 0;
	while (getc(line) != EOF)
		size++;
	fclose(line);
	memset(program_invocation_name, 0, size);
	snprintf(program_invocation_name, size, "%s", title);
}

/* Returns its pid, or -1. *ret_answers is the pipe that it writes to. */
static pid_t asker_start(int file, int *ret_answers)
{
	int pipes[2];
	if (pipe2(pipes, O_CLOEXEC) != 0)
		return -1;
	pid_t asker = fork();
	if (asker == 0) {
		/* This process may hang as long as the node does. Readers of our output must not wait for it. */
		close(pipes[0]);
		close(STDOUT_FILENO);
		close(STDERR_FILENO);
		helper_detach("lock-asker");
		lock_ask_on(file, pipes[1]);
		_exit(EXIT_OK);
	}
	close(pipes[1]);
	*ret_answers = pipes[0];
	return asker;
}

/* ---- the keeper ---- */

struct keeper {
	pid_t shell; /* 0 once it has been reaped */
	int status;  /* of the shell */
	int exits;   /* a signalfd for SIGCHLD */
	int answers; /* from the asker; -1 once the lock is lost */
	uint64_t until_ns;
	/* A socket to etcfs, which sends at most one order and then closes it. -1 from then on. */
	int line;
	bool has_order;
	pid_t spared; /* the process group that has already got the signal, or 0 */
};

static int job_exit_status(int status)
{
	return WIFEXITED(status) ? WEXITSTATUS(status) : JOB_SIGNAL_STATUS + WTERMSIG(status);
}

static int children_watch(void)
{
	sigset_t set;
	sigemptyset(&set);
	sigaddset(&set, SIGCHLD);
	return prctl(PR_SET_CHILD_SUBREAPER, 1) == 0 ? signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK) : -1;
}

/* Returns whether any process of the job is left. */
static bool keeper_reap(struct keeper *keeper)
{
	int status;
	pid_t child;
	while ((child = waitpid(-1, &status, WNOHANG)) > 0) {
		if (child != keeper->shell)
			continue;
		keeper->shell = 0;
		keeper->status = status;
		shutdown(keeper->line, SHUT_WR);
	}
	return child == 0;
}

static bool keeper_has_lock(const struct keeper *keeper)
{
	return clock_steady_ns() < keeper->until_ns;
}

/* Waits until something happens, but not beyond the deadline or the end of the lock. */
static void keeper_wait(struct keeper *keeper, uint64_t deadline_ns)
{
	struct signalfd_siginfo exit;
	uint64_t now_ns = clock_steady_ns();
	if (now_ns >= keeper->until_ns)
		keeper->answers = -1; /* A late answer must not bring the lock back. */
	else
		deadline_ns = MIN(deadline_ns, keeper->until_ns);
	struct pollfd waits[] = {{.fd = keeper->exits, .events = POLLIN},
	                         {.fd = keeper->answers, .events = POLLIN},
	                         {.fd = keeper->line, .events = POLLIN}};
	poll(waits, sizeof waits / sizeof *waits, (int)((MAX(deadline_ns, now_ns) - now_ns) / CLOCK_NS_PER_MS) + 1);
	while (read(keeper->exits, &exit, sizeof exit) > 0)
		continue;
	if (waits[1].revents != 0 &&
	    read(keeper->answers, &keeper->until_ns, sizeof keeper->until_ns) != sizeof keeper->until_ns)
		keeper->until_ns = 0;
	if (waits[2].revents != 0) {
		keeper->has_order = read(keeper->line, &keeper->spared, sizeof keeper->spared) > 0;
		keeper->line = -1;
	}
}

static uint64_t deadline_after(uint64_t delay_ms)
{
	return clock_steady_ns() + delay_ms * CLOCK_NS_PER_MS;
}

/* A process can be unkillable because it runs as another user, or waits for a disk or for a stopped node. As long as
 * the lock is held, that only delays its release. Returns false if such a process has outlived the lock. */
static bool keeper_kill(struct keeper *keeper)
{
	uint64_t give_up_ns = deadline_after(JOB_GIVE_UP_MS);
	while (keeper_reap(keeper)) {
		if (keeper->shell != 0) { /* This much works even without /proc. */
			kill(keeper->shell, SIGKILL);
			kill(-keeper->shell, SIGKILL);
		}
		descendants_signal(SIGKILL, 0);
		if (keeper_has_lock(keeper))
			give_up_ns = deadline_after(JOB_GIVE_UP_MS);
		else if (clock_steady_ns() > give_up_ns)
			return false;
		keeper_wait(keeper, deadline_after(JOB_SWEEP_MS));
	}
	return true;
}

static void keeper_terminate(struct keeper *keeper)
{
	uint64_t deadline_ns = deadline_after(JOB_GRACE_MS);
	descendants_signal(SIGTERM, keeper->spared);
	while (keeper_reap(keeper) && keeper_has_lock(keeper) && clock_steady_ns() < deadline_ns)
		keeper_wait(keeper, deadline_ns);
}

/* Ctrl-C reaches the shell and etcfs together, and the shell may exit before etcfs has reacted. So an exit counts as
 * normal only when etcfs has closed the line without an order. */
static enum cli_exit keeper_run(struct keeper *keeper, const char *name)
{
	while (keeper_has_lock(keeper) && !keeper->has_order && (keeper->shell != 0 || keeper->line >= 0)) {
		keeper_wait(keeper, keeper->until_ns);
		keeper_reap(keeper);
	}
	if (keeper->shell == 0 && WIFEXITED(keeper->status) && !keeper->has_order)
		return (enum cli_exit)WEXITSTATUS(keeper->status);
	if (keeper_has_lock(keeper))
		keeper_terminate(keeper);
	bool has_lock = keeper_has_lock(keeper);
	if (!keeper_kill(keeper))
		return command_fail(
		    EXIT_FAILED,
		    "lost the lock on %s, but some processes of the command could not be killed; they may "
		    "belong to another user, or be waiting for the mount",
		    name);
	if (!has_lock)
		return command_fail(EXIT_FAILED, "lost the lock on %s, so the command was killed", name);
	return (enum cli_exit)job_exit_status(keeper->status);
}

/* At a terminal, the job stays in the foreground process group, so that it can ask for a password. */
static _Noreturn void job_become(const char *command, const sigset_t *mask, pid_t keeper)
{
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != keeper)
		_exit(EXIT_FAILED);
	if (!terminal_is_available())
		setpgid(0, 0);
	signal(SIGPIPE, SIG_DFL);
	sigprocmask(SIG_SETMASK, mask, NULL);
	execl("/bin/sh", "sh", "-c", command, (char *)NULL);
	_exit(JOB_NOT_STARTED);
}

static enum cli_exit job_fail_to_start(void)
{
	return command_fail(EXIT_FAILED, "cannot start the command: %s", strerror(errno));
}

static _Noreturn void keeper_become(struct keeper *keeper, const char *name, const char *command, const sigset_t *mask)
{
	pid_t self = getpid();
	keeper->exits = children_watch();
	keeper->shell = keeper->exits >= 0 ? fork() : -1;
	if (keeper->shell == 0)
		job_become(command, mask, self);
	if (keeper->shell < 0)
		_exit(job_fail_to_start());
	char *own_name = memory_format("%s", name);
	helper_detach("lock-keeper");
	_exit(keeper_run(keeper, own_name));
}

/* ---- etcfs itself ---- */

/* Blocks SIGCHLD and the signals that would end this process, and returns a signalfd for the latter, or -1. */
static int signals_catch(sigset_t *ret_before)
{
	static const int ends[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGALRM, SIGUSR1, SIGUSR2};
	sigset_t set;
	sigemptyset(&set);
	for (size_t at = 0; at < sizeof ends / sizeof *ends; at++) {
		struct sigaction action;
		if (sigaction(ends[at], NULL, &action) == 0 && action.sa_handler != SIG_IGN) /* nohup(1) */
			sigaddset(&set, ends[at]);
	}
	int signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	sigaddset(&set, SIGCHLD);
	signal(SIGCHLD, SIG_DFL);
	signal(SIGPIPE, SIG_IGN);
	sigprocmask(SIG_BLOCK, &set, ret_before);
	return signals;
}

/* Waits for a signal or for the end of the shell, and tells the keeper. Returns the signal, or 0. A terminal sends its
 * signals to the whole foreground group, and a second signal would interrupt the cleanup of those processes. */
static int signals_relay(int signals, int line)
{
	struct pollfd waits[] = {{.fd = signals, .events = POLLIN}, {.fd = line, .events = POLLIN}};
	struct signalfd_siginfo info;
	TEMP_FAILURE_RETRY(poll(waits, sizeof waits / sizeof *waits, -1));
	bool has_signal = read(signals, &info, sizeof info) == sizeof info;
	if (has_signal) {
		pid_t spared = info.ssi_code == SI_KERNEL && info.ssi_signo != SIGHUP ? getpgrp() : 0;
		send(line, &spared, sizeof spared, 0);
	}
	close(line);
	return has_signal ? (int)info.ssi_signo : 0;
}

enum cli_exit lock_job_run(int file, const char *name, const char *command, uint64_t until_ns)
{
	struct keeper keeper = {.until_ns = until_ns};
	sigset_t mask;
	int line[2], status = 0, signals = signals_catch(&mask), exits = children_watch();
	pid_t asker = signals >= 0 && exits >= 0 ? asker_start(file, &keeper.answers) : -1;
	pid_t child = asker > 0 && socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, line) == 0 ? fork() : -1;
	if (child < 0)
		return job_fail_to_start();
	close(line[child == 0 ? 0 : 1]);
	keeper.line = line[1];
	if (child == 0)
		keeper_become(&keeper, name, command, &mask);
	close(keeper.answers);
	int number = signals_relay(signals, line[0]);
	TEMP_FAILURE_RETRY(waitpid(child, &status, 0));
	kill(asker, SIGKILL);
	if (WIFSIGNALED(status)) /* This process has inherited the job. */
		keeper_kill(&(struct keeper){.exits = exits, .answers = -1, .line = -1});
	if (number != 0)
		signals_end_by(number);
	return (enum cli_exit)job_exit_status(status);
}
