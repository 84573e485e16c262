/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/supervisor/supervised.h"

#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/metric.h"
#include "mountd/restart/fallback.h"
#include "mountd/restart/successor.h"
#include "mountd/supervisor/inbox.h"
#include "mountd/supervisor/inherited.h"
#include "mountd/supervisor/liveness.h"
#include "mountd/supervisor/oom.h"
#include "mountd/supervisor/record.h"
#include "mountd/systemd/readiness.h"

enum { SUPERVISED_REPORT_S = 3600 }; /* How long health reports a crash. */

static struct {
	pid_t supervisor;          /* 0 if the daemon was started without one. */
	Supervisor__Record record; /* Other threads read the crashes, which do not change while the replica runs. */
	uint64_t orphaned_ms;      /* When the supervisor was found to have exited, or 0. */
	bool inherits_failed_reload;
	bool expects_mount;             /* This process follows one whose mount programs may have been using. */
	_Atomic int64_t files_broken_s; /* The record's value, for other threads. */
} supervised;

static int64_t supervised_now_s(void)
{
	return clock_wall_ns() / (int64_t)CLOCK_NS_PER_S;
}

bool supervised_is_active(void)
{
	return supervised.supervisor != 0;
}

static void supervised_save(void)
{
	if (supervised_is_active())
		record_write(&supervised.record);
}

void supervised_begin(void)
{
	Supervisor__Record *record = &supervised.record;
	supervised.supervisor = inherited_pid(INHERITED_SUPERVISOR_PID);
	record_lock();
	inbox_connect();
	oom_prefer_daemon(supervised.supervisor);
	*record = record_read();
	if (record->pid != 0 && record->pid != getpid()) {
		record->crashes++;
		record->crashed_s = supervised_now_s();
		record->is_recovering = true;
	}
	bool is_reload = record->pid == getpid();
	supervised.inherits_failed_reload = record->reload_failed && inherited_is_open(INHERITED_OPTIONS);
	supervised.expects_mount = record->has_mount && !is_reload;
	supervised.files_broken_s = record->files_broken_s;
	record->pid = getpid();
	record->reload_failed = supervised.inherits_failed_reload || is_reload;
	supervised_save();
}

struct fs_takeover supervised_take_mount(void)
{
	struct fs_takeover mount =
	    successor_take(supervised_is_active() ? SUCCESSOR_OF_SUPERVISOR : SUCCESSOR_OF_MANAGER);
	supervised_share_mount(mount);
	return mount;
}

void supervised_end(void)
{
	if (supervised_is_active())
		record_note_exit();
}

void supervised_take_options(struct option_set *set)
{
	if (!supervised_is_active() || !inherited_is_open(INHERITED_OPTIONS))
		return;
	fallback_read_options(INHERITED_OPTIONS, set);
	close(INHERITED_OPTIONS);
}

bool supervised_inherits_failed_reload(void)
{
	return supervised.inherits_failed_reload;
}

void supervised_note_failed_reload(void)
{
	supervised.record.reload_failed = true;
	supervised_save();
}

void supervised_note_new_mount(enum supervised_remount remount)
{
	if (supervised.record.is_recovering || (supervised.expects_mount && remount == REMOUNT_UNEXPECTED))
		supervised.record.mount_lost_s = supervised_now_s();
	supervised.record.has_mount = false;
	supervised_save();
}

void supervised_note_mount_ready(void)
{
	if (supervised.record.has_mount)
		return;
	supervised.record.has_mount = true;
	supervised_save();
}

void supervised_note_broken_files(int64_t time_s)
{
	if (time_s == 0 || time_s == supervised.record.files_broken_s)
		return;
	supervised.files_broken_s = supervised.record.files_broken_s = time_s;
	supervised_save();
}

static uint32_t supervised_if_recent(int64_t time_s)
{
	return supervised_now_s() - time_s < SUPERVISED_REPORT_S ? (uint32_t)time_s : 0;
}

static void supervised_add_status(void *argument, struct arena *arena, struct replica_status *status)
{
	status->vitals.crashed_s = supervised_if_recent(supervised.record.crashed_s);
	status->vitals.mount_lost_s = supervised_if_recent(supervised.record.mount_lost_s);
	status->vitals.files_broken_s = supervised_if_recent(supervised.files_broken_s);
}

static enum err supervised_write_metrics(void *argument, struct buffer *buffer)
{
	const struct metric crashes = {"etcfs_crashes_total", "counter",
	                               "Supervised daemons that crashed or froze since the service was last stopped.",
	                               supervised.record.crashes};
	return metrics_write(&crashes, 1, buffer);
}

void supervised_report_crashes(struct replica *replica)
{
	if (!supervised_is_active())
		return;
	replica_add_status(replica, &(struct replica_status_source){.add = supervised_add_status});
	replica_add_metrics(replica, &(struct metrics_source){.write = supervised_write_metrics});
}

/* The supervisor reads all messages before it acts on the daemon's exit, so there is no need to wait for it. */
void supervised_share_mount(struct fs_takeover mount)
{
	if (supervised_is_active() && (mount.connection < 0 || (mount.survives_crash && !successor_store(&mount))))
		successor_withdraw();
}

void supervised_note_pausing(void)
{
	if (supervised_is_active())
		readiness_send(INHERITED_PAUSING);
}

void supervised_note_serving(const struct option_set *set, uint64_t takeover_timeout_ms)
{
	if (!supervised_is_active())
		return;
	supervised.record.takeover_timeout_ms = takeover_timeout_ms;
	supervised.record.is_recovering = false;
	supervised.expects_mount = false;
	supervised.record.reload_failed = supervised.inherits_failed_reload || fallback_has_happened();
	supervised_save();
	AUTO_FD int options = fallback_save_options(set);
	readiness_store(INHERITED_OPTIONS_NAME, options);
	readiness_send(INHERITED_SERVING);
	readiness_wait(); /* An upgrade is complete only when the supervisor runs the new program, too. */
}

bool supervised_is_abandoned(void)
{
	if (!supervised_is_active())
		return false;
	liveness_resume_after(supervised.record.takeover_timeout_ms);
	if (getppid() == supervised.supervisor)
		return false;
	if (supervised.orphaned_ms == 0)
		supervised.orphaned_ms = clock_steady_ms();
	return record_is_removed() ||
	       clock_steady_ms() - supervised.orphaned_ms > supervised.record.takeover_timeout_ms;
}
