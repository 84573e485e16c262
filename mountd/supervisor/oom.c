/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/supervisor/oom.h"

#include <fcntl.h>
#include <linux/oom.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/file.h"
#include "base/memory.h"

enum { OOM_MARGIN = 200 }; /* In thousandths of the available memory: see proc_pid_oom_score_adj(5). */

static long oom_read(pid_t process)
{
	char text[sizeof "-1000\n"];
	AUTO_FREE char *path = memory_format("/proc/%d/oom_score_adj", (int)process);
	file_peek(path, text, sizeof text);
	return strtol(text, NULL, 10);
}

static void oom_write(long score)
{
	AUTO_FD int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
	if (fd >= 0)
		dprintf(fd, "%ld", score);
}

void oom_protect_supervisor(void)
{
	long score = oom_read(getpid());
	if (score - OOM_MARGIN > OOM_SCORE_ADJ_MIN)
		oom_write(score - OOM_MARGIN);
}

void oom_prefer_daemon(pid_t supervisor)
{
	long score = oom_read(supervisor);
	if (score != OOM_SCORE_ADJ_MIN) /* With that score, the administrator has exempted the whole service. */
		oom_write(MIN(score + OOM_MARGIN, OOM_SCORE_ADJ_MAX));
}
