/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/service/exec.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/common/descendants.h"
#include "cli/service/reload_report.h"
#include "client/terminal/signals.h"
#include "client/terminal/terminal.h"

/* For the signal handler: the running command, negated if it has a process group of its own. 0: none */
static volatile sig_atomic_t exec_running;

/* Otherwise a command that hangs would stay, and run beside that of the next etcfs. A signal from the terminal has
 * already reached a command in this process group. */
static void exec_end(int number, siginfo_t *info, void *context)
{
	if (exec_running < 0)
		kill(exec_running, number);
	else if (exec_running > 0 && info->si_code != SI_KERNEL)
		descendants_signal(number, 0);
	reload_report_leave();
	signals_end_by(number);
}

void exec_end_by_signals(void)
{
	static const int ends[] = {SIGINT, SIGTERM, SIGHUP};
	const struct sigaction action = {.sa_sigaction = exec_end, .sa_flags = SA_SIGINFO | SA_RESTART};
	for (size_t at = 0; at < sizeof ends / sizeof *ends; at++) {
		struct sigaction before;
		if (sigaction(ends[at], NULL, &before) == 0 && before.sa_handler != SIG_IGN) /* nohup(1) */
			sigaction(ends[at], &action, NULL);
	}
}

/* At a terminal the command stays in the foreground, so that it can ask for a password. */
static pid_t exec_fork(void)
{
	bool has_group = !terminal_is_available();
	pid_t child = fork();
	if (child >= 0 && has_group)
		setpgid(child, child); /* in both processes: either may be first */
	if (child > 0)
		exec_running = has_group ? -child : child;
	return child;
}

/* As process 1, this also reaps the processes that earlier commands have left. */
enum err exec_run(const char *command, struct tee *output, struct problem *problem)
{
	int status = 0;
	tee_open(output);
	pid_t child = exec_fork();
	int error = errno;
	if (child == 0) {
		tee_enter(output);
		execl("/bin/sh", "sh", "-c", command, (char *)NULL);
		_exit(127);
	}
	tee_follow(output, child);
	if (child < 0)
		return problem_set(problem, "cannot start the command: %s", strerror(error));
	for (pid_t ended = 0; ended != child && (ended >= 0 || errno == EINTR);)
		ended = wait(&status);
	exec_running = 0;
	if (WIFSIGNALED(status))
		return problem_set(problem, "the command was killed by signal %d (%s)", WTERMSIG(status),
		                   strsignal(WTERMSIG(status)));
	if (WEXITSTATUS(status) != 0)
		return problem_set(problem,
		                   "the command failed with status %d; it will run again after the next change",
		                   WEXITSTATUS(status));
	return ERR_OK;
}
