/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/restart/successor.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"
#include "mountd/systemd/readiness.h"
#include "store/kv.h"

enum {
	SUCCESSOR_FD_FIRST = 3, /* sd_listen_fds(3): SD_LISTEN_FDS_START */
	SUCCESSOR_FDS_MAX = 3,
};

#define SUCCESSOR_REQUESTS "etcfs-requests"
/* In the environment of --check. Older programs ignore it, because their options begin with ETCFS_. */
#define SUCCESSOR_VERSION "ETCFSD_CLUSTER_VERSION"

static long environment_number(const char *name)
{
	const char *value = getenv(name);
	return value != NULL ? strtol(value, NULL, 10) : 0;
}

static void environment_clear(void)
{
	unsetenv("LISTEN_PID");
	unsetenv("LISTEN_FDS");
	unsetenv("LISTEN_FDNAMES");
}

static void takeover_put(struct fs_takeover *takeover, struct bytes name, int fd)
{
	fcntl(fd, F_SETFD, FD_CLOEXEC);
	if (bytes_equal(name, BYTES_LITERAL(SUCCESSOR_STATE)))
		takeover->state = fd;
	if (bytes_equal(name, BYTES_LITERAL(SUCCESSOR_CONNECTION)))
		takeover->connection = fd;
	if (bytes_equal(name, BYTES_LITERAL(SUCCESSOR_REQUESTS)))
		takeover->requests = fd;
}

/* The last daemon has sent two descriptors, and the service manager has kept only the first. The kernel drops a
 * descriptor that SELinux does not let the receiver use, and the sender is not told. */
static void takeover_report_loss(struct fs_takeover *takeover)
{
	log_warn(
	    "mount_not_kept",
	    "reason=\"systemd did not keep /dev/fuse open during the restart; SELinux forbids that on RHEL, and the "
	    "unit needs FileDescriptorStoreMax=2\" consequence=\"open files on the mount have become invalid, and "
	    "writes to them are lost\" remedy=\"restart the programs that had files open, and use 'systemctl reload "
	    "etcfsd' instead of a restart\"");
	close(takeover->state);
	takeover->state = -1;
}

struct fs_takeover successor_take(enum successor_holder holder)
{
	struct fs_takeover takeover = FS_TAKEOVER_NONE;
	const char *names = getenv("LISTEN_FDNAMES");
	long count = environment_number("LISTEN_FDS");
	if (names != NULL && environment_number("LISTEN_PID") == (long)getpid())
		for (int fd = SUCCESSOR_FD_FIRST; fd < SUCCESSOR_FD_FIRST + count; fd++) {
			size_t size = strcspn(names, ":");
			takeover_put(&takeover, bytes_of(names, size), fd);
			names += size + (names[size] == ':');
		}
	environment_clear();
	if ((takeover.connection >= 0 || takeover.state >= 0) && holder == SUCCESSOR_OF_MANAGER)
		successor_withdraw(); /* if this daemon ends, programs must get errors at once */
	if (takeover.connection < 0 && takeover.state >= 0)
		takeover_report_loss(&takeover);
	fs_takeover_begin(&takeover);
	return takeover;
}

bool successor_store(const struct fs_takeover *takeover)
{
	return readiness_store(SUCCESSOR_STATE, takeover->state) &&
	       readiness_store(SUCCESSOR_CONNECTION, takeover->connection);
}

bool successor_entrust(const struct fs_takeover *takeover)
{
	return takeover->connection < 0 || (successor_store(takeover) && readiness_wait());
}

void successor_withdraw(void)
{
	readiness_unstore(SUCCESSOR_STATE);
	readiness_unstore(SUCCESSOR_CONNECTION);
}

void successor_pass(struct fs_takeover *takeover)
{
	fs_takeover_pause(takeover);
	int *const fds[SUCCESSOR_FDS_MAX] = {&takeover->state, &takeover->connection, &takeover->requests};
	int count = takeover->requests >= 0 ? SUCCESSOR_FDS_MAX : SUCCESSOR_FDS_MAX - 1;
	for (int at = 0; at < count; at++) {
		int moved = fcntl(*fds[at], F_DUPFD_CLOEXEC, SUCCESSOR_FD_FIRST + SUCCESSOR_FDS_MAX);
		close(*fds[at]);
		*fds[at] = moved;
	}
	for (int at = 0; at < count; at++)
		dup2(*fds[at], SUCCESSOR_FD_FIRST + at);
	char pid[24];
	snprintf(pid, sizeof pid, "%ld", (long)getpid());
	setenv("LISTEN_PID", pid, 1);
	setenv("LISTEN_FDS", count == SUCCESSOR_FDS_MAX ? "3" : "2", 1);
	setenv("LISTEN_FDNAMES", SUCCESSOR_STATE ":" SUCCESSOR_CONNECTION ":" SUCCESSOR_REQUESTS, 1);
}

/* Why the check has failed; NULL: it has passed. */
static const char *check_failure(pid_t pid, uint64_t limit_ms)
{
	int status = 0, process = pidfd_open(pid, 0);
	struct pollfd ended = {.fd = process, .events = POLLIN};
	bool is_slow = process >= 0 && poll(&ended, 1, (int)limit_ms) == 0;
	if (is_slow)
		kill(pid, SIGKILL);
	if (process >= 0)
		close(process);
	while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	if (is_slow)
		return "its check did not finish within --takeover-timeout";
	return status != 0 ? "the binary is broken or rejects the configuration; see the previous log messages" : NULL;
}

/* The list with another word at its end. */
static char **words_with(char **words, char *word)
{
	size_t count = 0;
	while (words[count] != NULL)
		count++;
	char **more = memory_new_array(count + 2, sizeof *more);
	memcpy(more, words, count * sizeof *more);
	more[count] = word;
	more[count + 1] = NULL;
	return more;
}

bool successor_refuses(char **argv, unsigned cluster_version, uint64_t limit_ms)
{
	static char check_flag[] = "--check";
	char version[64];
	pid_t pid;
	snprintf(version, sizeof version, SUCCESSOR_VERSION "=%u", cluster_version);
	AUTO_FREE char **words = words_with(argv, check_flag), **variables = words_with(environ, version);
	posix_spawn_file_actions_t actions;
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_addclosefrom_np(&actions, SUCCESSOR_FD_FIRST); /* as in helper_process.c */
	int error = posix_spawnp(&pid, words[0], &actions, NULL, words, variables);
	posix_spawn_file_actions_destroy(&actions);
	const char *failure = error != 0 ? strerror(error) : check_failure(pid, limit_ms);
	if (failure == NULL)
		return false;
	log_error("successor_refused",
	          "program=%s reason=\"%s\" consequence=\"this daemon keeps running\" remedy=\"fix the problem, test "
	          "with 'etcfsd --check', then reload again\"",
	          argv[0], failure);
	return true;
}

bool successor_is_checked(void)
{
	return getenv(SUCCESSOR_VERSION) != NULL;
}

enum err successor_check_version(struct problem *ret_problem)
{
	long version = environment_number(SUCCESSOR_VERSION);
	if (version <= KV_CLUSTER_NEWEST)
		return ERR_OK;
	return problem_set(
	    ret_problem,
	    "the cluster is at version %ld, but etcfsd %s supports only up to version %d; install a newer etcfsd",
	    version, ETCFS_VERSION, KV_CLUSTER_NEWEST);
}

static void successor_prepare(struct fs_takeover *takeover)
{
	if (takeover->connection >= 0)
		successor_pass(takeover);
	readiness_pass_on();
}

void successor_run(char **argv, struct fs_takeover *takeover)
{
	successor_prepare(takeover);
	execvp(argv[0], argv);
	log_error("successor_failed", "program=%s reason=\"%s\"", argv[0], strerror(errno));
}

void successor_run_former(int program, char **argv, struct fs_takeover *takeover)
{
	successor_prepare(takeover);
	fexecve(program, argv, environ);
	log_error("successor_failed", "program=\"the former one\" reason=\"%s\"", strerror(errno));
}
