/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/restart/fallback.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "mountd/restart/successor.h"

/* Each has the number of a descriptor. Older programs ignore them, because their options begin with ETCFS_. */
#define FALLBACK_PROGRAM "ETCFSD_FALLBACK_PROGRAM"
#define FALLBACK_OPTIONS "ETCFSD_FALLBACK_OPTIONS"
#define FALLBACK_RETURNED "ETCFSD_RETURNED_OPTIONS"

enum { FALLBACK_FD_MIN = 16 }; /* above the numbers at which a successor expects the mount */

static struct {
	int program, options; /* -1: there is no way back */
	bool has_happened;
} fallback = {.program = -1, .options = -1};

/* -1: there is none. */
static int fallback_receive(const char *variable)
{
	const char *text = getenv(variable);
	int fd = text != NULL ? (int)strtol(text, NULL, 10) : -1;
	unsetenv(variable);
	return fd >= FALLBACK_FD_MIN && fcntl(fd, F_SETFD, FD_CLOEXEC) == 0 ? fd : -1;
}

static bool fallback_pass(const char *variable, int fd)
{
	char text[16];
	int kept = fcntl(fd, F_DUPFD, FALLBACK_FD_MIN);
	snprintf(text, sizeof text, "%d", kept);
	return kept >= 0 && setenv(variable, text, 1) == 0;
}

void fallback_clear_environment(void)
{
	unsetenv(FALLBACK_PROGRAM);
	unsetenv(FALLBACK_OPTIONS);
	unsetenv(FALLBACK_RETURNED);
}

int fallback_save_options(const struct option_set *set)
{
	int fd = memfd_create("etcfs-options", MFD_CLOEXEC);
	if (fd < 0 || file_write_all(fd, set->file_text) == ERR_OK)
		return fd;
	close(fd);
	return -1;
}

void fallback_read_options(int fd, struct option_set *set)
{
	struct stat status;
	if (fstat(fd, &status) != 0)
		return;
	char *text = arena_take(&set->arena, (size_t)status.st_size + 1);
	set->reads_no_file = pread(fd, text, (size_t)status.st_size, 0) == status.st_size;
	set->file_text = bytes_of(text, (size_t)status.st_size);
}

void fallback_take(struct option_set *set)
{
	int returned = fallback_receive(FALLBACK_RETURNED);
	fallback.program = fallback_receive(FALLBACK_PROGRAM);
	fallback.options = fallback_receive(FALLBACK_OPTIONS);
	fallback.has_happened = returned >= 0;
	if (returned < 0)
		return;
	prctl(PR_SET_NAME, program_invocation_short_name); /* the kernel may have named it after the descriptor */
	fallback_read_options(returned, set);
	close(returned);
}

bool fallback_has_happened(void)
{
	return fallback.has_happened;
}

static void fallback_close(int fd)
{
	if (fd >= 0)
		close(fd);
}

void fallback_forget(void)
{
	fallback_close(fallback.program);
	fallback_close(fallback.options);
	fallback.program = fallback.options = -1;
}

void fallback_offer(const struct option_set *set)
{
	int program = open("/proc/self/exe", O_PATH | O_CLOEXEC), options = fallback_save_options(set);
	if (program < 0 || options < 0 || !fallback_pass(FALLBACK_OPTIONS, options) ||
	    !fallback_pass(FALLBACK_PROGRAM, program))
		log_warn("fallback_missing",
		         "reason=\"%s\" consequence=\"the node will exit if the new daemon fails to start\"",
		         strerror(errno));
	fallback_close(program);
	fallback_close(options);
}

void fallback_run(char **argv, struct fs_takeover *takeover)
{
	if (fallback.program < 0 || fallback.options < 0 || !fallback_pass(FALLBACK_RETURNED, fallback.options))
		return;
	log_error("successor_failed", "reason=\"see the previous log messages\" consequence=\"the old daemon resumes "
	                              "with its old configuration\" remedy=\"fix the cause, then reload again\"");
	successor_run_former(fallback.program, argv, takeover);
}
