/* SPDX-License-Identifier: Apache-2.0 */
/* Reloads one unit: reads its facts, asks the policy, and carries out its decision. Sync and the watcher share it. */
#pragma once

#include "client/reload/policy.h"

struct reload_target {
	const char *unit; /* NULL: the value of --reload is a command */
	struct reload_request request;
	const char *exited; /* as in struct job_result, from the earlier jobs since the last one that succeeded */
};

enum job_status {
	JOB_DONE,
	JOB_DEFERRED, /* The unit is busy, so nothing was done. Begin again once job_must_wait() is false. */
	/* A failure: the service has kept its old files. Do not repeat the job, because HAProxy closes its ports for
	 * two seconds at each attempt. job_resume() and job_look() notice when somebody has made it load them. */
	JOB_REFUSED,
	JOB_PENDING, /* systemd is still working on it. Call job_resume() until that is over, and do not repeat it. */
	JOB_STUCK,   /* The same, but it is overdue, which is a failure. */
	JOB_FAILED,
};

struct job_result {
	enum job_status status;
	struct shell_result shell; /* Its failure is NULL for JOB_DONE, JOB_DEFERRED and JOB_PENDING. */
	uint64_t idle_ms;          /* for how long it has only waited at its end, to see whether the unit crashes */
	const char *exited;        /* A unit list of those that have exited at this job, and so only look stopped. */
};

/* systemd and the kernel's list of processes use different clocks. */
struct job_moment {
	uint64_t systemd_us, steady_ms;
};

/* What a unit is doing now. It is fine if both are NULL. */
struct job_sight {
	const char *failure;
	const char *busy; /* The unit or part that systemd is working on, so that it is too early to tell. */
};

/* A value of --reload names a unit if it is one word, or a plain systemctl command such as "systemctl restart app". */
struct reload_target job_parse(const char *reload);
/* Whether the unit or one of its parts is busy. Ask before the checks, so that no wait separates them from the
 * reload. */
bool job_must_wait(const char *unit);
/* `name` begins the text of a failure. It waits for systemd for at most SHELL_SECONDS_MAX. */
struct job_result job_run(const struct reload_target *target, const char *name, struct arena *arena);
/* Judges a job that was pending, stuck or refused. It does not wait for the job. `sent_ms` is by the steady clock, and
 * may be 0 if the caller finds a refusal with job_look(). */
struct job_result job_resume(const char *unit, const char *name, uint64_t sent_ms, struct arena *arena);
/* A check only protects a running service, and may even need one, for its socket or its RuntimeDirectory=. So after a
 * failed check, this starts the unit if it is down. The caller must know that the files have passed the check before.
 * Returns whether the unit then runs. */
bool job_revive(const struct reload_target *target);
/* A service can fail long after its reload. This finds out whether the unit and its parts are alive and have loaded
 * their files since that moment, which may be zero, or are stopped on purpose. It changes nothing. */
struct job_sight job_look(const char *unit, struct job_moment since, struct arena *arena);
/* Whether the unit is stopped on purpose. For one that has parts, these decide. */
bool job_is_stopped(const char *unit);
/* Whether the unit or one of its parts has last changed its state in this time, by systemd's clock. */
bool job_has_changed_between(const char *unit, uint64_t from_us, uint64_t to_us);
/* Whether one of these processes belongs to the unit or its parts. */
bool job_has_process(const char *unit, const uint32_t *pids, size_t count);
