/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/notify/running.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "client/reload/run.h"

enum { RUNNING_ROUND_MAX_S = 2 * SHELL_SECONDS_MAX /* A round may wait for the command until that times out. */ };

static char running_path[PATH_MAX];
static int running_file = -1;

static void running_handle_stop(int number)
{
	unlink(running_path);
	signal(number, SIG_DFL);
	raise(number);
}

static off_t running_deadline_s(void)
{
	return (off_t)(clock_steady_ms() / CLOCK_MS_PER_S) + RUNNING_ROUND_MAX_S;
}

/* A failure is ignored, because alerts must be sent even if the disk is full. The next round tries again. */
static void running_lock(int create_flag)
{
	if (running_file >= 0)
		close(running_file);
	running_file = open(running_path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC | create_flag, 0600);
	if (running_file >= 0)
		fcntl(running_file, F_SETLK, &(struct flock){.l_type = F_RDLCK, .l_start = running_deadline_s()});
}

void notify_running_begin(const char *data_directory)
{
	static const int stops[] = {SIGTERM, SIGINT, SIGHUP};
	snprintf(running_path, sizeof running_path, "%s/notify.running", data_directory);
	for (size_t at = 0; at < sizeof stops / sizeof *stops; at++)
		if (signal(stops[at], running_handle_stop) == SIG_IGN) /* A signal stays ignored under nohup. */
			signal(stops[at], SIG_IGN);
	running_lock(0); /* The data directory may have been emptied for a new node, and must then stay empty. */
}

void notify_running_renew(bool is_connected)
{
	struct stat facts;
	if (running_file >= 0 && fstat(running_file, &facts) == 0 && facts.st_nlink != 0)
		fcntl(running_file, F_SETLK, &(struct flock){.l_type = F_UNLCK, .l_len = running_deadline_s()});
	else if (is_connected)
		running_lock(O_CREAT);
}
