/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/old_mount/old_mount.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/held.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/thread.h"
#include "base/visible.h"
#include "base/wait.h"
#include "fs/mount/mountpoint.h"
#include "mountd/old_mount/scan.h"

enum {
	OLD_MOUNT_PAUSE_MS = 2000,
	OLD_MOUNT_PAUSE_MAX_MS = 10 * 60 * 1000,
	OLD_MOUNT_PAUSE_FACTOR = 100, /* A pause is at least this many times as long as the search before it. */
	OLD_MOUNT_SHOWN_MAX = 20,     /* The status names this many programs. The log has all of them. */
};

struct old_mount {
	struct old_mount_options options;
	struct thread thread;
	char *mount_point; /* absolute */
	dev_t device;
	atomic_bool is_stopping;

	pthread_mutex_t mutex; /* Protects the rest, which only the thread changes. */
	pthread_cond_t wake;
	struct old_programs programs;
	struct arena arena; /* The memory of `programs`. */
};

static const char *old_mount_describe(const struct old_mount *old_mount, const struct old_program *program,
                                      struct arena *arena)
{
	if (program->pid == 0)
		return arena_format(arena, "the bind mount at %s is dead; unmount it, and mount it again",
		                    visible_string(program->path, arena));
	const char *unit = strrchr(program->cgroup, '/');
	const char *who = unit != NULL && unit[1] != '\0'
	                      ? arena_format(arena, "%s (pid %u, in %s)", program->name, program->pid, unit + 1)
	                      : arena_format(arena, "%s (pid %u)", program->name, program->pid);
	if (!program->has_copy)
		return visible_string(arena_format(arena, "%s has a dead mount at %s; restart it", who, program->path),
		                      arena);
	const char *text =
	    arena_format(arena,
	                 "%s has the local copy instead of the mount, so its saves do not reach the cluster; "
	                 "rescue them from /proc/%u/root%s (a part of %s), then restart it",
	                 who, program->pid, program->path, old_mount->options.copy_directory);
	return visible_string(text, arena);
}

static void old_mount_add_status(void *argument, struct arena *arena, struct replica_status *status)
{
	struct old_mount *old_mount = argument;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&old_mount->mutex);
	const struct old_programs *programs = &old_mount->programs;
	if (programs->count == 0)
		return;
	status->vitals.has_old_mount = true;
	status->old_mount_pids = arena_zero(arena, programs->count, sizeof *status->old_mount_pids);
	status->old_mount_pid_count = programs->count;
	for (size_t at = 0; at < programs->count; at++) {
		status->old_mount_pids[at] = programs->all[at].pid;
		if (at < OLD_MOUNT_SHOWN_MAX)
			replica_status_warn_root(status, old_mount_describe(old_mount, &programs->all[at], arena),
			                         arena);
	}
	if (programs->count > OLD_MOUNT_SHOWN_MAX)
		replica_status_warn_root(status, "more programs need a restart; search the daemon's log for old_mount",
		                         arena);
}

/* ---- the thread ---- */

static bool old_mount_is_known(const struct old_mount *old_mount, const struct old_program *program)
{
	for (size_t at = 0; at < old_mount->programs.count; at++) {
		const struct old_program *known = &old_mount->programs.all[at];
		if (known->mount_id == program->mount_id && strcmp(known->cgroup, program->cgroup) == 0)
			return true;
	}
	return false;
}

static void old_mount_search(struct old_mount *old_mount, const struct own_mounts *dead)
{
	const char *copy = old_mount->options.copy_directory;
	AUTO_FREE char *copy_directory = copy != NULL ? realpath(copy, NULL) : NULL;
	const struct scan_options options = {old_mount->mount_point, copy_directory, dead, &old_mount->is_stopping};
	struct arena arena = {0};
	struct old_programs programs = {0};
	if (dead->count != 0 || copy_directory != NULL)
		programs = scan_find_programs(&options, &arena);
	for (size_t at = 0; at < programs.count; at++)
		if (!old_mount_is_known(old_mount, &programs.all[at]))
			log_warn("old_mount", "reason=\"%s\"",
			         old_mount_describe(old_mount, &programs.all[at], &arena));
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&old_mount->mutex);
	arena_fini(&old_mount->arena);
	old_mount->arena = arena;
	old_mount->programs = programs;
}

static void old_mount_pause(struct old_mount *old_mount, uint64_t pause_ns)
{
	uint64_t until_ns = clock_steady_ns() + pause_ns;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&old_mount->mutex);
	while (!atomic_load(&old_mount->is_stopping) && wait_until(&old_mount->wake, &old_mount->mutex, until_ns))
		continue;
}

static void *old_mount_run(void *argument)
{
	struct old_mount *old_mount = argument;
	struct own_mounts dead = own_mounts_record(old_mount->options.data_directory, old_mount->device);
	for (uint64_t pause_ms = OLD_MOUNT_PAUSE_MS; !atomic_load(&old_mount->is_stopping);) {
		uint64_t began_ms = clock_steady_ms();
		own_mounts_prune(&dead);
		old_mount_search(old_mount, &dead);
		if (dead.count == 0 && old_mount->options.copy_directory == NULL)
			break;
		if (old_mount->programs.count != 0)
			pause_ms = OLD_MOUNT_PAUSE_MS;
		uint64_t took_ms = clock_steady_ms() - began_ms;
		old_mount_pause(old_mount, MAX(pause_ms, took_ms * OLD_MOUNT_PAUSE_FACTOR) * CLOCK_NS_PER_MS);
		pause_ms = MIN(2 * pause_ms, OLD_MOUNT_PAUSE_MAX_MS);
	}
	return NULL;
}

struct old_mount *old_mount_new(const struct old_mount_options *options, struct replica *replica)
{
	struct old_mount *old_mount = memory_new(sizeof *old_mount);
	old_mount->options = *options;
	old_mount->mount_point = mountpoint_absolute(options->mount_point);
	pthread_mutex_init(&old_mount->mutex, NULL);
	wait_cond_init(&old_mount->wake);
	replica_add_status(replica, &(struct replica_status_source){old_mount_add_status, old_mount});
	return old_mount;
}

enum err old_mount_start(struct old_mount *old_mount)
{
	old_mount->device = mountpoint_device(old_mount->mount_point);
	return thread_start(&old_mount->thread, "old-mount", old_mount_run, old_mount);
}

void old_mount_stop(struct old_mount *old_mount)
{
	if (old_mount == NULL)
		return;
	pthread_mutex_lock(&old_mount->mutex);
	atomic_store(&old_mount->is_stopping, true);
	pthread_cond_signal(&old_mount->wake);
	pthread_mutex_unlock(&old_mount->mutex);
	thread_join(&old_mount->thread);
}

void old_mount_free(struct old_mount *old_mount)
{
	if (old_mount == NULL)
		return;
	arena_fini(&old_mount->arena);
	pthread_cond_destroy(&old_mount->wake);
	pthread_mutex_destroy(&old_mount->mutex);
	free(old_mount->mount_point);
	free(old_mount);
}
