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
#include "mountd/supervisor/record.h"
#include "mountd/systemd/readiness.h"

enum { SUPERVISED_REPORT_S = 3600 }; /* How long health reports a crash. */

static struct {
	pid_t supervisor;          /* 0 if the daemon was started without one. */
	Supervisor__Record record; /* Other threads read the crashes, which do not change while the replica runs. */
	uint64_t orphaned_ms;      /* When the supervisor was found to have exited, or 0. */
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
	*record = record_read();
	if (record->pid != 0 && record->pid != getpid()) {
		record->crashes++;
		record->crashed_s = supervised_now_s();
		record->is_recovering = true;
	}
	record->pid = getpid();
	record->reload_failed = record->reload_failed && inherited_is_open(INHERITED_OPTIONS);
	supervised_save();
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
	return supervised.record.reload_failed && supervised.record.is_recovering;
}

void supervised_note_failed_reload(void)
{
	supervised.record.reload_failed = true;
	supervised_save();
}

void supervised_note_new_mount(void)
{
	if (supervised.record.is_recovering)
		supervised.record.mount_lost_s = supervised_now_s();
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

void supervised_share_mount(struct fs_takeover mount)
{
	if (supervised_is_active())
		successor_entrust(&mount);
}

/* The supervisor reads all messages before it acts on the daemon's exit, so there is no need to wait for it. */
void supervised_withdraw_mount(void)
{
	if (supervised_is_active())
		successor_withdraw();
}

void supervised_note_serving(const struct option_set *set, uint64_t takeover_timeout_ms)
{
	if (!supervised_is_active())
		return;
	supervised.record.takeover_timeout_ms = takeover_timeout_ms;
	supervised.record.is_recovering = false;
	supervised.record.reload_failed |= fallback_has_happened();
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
