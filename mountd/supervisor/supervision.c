/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/supervisor/supervision.h"

#include <signal.h>
#include <sys/wait.h>

enum supervision_action supervision_tick(struct supervision *supervision, enum liveness liveness)
{
	struct supervision_daemon *daemon = &supervision->daemon;
	switch (liveness) {
	case LIVENESS_RESPONSIVE:
		daemon->frozen_ms = 0;
		break;
	case LIVENESS_BUSY:
		/* A deadlocked daemon still has threads that run now and then, and a slow one can look idle for an
		 * instant. So the majority of the samples decides. */
		daemon->frozen_ms -= daemon->frozen_ms != 0 ? SUPERVISION_TICK_MS : 0;
		break;
	case LIVENESS_FROZEN:
		daemon->frozen_ms += SUPERVISION_TICK_MS;
		return daemon->frozen_ms > supervision->timeout_ms / SUPERVISION_FROZEN_PART ? ACTION_KILL
		                                                                             : ACTION_WAIT;
	case LIVENESS_DYING:
		/* A thread that is stuck in the kernel keeps the data directory locked, so no daemon can start. */
		daemon->dying_ms += SUPERVISION_TICK_MS;
		bool is_overdue = daemon->frozen_ms + daemon->dying_ms > supervision->timeout_ms;
		return is_overdue && supervision->holds_mount ? ACTION_ABORT_MOUNT : ACTION_WAIT;
	}
	/* A frozen daemon could block systemd, which then would never start the next supervisor. */
	return supervision->goal == GOAL_LEAVE && daemon->frozen_ms == 0 ? ACTION_LEAVE : ACTION_WAIT;
}

/* After a fatal error, such as a failed write to its log, a daemon exits with status 1 and without notice. */
bool supervision_is_crash(const struct supervision *supervision, int status)
{
	bool was_serving = supervision->daemon.serving_ms != 0 && !supervision->daemon.is_stopping;
	return WIFSIGNALED(status) || (status != 0 && (was_serving || supervision->holds_mount));
}

/* SIGALRM ends a daemon that has not served within --takeover-timeout. Without a mount, the next one has no limit. */
bool supervision_gives_up_mount(const struct supervision *supervision, int status)
{
	bool has_timed_out = WIFSIGNALED(status) && WTERMSIG(status) == SIGALRM;
	return status != 0 && supervision->daemon.serving_ms == 0 &&
	       (has_timed_out || supervision->quick_crashes >= SUPERVISION_RECOVERIES_MAX);
}

enum supervision_action supervision_exited(struct supervision *supervision, int status, uint64_t now_ms)
{
	const struct supervision_daemon *daemon = &supervision->daemon;
	bool has_handed_over = status == 0 && supervision->holds_mount;
	if (supervision->goal == GOAL_STOP)
		return ACTION_EXIT;
	if (supervision->goal == GOAL_ENTRUST)
		return has_handed_over ? ACTION_ENTRUST : ACTION_EXIT;
	if (daemon->is_adopted || has_handed_over)
		return ACTION_START;
	if (daemon->is_stopping || !supervision_is_crash(supervision, status))
		return ACTION_EXIT;
	supervision->has_failed_reload |= daemon->is_reloading;
	/* With no mount to keep, the unit does better: it shows the local copy first, which a mount on /etc needs. But
	 * after a failed reload, it would start the program that has just failed. */
	if (!supervision->holds_mount && supervision->has_manager && !supervision->has_failed_reload)
		return ACTION_EXIT;
	bool is_quick = daemon->serving_ms == 0 || now_ms - daemon->serving_ms < SUPERVISION_QUICK_MS;
	supervision->quick_crashes = is_quick ? supervision->quick_crashes + 1 : 0;
	return supervision->quick_crashes < SUPERVISION_QUICK_CRASHES_MAX ? ACTION_RECOVER : ACTION_EXIT;
}
