/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/notify/running.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static char running_path[PATH_MAX];
static int running_file = -1;

static void running_handle_stop(int number)
{
	unlink(running_path);
	signal(number, SIG_DFL);
	raise(number);
}

/* A failure is ignored, because alerts must be sent even if the disk is full. The next round tries again. */
static void running_lock(int create_flag)
{
	if (running_file >= 0)
		close(running_file);
	running_file = open(running_path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC | create_flag, 0600);
	if (running_file >= 0)
		fcntl(running_file, F_SETLK, &(struct flock){.l_type = F_RDLCK});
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

void notify_running_renew(void)
{
	struct stat facts;
	if (running_file < 0 || fstat(running_file, &facts) != 0 || facts.st_nlink == 0)
		running_lock(O_CREAT);
}
