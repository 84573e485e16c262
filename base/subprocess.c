/* SPDX-License-Identifier: Apache-2.0 */
#include "base/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

int subprocess_start(const struct subprocess *child, pid_t *ret_pid)
{
	posix_spawn_file_actions_t actions;
	posix_spawn_file_actions_init(&actions);
	if (child->directory != NULL)
		posix_spawn_file_actions_addfchdir_np(&actions, *child->directory);
	for (size_t at = 0; at < child->descriptor_count; at++)
		posix_spawn_file_actions_adddup2(&actions, child->descriptors[at].from, child->descriptors[at].to);
	if (child->input != NULL)
		posix_spawn_file_actions_adddup2(&actions, *child->input, STDIN_FILENO);
	if (child->output != NULL)
		posix_spawn_file_actions_adddup2(&actions, *child->output, STDOUT_FILENO);
	if (child->is_quiet)
		posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
	int error = posix_spawnp(ret_pid, child->words[0], &actions, NULL, (char *const *)child->words,
	                         child->environment != NULL ? child->environment : environ);
	posix_spawn_file_actions_destroy(&actions);
	return error;
}

int subprocess_wait(pid_t pid, int *ret_status)
{
	return TEMP_FAILURE_RETRY(waitpid(pid, ret_status, 0)) == pid ? 0 : errno;
}

int subprocess_run(const struct subprocess *child, int *ret_status)
{
	pid_t pid;
	return subprocess_start(child, &pid) ?: subprocess_wait(pid, ret_status);
}
