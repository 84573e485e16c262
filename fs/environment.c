/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/environment.h"

#include "base/kernel.h"
#include "base/log.h"

/* Before this version, /proc/PID/fdinfo does not say which file a descriptor refers to: see fs/op/process.h. */
enum { KERNEL_MAJOR_MIN = 5, KERNEL_MINOR_MIN = 14 };

void environment_check(void)
{
	if (kernel_is_older_than(KERNEL_MAJOR_MIN, KERNEL_MINOR_MIN))
		log_warn("kernel_too_old",
		         "minimum=%d.%d consequence=\"a program that reads a file during a save can get parts of both "
		         "versions\" remedy=\"upgrade the kernel, or use etcfs sync instead of the mount\"",
		         KERNEL_MAJOR_MIN, KERNEL_MINOR_MIN);
}

void environment_add_status(void *argument, struct arena *arena, struct replica_status *status)
{
	struct fs *fs = argument;
	status->vitals.has_old_kernel = kernel_is_older_than(KERNEL_MAJOR_MIN, KERNEL_MINOR_MIN);
	bool is_late = replay_is_late(fs->replay);
	if (is_late)
		replica_status_warn(status,
		                    "inotify events are late; check 'etcfs log' for a runaway writer, and check "
		                    "whether the process etcfs-replay is stopped or blocked",
		                    arena);
	bool has_lost = replay_has_lost_events(fs->replay);
	if (has_lost)
		replica_status_warn(
		    status,
		    "inotify events were lost in the last hour; search the daemon's log for event_lost, "
		    "and reload the programs that watch those paths",
		    arena);
	status->vitals.events_fail = is_late || has_lost || replay_is_failing(fs->replay);
	status->vitals.lacks_file_handles = replay_lacks_handles(fs->replay);
	status->vitals.has_hidden_writers = atomic_load(&fs->has_hidden_writers);
}
