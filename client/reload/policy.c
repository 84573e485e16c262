/* SPDX-License-Identifier: Apache-2.0 */
#include "client/reload/policy.h"

/* A single automatic restart is tolerated, because some services exit on SIGHUP and rely on Restart=. */
enum { POLICY_RESTARTS_MAX = 1 };

static struct reload_decision policy_do(enum reload_action action)
{
	return (struct reload_decision){.action = action};
}

static struct reload_decision policy_fail(enum reload_failure failure)
{
	return (struct reload_decision){ACTION_FAIL, failure};
}

/* ---- states ---- */

/* With a short RestartSec=, a loop spends nearly all its time in starts that fail. */
bool policy_unit_is_looping(const struct unit *unit)
{
	if (unit->state == UNIT_STARTING)
		return unit->restarts > POLICY_RESTARTS_MAX;
	return unit->state == UNIT_AWAITS_RESTART && unit->result != UNIT_SUCCESS;
}

/* systemd counts death by SIGTERM as a clean stop, but not the exit status that stands for it. */
static bool policy_was_terminated(const struct unit *unit)
{
	return unit->state == UNIT_FAILED && unit->result == UNIT_TERMINATED;
}

bool policy_unit_is_down(const struct unit *unit)
{
	return (unit->state == UNIT_FAILED && !policy_was_terminated(unit)) || policy_unit_is_looping(unit);
}

static bool policy_is_changing(const struct unit *unit)
{
	return (unit->state == UNIT_STARTING && !policy_unit_is_looping(unit)) || unit->state == UNIT_STOPPING ||
	       unit->state == UNIT_RELOADING;
}

static bool policy_is_stuck(const struct unit *unit)
{
	uint64_t limit_ms = unit->state == UNIT_RELOADING ? RELOAD_RELOAD_MS_MAX : RELOAD_START_MS_MAX;
	return policy_is_changing(unit) && unit->state_age_ms >= limit_ms;
}

bool policy_unit_is_busy(const struct unit *unit)
{
	return policy_is_changing(unit) && !policy_is_stuck(unit);
}

static bool policy_runs_once(const struct unit *unit)
{
	return unit->is_oneshot && !unit->remains_after_exit;
}

/* A unit is also inactive while it waits for its turn or for a trigger, after a single run, and after one of its
 * dependencies has failed. */
bool policy_unit_is_stopped(const struct unit *unit)
{
	bool is_at_rest = (unit->state == UNIT_INACTIVE && unit->result == UNIT_SUCCESS) || policy_was_terminated(unit);
	return is_at_rest && unit->exists && !unit->has_job && !unit->has_trigger && !unit->lacks_dependency &&
	       !policy_runs_once(unit);
}

/* ---- before the job ---- */

/* The new files may be the fix for whatever it is stuck on, so a restart that is due anyway goes ahead. */
static struct reload_decision policy_plan_stuck(const struct unit *unit, const struct reload_request *request)
{
	bool restarts = request->verb == VERB_RESTART ||
	                (request->verb == VERB_RELOAD_OR_RESTART && !unit->can_reload && !request->never_restarts);
	return restarts && unit->state != UNIT_STOPPING ? policy_do(ACTION_RELOAD) : policy_fail(FAILURE_STUCK);
}

/* To systemd, a looping unit is starting, so even a try-restart applies to it. */
static struct reload_decision policy_plan_down(const struct unit *unit, const struct reload_request *request)
{
	if (request->starts_failed)
		return policy_do(ACTION_RESTART);
	return policy_unit_is_looping(unit) && request->verb == VERB_RESTART ? policy_do(ACTION_RELOAD)
	                                                                     : policy_fail(FAILURE_NOT_RESTARTED);
}

static struct reload_decision policy_plan_running(const struct unit *unit, const struct reload_request *request)
{
	if (request->never_restarts && unit->state == UNIT_RUNNING && !unit->can_reload)
		return policy_fail(FAILURE_CANNOT_RELOAD);
	return policy_do(request->verb == VERB_NONE ? ACTION_OBSERVE : ACTION_RELOAD);
}

/* Such a unit reads the files when it starts. If it is missing, or if a plain reload finds it inactive for another
 * reason than a stop, the verb runs anyway, so that systemctl reports the error.
 *
 * A oneshot unit that loads the files and ends is always inactive. Without a trigger, only a boot would run it. */
static struct reload_decision policy_plan_inactive(const struct unit *unit, const struct reload_request *request)
{
	if (policy_runs_once(unit) && !unit->has_trigger && !unit->has_job && request->starts_failed &&
	    request->verb != VERB_NONE)
		return policy_do(ACTION_RESTART);
	bool runs = request->starts_stopped || !unit->exists ||
	            (request->verb == VERB_RELOAD && !policy_unit_is_stopped(unit)) ||
	            (request->verb == VERB_RESTART && unit->state == UNIT_AWAITS_RESTART);
	return policy_do(runs && request->verb != VERB_NONE ? ACTION_RELOAD : ACTION_LEAVE);
}

struct reload_decision policy_plan_reload(const struct unit *unit, const struct reload_request *request)
{
	if (policy_unit_is_busy(unit))
		return policy_do(ACTION_WAIT);
	if (policy_is_stuck(unit))
		return policy_plan_stuck(unit, request);
	if (policy_unit_is_down(unit) || (request->has_exited && unit->state != UNIT_RUNNING))
		return policy_plan_down(unit, request);
	if (unit->state == UNIT_RUNNING || unit->state == UNIT_UNKNOWN)
		return policy_plan_running(unit, request);
	return policy_plan_inactive(unit, request);
}

/* PartOf= passes on only a restart, and no job at all reaches the parts of a wrapper that is inactive. */
struct reload_decision policy_plan_part(const struct unit *part, const struct reload_request *request, bool is_reached)
{
	bool has_missed_job = !is_reached && (part->state == UNIT_RUNNING || request->has_exited);
	return has_missed_job || policy_unit_is_down(part) ? policy_plan_reload(part, request)
	                                                   : policy_do(ACTION_LEAVE);
}

/* ---- after the job ---- */

/* Whether it has ended without an error, although it is meant to keep running. It is not if it runs once, if a socket
 * or a timer starts it again, if its ExecCondition= is false, or if somebody has queued a job to stop it. */
static bool policy_has_exited(const struct unit *unit)
{
	if (policy_was_terminated(unit))
		return true;
	bool has_ended = unit->state == UNIT_AWAITS_RESTART ||
	                 ((unit->state == UNIT_INACTIVE || unit->state == UNIT_STOPPING) && !unit->has_job);
	return has_ended && unit->result == UNIT_SUCCESS && !unit->is_oneshot && !unit->has_socket_or_timer;
}

static bool policy_has_crashed(const struct unit *unit)
{
	return unit->state == UNIT_FAILED || unit->result == UNIT_CRASHED || unit->result == UNIT_TERMINATED ||
	       unit->restarts > POLICY_RESTARTS_MAX;
}

/* Between the stop and the start of a restart, a unit can be inactive or even failed, but it still has the job. */
static bool policy_is_unfinished(const struct unit *unit)
{
	return !policy_unit_is_looping(unit) && (policy_is_changing(unit) || unit->has_job);
}

/* Somebody may have stopped the unit during the long wait. So if it is inactive now, the reload has failed, but unlike
 * after FAILURE_EXITED, the next one treats it as stopped. */
struct reload_decision policy_judge_reload(const struct unit *unit, enum reload_sent sent)
{
	if (sent == SENT_LONG_AGO && policy_is_unfinished(unit))
		return policy_is_stuck(unit) ? policy_fail(FAILURE_STUCK) : policy_do(ACTION_WAIT);
	if (sent != SENT_TO_IDLE && policy_has_exited(unit))
		return policy_fail(sent == SENT_LONG_AGO ? FAILURE_NOT_STARTED : FAILURE_EXITED);
	if (policy_has_crashed(unit))
		return policy_fail(FAILURE_CRASHED);
	return sent == SENT_LONG_AGO && unit->has_refused_reload ? policy_fail(FAILURE_REFUSED)
	                                                         : policy_do(ACTION_LEAVE);
}

/* systemctl neither waits for the parts of a wrapper nor reports their failures, and the wrapper stays active. A part
 * that was not known to be running may have been stopped on purpose. */
struct reload_decision policy_judge_part(const struct unit *part, enum reload_sent sent)
{
	if (policy_is_unfinished(part))
		return policy_is_stuck(part) ? policy_fail(FAILURE_STUCK) : policy_do(ACTION_WAIT);
	if (sent != SENT_TO_RUNNING && part->state != UNIT_RUNNING && !policy_unit_is_down(part))
		return policy_do(ACTION_LEAVE);
	const struct reload_decision decision =
	    policy_judge_reload(part, sent == SENT_TO_RUNNING ? SENT_TO_RUNNING : SENT_TO_IDLE);
	return decision.action == ACTION_LEAVE && part->has_refused_reload ? policy_fail(FAILURE_REFUSED) : decision;
}

/* ---- later ---- */

/* A unit that a timer starts may run for hours, and reads the files anew each time. */
struct reload_decision policy_look(const struct unit *unit, uint64_t since_us)
{
	if (policy_unit_is_down(unit) && unit->state != UNIT_STARTING)
		return policy_fail(unit->state == UNIT_FAILED ? FAILURE_FAILED : FAILURE_LOOPING);
	if (policy_runs_once(unit))
		return policy_do(ACTION_LEAVE);
	if (policy_is_stuck(unit))
		return policy_fail(FAILURE_STUCK);
	if (policy_is_changing(unit) || unit->state == UNIT_STARTING || unit->has_job || unit->is_unanswered)
		return policy_do(ACTION_WAIT);
	if (unit->state == UNIT_INACTIVE && (!unit->exists || unit->lacks_dependency))
		return policy_fail(FAILURE_CANNOT_START);
	bool is_stale = unit->state == UNIT_RUNNING && unit->changed_us != 0 && unit->changed_us < since_us;
	return is_stale ? policy_fail(FAILURE_STALE) : policy_do(ACTION_LEAVE);
}
