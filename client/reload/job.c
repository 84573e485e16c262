/* SPDX-License-Identifier: Apache-2.0 */
#include "client/reload/job.h"

#include <poll.h>
#include <string.h>
#include <sys/param.h>

#include "base/cgroup.h"
#include "base/clock.h"
#include "client/local/synced.h"
#include "client/local/unit_name.h"
#include "client/reload/ssh_socket.h"
#include "client/reload/workers.h"

/* systemctl returns as soon as it has forked a service of Type=simple, or sent SIGHUP to one. The service gets this
 * long to reject its files. */
enum { JOB_IDLE_MS = 1000 };

/* Nothing announces that a service has refused its files, so it gets this long to start new workers. The reload
 * commands of nginx and HAProxy parse the same files first, so a large configuration adds twice their time. */
constexpr uint64_t JOB_WORKERS_MS = 5000;
constexpr int JOB_WORKERS_POLL_MS = 100;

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
    [FAILURE_LOOPING] = "keeps failing",
    [FAILURE_CANNOT_START] = "is not running, because it is missing or a unit that it requires has failed",
};

struct reload_target job_parse(const char *reload)
{
	for (size_t at = 0; at < sizeof job_forms / sizeof *job_forms; at++) {
		size_t size = strlen(job_forms[at].prefix);
		if (strncmp(reload, job_forms[at].prefix, size) == 0 && reload_is_unit(reload + size))
			return (struct reload_target){.unit = reload + size, .request = job_forms[at].request};
	}
	return (struct reload_target){0};
}

static const char *job_describe(const char *unit, enum reload_failure failure, struct arena *arena)
{
	if (failure == FAILURE_FAILED)
		return arena_format(arena, "%s has failed: see journalctl -u %s, and then run 'systemctl restart %s'",
		                    unit, unit, unit);
	if (failure == FAILURE_STALE)
		return arena_format(arena, "%s has not loaded them: run 'systemctl reload-or-restart %s'", unit, unit);
	return arena_format(arena, "%s %s: see journalctl -u %s", unit, job_failures[failure], unit);
}

static const char *job_describe_old_workers(const char *unit, struct arena *arena)
{
	return arena_format(
	    arena,
	    "%s has started no new workers, so it still uses its old files: see its error log, and then "
	    "correct the change, or run 'systemctl restart %s'",
	    unit, unit);
}

/* ---- questions ---- */

/* If the wrapper was stopped on purpose, so was a part that has failed, and it must not be started. */
static struct units job_peek_parts(const struct unit *unit, struct arena *arena)
{
	struct units parts = unit_peek_parts(unit, arena);
	size_t count = 0;
	for (size_t at = 0; at < parts.count; at++)
		if (!policy_unit_is_stopped(unit) || parts.all[at].state != UNIT_FAILED)
			parts.all[count++] = parts.all[at];
	parts.count = count;
	return parts;
}

static bool job_has_part(struct units parts, bool (*is)(const struct unit *part))
{
	for (size_t at = 0; at < parts.count; at++)
		if (is(&parts.all[at]))
			return true;
	return false;
}

bool job_must_wait(const char *name)
{
	AUTO_ARENA struct arena arena = {0};
	const struct unit unit = unit_peek(name, &arena);
	return policy_unit_is_busy(&unit) || job_has_part(job_peek_parts(&unit, &arena), policy_unit_is_busy);
}

/* A part that is itself a wrapper is left to its own parts, which are in the same list. */
static bool job_part_is_active(const struct unit *part)
{
	return !policy_unit_is_stopped(part) && !(part->is_wrapper && part->parts.count != 0);
}

bool job_is_stopped(const char *name)
{
	AUTO_ARENA struct arena arena = {0};
	const struct unit unit = unit_peek(name, &arena);
	const struct units parts = job_peek_parts(&unit, &arena);
	bool is_idle_wrapper = unit.is_wrapper && unit.state == UNIT_RUNNING && parts.count != 0;
	return (is_idle_wrapper || policy_unit_is_stopped(&unit)) && !job_has_part(parts, job_part_is_active);
}

bool job_has_changed_between(const char *name, uint64_t from_us, uint64_t to_us)
{
	AUTO_ARENA struct arena arena = {0};
	const struct unit unit = unit_peek(name, &arena);
	const struct units parts = unit_peek_parts(&unit, &arena);
	bool has_changed = unit.changed_us > from_us && unit.changed_us <= to_us;
	for (size_t at = 0; at < parts.count; at++)
		has_changed |= parts.all[at].changed_us > from_us && parts.all[at].changed_us <= to_us;
	return has_changed;
}

static struct job_sight job_look_at(const struct unit *unit, struct job_moment since, struct arena *arena)
{
	const struct reload_decision decision = policy_look(unit, since.systemd_us);
	if (decision.action == ACTION_FAIL)
		return (struct job_sight){.failure = job_describe(unit->name, decision.failure, arena)};
	if (decision.action == ACTION_WAIT)
		return (struct job_sight){.busy = unit->name};
	if (workers_are_old(unit->main_pid, since.steady_ms))
		return (struct job_sight){.failure = job_describe_old_workers(unit->name, arena)};
	return (struct job_sight){.failure = unit->has_ssh_socket ? ssh_socket_find_failure(arena) : NULL};
}

struct job_sight job_look(const char *name, struct job_moment since, struct arena *arena)
{
	const struct unit unit = unit_peek(name, arena);
	const struct units parts = job_peek_parts(&unit, arena);
	struct job_sight sight = job_look_at(&unit, since, arena);
	for (size_t at = 0; at < parts.count && sight.failure == NULL; at++) {
		const struct job_sight next = job_look_at(&parts.all[at], since, arena);
		sight = (struct job_sight){next.failure, sight.busy ?: next.busy};
	}
	return sight;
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
	const struct units parts = unit_peek_parts(&unit, &arena);
	for (size_t at = 0; at < parts.count; at++)
		if (job_cgroup_has(parts.all[at].cgroup, pids, count, &arena))
			return true;
	return job_cgroup_has(unit.cgroup, pids, count, &arena);
}

/* ---- judging ---- */

struct job {
	const char *name, *unit;
	struct units parts;  /* as they were before the job */
	const char *exited;  /* as in struct reload_target */
	uint64_t sent_ms;    /* by the steady clock; 0: no new workers are expected */
	uint64_t workers_ms; /* how long they may take after the job */
	struct arena *arena;
};

static struct job_result job_of_shell(const struct job *job, struct shell_result shell)
{
	if (shell.failure == NULL)
		return (struct job_result){.status = JOB_DONE};
	shell.failure = arena_format(job->arena, "%s %s", job->name, shell.failure);
	return (struct job_result){.status = JOB_FAILED, .shell = shell};
}

static struct job_result job_of_failure(const struct job *job, const char *failure, const char *output)
{
	return job_of_shell(job, (struct shell_result){.failure = failure, .output = output});
}

static struct job_result job_of_decision(const struct job *job, const char *unit, struct reload_decision decision)
{
	if (decision.action != ACTION_FAIL)
		return (struct job_result){.status = decision.action == ACTION_WAIT ? JOB_PENDING : JOB_DONE};
	bool is_stuck = decision.failure == FAILURE_STUCK;
	struct job_result result =
	    job_of_failure(job, is_stuck ? "timed out" : "failed", job_describe(unit, decision.failure, job->arena));
	result.status = is_stuck ? JOB_STUCK : JOB_FAILED;
	if (decision.failure == FAILURE_EXITED)
		unit_list_add(&result.exited, unit, job->arena);
	return result;
}

static struct job_result job_await_workers(const struct job *job, const struct unit *unit)
{
	uint64_t until_ms = clock_steady_ms() + job->workers_ms - MIN(unit->state_age_ms, job->workers_ms);
	for (; workers_are_old(unit->main_pid, job->sent_ms); poll(NULL, 0, JOB_WORKERS_POLL_MS)) {
		if (clock_steady_ms() < until_ms)
			continue;
		struct job_result result =
		    job_of_failure(job, "failed", job_describe_old_workers(unit->name, job->arena));
		result.status = JOB_REFUSED;
		return result;
	}
	return (struct job_result){.status = JOB_DONE};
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
	result = job_of_decision(job, name,
	                         name == job->unit ? policy_judge_reload(&unit, kind) : policy_judge_part(&unit, kind));
	return result.status == JOB_DONE && job->sent_ms != 0 ? job_await_workers(job, &unit) : result;
}

static enum reload_sent job_kind(const struct job *job, const struct unit *before)
{
	return before->state == UNIT_RUNNING || unit_list_has(job->exited, before->name) ? SENT_TO_RUNNING
	                                                                                 : SENT_TO_IDLE;
}

/* All parts are judged, because each one that has exited must be started again. Of several outcomes, the one that comes
 * last in enum job_status is the worst. */
static struct job_result job_judge(const struct job *job, enum reload_sent kind)
{
	struct job_result result = job_judge_one(job, job->unit, kind);
	const char *exited = result.exited;
	for (size_t at = 0; at < job->parts.count; at++) {
		const struct unit *part = &job->parts.all[at];
		const struct job_result next =
		    job_judge_one(job, part->name, kind == SENT_LONG_AGO ? kind : job_kind(job, part));
		unit_list_merge(&exited, next.exited, job->arena);
		result = next.status > result.status ? next : result;
	}
	result.exited = exited;
	return result;
}

static struct job_result job_observe(const struct job *job, enum reload_sent kind)
{
	poll(NULL, 0, JOB_IDLE_MS);
	struct job_result result = job_judge(job, kind);
	result.idle_ms = result.status == JOB_DONE ? JOB_IDLE_MS : 0;
	return result;
}

struct job_result job_resume(const char *unit, const char *name, uint64_t sent_ms, struct arena *arena)
{
	const struct unit now = unit_peek(unit, arena);
	const struct job job = {.name = name,
	                        .unit = unit,
	                        .parts = job_peek_parts(&now, arena),
	                        .sent_ms = sent_ms,
	                        .workers_ms = JOB_WORKERS_MS,
	                        .arena = arena};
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

static struct job_result job_act_on_part(const struct job *job, const struct unit *before,
                                         struct reload_request request)
{
	const struct unit part = unit_peek(before->name, job->arena);
	request.starts_stopped = false;
	request.has_exited = unit_list_has(job->exited, part.name);
	const struct reload_decision decision =
	    policy_plan_part(&part, &request, part.has_job || part.changed_us != before->changed_us);
	if (decision.action != ACTION_RELOAD && decision.action != ACTION_RESTART)
		return job_of_decision(job, part.name, decision);
	return job_of_shell(job, job_act(job, &part, &request, decision.action));
}

static struct job_result job_send(const struct job *job, const struct unit *unit, const struct reload_request *request,
                                  enum reload_action action)
{
	for (size_t at = 0; at < job->parts.count; at++)
		if (job->parts.all[at].state == UNIT_RUNNING)
			job_reset(job->parts.all[at].name, job->arena);
	struct job_result result = job_of_shell(job, job_act(job, unit, request, action));
	for (size_t at = 0; at < job->parts.count && result.status == JOB_DONE; at++)
		result = job_act_on_part(job, &job->parts.all[at], *request);
	return result;
}

/* Killing systemctl does not cancel its job, so a time-out decides nothing. */
static struct job_result job_carry_out(struct job *job, const struct unit *unit, const struct reload_request *request,
                                       enum reload_action action)
{
	enum reload_sent kind = job_kind(job, unit);
	uint64_t sent_ms = clock_steady_ms();
	struct job_result result = job_send(job, unit, request, action);
	bool is_accepted = result.status == JOB_DONE || result.shell.timed_out;
	job->sent_ms = is_accepted && request->verb != VERB_NONE ? sent_ms : 0;
	job->workers_ms = MIN(JOB_WORKERS_MS + 2 * (clock_steady_ms() - sent_ms), RELOAD_RELOAD_MS_MAX);
	if (result.status == JOB_DONE)
		return job_observe(job, kind);
	const struct job_result judged = job_judge(job, result.shell.timed_out ? SENT_LONG_AGO : kind);
	if (result.shell.timed_out && judged.status != JOB_DONE)
		return judged;
	if (result.shell.timed_out && unit_peek(unit->name, job->arena).changed_us != unit->changed_us)
		return job_observe(job,
		                   SENT_LONG_AGO); /* It has ended just now. Otherwise systemd never got the job. */
	return judged.exited != NULL ? judged : result;
}

struct job_result job_run(const struct reload_target *target, const char *name, struct arena *arena)
{
	struct job job = {.name = name, .unit = target->unit, .exited = target->exited, .arena = arena};
	struct reload_request request = target->request;
	struct unit unit;
	struct job_result result = job_of_shell(&job, unit_read(job.unit, SHELL_SECONDS_MAX, arena, &unit));
	if (result.status != JOB_DONE)
		return result;
	request.has_exited = unit_list_has(job.exited, job.unit);
	job.parts = job_peek_parts(&unit, arena);
	const struct reload_decision decision = policy_plan_reload(&unit, &request);
	if (decision.action == ACTION_WAIT || job_has_part(job.parts, policy_unit_is_busy))
		return (struct job_result){.status = JOB_DEFERRED};
	if ((decision.action == ACTION_LEAVE && job.parts.count == 0) || decision.action == ACTION_FAIL) {
		result = job_of_decision(&job, job.unit, decision);
		result.status = result.status == JOB_STUCK ? JOB_FAILED : result.status; /* The job is not ours. */
		return result;
	}
	return job_carry_out(&job, &unit, &request, decision.action);
}

bool job_revive(const struct reload_target *target)
{
	AUTO_ARENA struct arena arena = {0};
	if (target->unit == NULL || !target->request.starts_failed)
		return false;
	struct job job = {.name = "the start", .unit = target->unit, .exited = target->exited, .arena = &arena};
	const struct unit unit = unit_peek(job.unit, &arena);
	return policy_unit_is_down(&unit) &&
	       job_carry_out(&job, &unit, &target->request, ACTION_RESTART).status == JOB_DONE;
}
