/* SPDX-License-Identifier: Apache-2.0 */
#include "client/reload/job.h"

#include <poll.h>
#include <string.h>

#include "base/cgroup.h"
#include "client/local/synced.h"
#include "client/local/unit_name.h"

/* systemctl returns as soon as it has forked a service of Type=simple, or sent SIGHUP to one. The service gets this
 * long to reject its files. */
enum { JOB_IDLE_MS = 1000 };

/* People also spell the command out, and that needs the same care. */
static const struct {
	const char *prefix;
	struct reload_request request;
} job_forms[] = {
    {"", {VERB_RELOAD_OR_RESTART, .starts_failed = true}},
    {"systemctl restart ", {VERB_RESTART, .starts_stopped = true, .starts_failed = true}},
    {"systemctl reload-or-restart ", {VERB_RELOAD_OR_RESTART, .starts_stopped = true, .starts_failed = true}},
    {"systemctl reload ", {.verb = VERB_RELOAD}},
    {"systemctl try-restart ", {.verb = VERB_RESTART}},
    {"systemctl try-reload-or-restart ", {.verb = VERB_RELOAD_OR_RESTART}},
};

static const char *const job_failures[] = {
    [FAILURE_STUCK] = "is still starting, stopping or reloading",
    [FAILURE_NOT_RESTARTED] = "has failed, and was not restarted",
    [FAILURE_CANNOT_RELOAD] = "cannot reload, and was added without --restart",
    [FAILURE_EXITED] = "exited after its reload",
    [FAILURE_CRASHED] = "failed after its reload",
    [FAILURE_REFUSED] = "has refused its reload",
    [FAILURE_NOT_STARTED] = "is not running after its reload",
};

struct reload_target job_parse(const char *reload)
{
	for (size_t at = 0; at < sizeof job_forms / sizeof *job_forms; at++) {
		size_t size = strlen(job_forms[at].prefix);
		if (strncmp(reload, job_forms[at].prefix, size) == 0 && reload_is_unit(reload + size))
			return (struct reload_target){reload + size, job_forms[at].request};
	}
	return (struct reload_target){0};
}

/* ---- questions ---- */

static bool job_has_busy_instance(const struct unit *unit, struct arena *arena)
{
	for (size_t at = 0; at < unit->instances.count; at++) {
		const struct unit instance = unit_peek(unit->instances.all[at], arena);
		if (policy_unit_is_busy(&instance))
			return true;
	}
	return false;
}

bool job_must_wait(const char *name)
{
	AUTO_ARENA struct arena arena = {0};
	const struct unit unit = unit_peek(name, &arena);
	return policy_unit_is_busy(&unit) || job_has_busy_instance(&unit, &arena);
}

const char *job_find_failure(const char *name, struct arena *arena)
{
	const struct unit unit = unit_peek(name, arena);
	if (unit.state == UNIT_FAILED && policy_unit_is_down(&unit))
		return arena_format(arena, "%s has failed: see journalctl -u %s, and then run 'systemctl restart %s'",
		                    name, name, name);
	return policy_unit_is_looping(&unit) && unit.state == UNIT_AWAITS_RESTART
	           ? arena_format(arena, "%s keeps failing: see journalctl -u %s", name, name)
	           : NULL;
}

static bool job_cgroup_has(const char *cgroup, const uint32_t *pids, size_t count, struct arena *arena)
{
	for (size_t at = 0; at < count && cgroup[0] != '\0'; at++)
		if (synced_rest(cgroup, cgroup_of_process(pids[at], arena)) != NULL)
			return true;
	return false;
}

bool job_has_process(const char *name, const uint32_t *pids, size_t count)
{
	AUTO_ARENA struct arena arena = {0};
	if (count == 0)
		return false;
	const struct unit unit = unit_peek(name, &arena);
	for (size_t at = 0; at < unit.instances.count; at++)
		if (job_cgroup_has(unit_peek(unit.instances.all[at], &arena).cgroup, pids, count, &arena))
			return true;
	return job_cgroup_has(unit.cgroup, pids, count, &arena);
}

/* ---- judging ---- */

struct job {
	const char *name, *unit;
	struct unit_names instances; /* none unless the wrapper is running */
	struct arena *arena;
};

static struct job_result job_of_shell(const struct job *job, struct shell_result shell)
{
	if (shell.failure == NULL)
		return (struct job_result){.status = JOB_DONE};
	shell.failure = arena_format(job->arena, "%s %s", job->name, shell.failure);
	return (struct job_result){.status = JOB_FAILED, .shell = shell};
}

static struct job_result job_of_decision(const struct job *job, const char *unit, struct reload_decision decision)
{
	if (decision.action != ACTION_FAIL)
		return (struct job_result){.status = decision.action == ACTION_WAIT ? JOB_PENDING : JOB_DONE};
	bool is_stuck = decision.failure == FAILURE_STUCK;
	const char *output =
	    arena_format(job->arena, "%s %s: see journalctl -u %s", unit, job_failures[decision.failure], unit);
	struct job_result result =
	    job_of_shell(job, (struct shell_result){.failure = is_stuck ? "timed out" : "failed", .output = output});
	result.status = is_stuck ? JOB_STUCK : decision.failure == FAILURE_EXITED ? JOB_EXITED : JOB_FAILED;
	return result;
}

/* If systemd does not answer, a job that it has accepted stays pending, so that it is not repeated. */
static struct job_result job_judge_one(const struct job *job, const char *name, enum reload_sent kind)
{
	struct unit unit;
	struct job_result result = job_of_shell(job, unit_read(name, SHELL_SECONDS_MAX, job->arena, &unit));
	if (result.status != JOB_DONE) {
		result.status = kind == SENT_LONG_AGO ? JOB_STUCK : JOB_FAILED;
		return result;
	}
	return job_of_decision(
	    job, name, name == job->unit ? policy_judge_reload(&unit, kind) : policy_judge_instance(&unit, kind));
}

static struct job_result job_judge(const struct job *job, enum reload_sent kind)
{
	struct job_result result = job_judge_one(job, job->unit, kind);
	for (size_t at = 0; at < job->instances.count && result.status == JOB_DONE; at++)
		result = job_judge_one(job, job->instances.all[at], kind);
	return result;
}

static struct job_result job_observe(const struct job *job, enum reload_sent kind)
{
	poll(NULL, 0, JOB_IDLE_MS);
	struct job_result result = job_judge(job, kind);
	result.idle_ms = result.status == JOB_DONE ? JOB_IDLE_MS : 0;
	return result;
}

struct job_result job_resume(const char *unit, const char *name, struct arena *arena)
{
	const struct job job = {name, unit, unit_peek(unit, arena).instances, arena};
	const struct job_result result = job_judge(&job, SENT_LONG_AGO);
	return result.status == JOB_DONE ? job_observe(&job, SENT_LONG_AGO) : result;
}

/* ---- acting ---- */

static struct shell_result job_systemctl(const char *verb, const char *unit, struct arena *arena)
{
	return shell_run(&(struct shell_job){.words = SYSTEMCTL(verb, "--", unit)}, arena);
}

static const char *job_verb(const struct reload_request *request)
{
	if (request->verb == VERB_RELOAD)
		return "reload";
	if (request->verb == VERB_RESTART)
		return request->starts_stopped ? "restart" : "try-restart";
	return request->starts_stopped ? "reload-or-restart" : "try-reload-or-restart";
}

/* Restarts on request count towards a unit's start limit (StartLimitBurst= in systemd.unit(5)), so a few quick saves
 * would stop it. This clears that count. It also clears NRestarts, so that only the restarts after our job count. */
static void job_reset(const char *unit, struct arena *arena)
{
	job_systemctl("reset-failed", unit, arena);
}

/* A reset makes a failed unit look as if it was stopped on purpose, and it would stay so if systemd then refused to
 * start it, as for a bad dependency. So such a unit is reset only if the start limit is what has kept it from starting:
 * it has then failed anew without having left that state. */
static struct shell_result job_restart(const struct unit *unit, struct arena *arena)
{
	if (unit->state != UNIT_FAILED)
		job_reset(unit->name, arena);
	const struct shell_result result = job_systemctl("restart", unit->name, arena);
	if (result.failure == NULL || result.timed_out || unit->state != UNIT_FAILED)
		return result;
	const struct unit after = unit_peek(unit->name, arena);
	if (after.state != UNIT_FAILED || after.changed_us == unit->changed_us || after.started_us != unit->started_us)
		return result;
	job_reset(unit->name, arena);
	return job_systemctl("restart", unit->name, arena);
}

static struct shell_result job_act(const struct job *job, const struct unit *unit, const struct reload_request *request,
                                   enum reload_action action)
{
	if (action == ACTION_RESTART)
		return job_restart(unit, job->arena);
	job_reset(unit->name, job->arena);
	return action == ACTION_RELOAD ? job_systemctl(job_verb(request), unit->name, job->arena)
	                               : (struct shell_result){0};
}

static struct job_result job_restart_instances(const struct job *job, const struct reload_request *request)
{
	struct job_result result = {.status = JOB_DONE};
	for (size_t at = 0; at < job->instances.count && result.status == JOB_DONE; at++) {
		const struct unit instance = unit_peek(job->instances.all[at], job->arena);
		if (!policy_unit_is_down(&instance) || instance.state != UNIT_FAILED)
			continue;
		const struct reload_decision decision = policy_plan_reload(&instance, request);
		result = decision.action == ACTION_RESTART ? job_of_shell(job, job_restart(&instance, job->arena))
		                                           : job_of_decision(job, instance.name, decision);
	}
	return result;
}

/* Killing systemctl does not cancel its job, so a time-out decides nothing. */
static struct job_result job_carry_out(const struct job *job, const struct unit *unit,
                                       const struct reload_request *request, enum reload_action action)
{
	enum reload_sent kind = unit->state == UNIT_RUNNING || request->has_exited ? SENT_TO_RUNNING : SENT_TO_IDLE;
	struct job_result result = job_of_shell(job, job_act(job, unit, request, action));
	if (result.status == JOB_DONE)
		result = job_restart_instances(job, request);
	if (result.status == JOB_DONE)
		return job_observe(job, kind);
	const struct job_result judged = job_judge(job, result.shell.timed_out ? SENT_LONG_AGO : kind);
	if (result.shell.timed_out && judged.status != JOB_DONE)
		return judged;
	if (result.shell.timed_out && unit_peek(unit->name, job->arena).changed_us != unit->changed_us)
		return job_observe(job,
		                   SENT_LONG_AGO); /* It has ended just now. Otherwise systemd never got the job. */
	return judged.status == JOB_EXITED ? judged : result;
}

struct job_result job_run(const struct reload_target *target, const char *name, struct arena *arena)
{
	struct job job = {.name = name, .unit = target->unit, .arena = arena};
	struct unit unit;
	struct job_result result = job_of_shell(&job, unit_read(job.unit, SHELL_SECONDS_MAX, arena, &unit));
	if (result.status != JOB_DONE)
		return result;
	const struct reload_decision decision = policy_plan_reload(&unit, &target->request);
	if (decision.action == ACTION_WAIT || job_has_busy_instance(&unit, arena))
		return (struct job_result){.status = JOB_DEFERRED};
	if (decision.action == ACTION_LEAVE || decision.action == ACTION_FAIL) {
		result = job_of_decision(&job, job.unit, decision);
		result.status = result.status == JOB_STUCK ? JOB_FAILED : result.status; /* The job is not ours. */
		return result;
	}
	if (unit.state == UNIT_RUNNING)
		job.instances = unit.instances;
	return job_carry_out(&job, &unit, &target->request, decision.action);
}

bool job_revive(const struct reload_target *target)
{
	AUTO_ARENA struct arena arena = {0};
	if (target->unit == NULL || !target->request.starts_failed)
		return false;
	const struct job job = {.name = "the start", .unit = target->unit, .arena = &arena};
	const struct unit unit = unit_peek(job.unit, &arena);
	return policy_unit_is_down(&unit) &&
	       job_carry_out(&job, &unit, &target->request, ACTION_RESTART).status == JOB_DONE;
}
