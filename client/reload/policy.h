/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides from the facts of a unit how to make it use new files, and afterwards whether that has worked. It is pure.
 *
 *  1. A unit that is starting, stopping or reloading is awaited. It may already have read the old files, and systemd
 *     turns a try-reload of a unit that is not active into a successful no-op (job_type_collapse() in its job.c).
 *  2. A failed unit is started again, and a stopped one stays stopped, unless the request says otherwise.
 *  3. A job that systemd has accepted is judged by the unit's state, however long it takes, and is not repeated.
 *  4. A wrapper stands for its parts, and each of them is planned and judged like a unit of its own.
 */
#pragma once

#include "client/reload/unit.h"

enum {
	/* After this long in one step, a unit counts as stuck. systemd's own limit for a start or a stop is normally
	 * 90 seconds, but a unit can turn that off. */
	RELOAD_START_MS_MAX = 5 * 60 * 1000,
	RELOAD_RELOAD_MS_MAX = SHELL_SECONDS_MAX * 1000,
};

enum reload_verb {
	VERB_NONE, /* The running unit has these files already. */
	VERB_RELOAD,
	VERB_RELOAD_OR_RESTART,
	VERB_RESTART,
};

struct reload_request {
	enum reload_verb verb;
	bool starts_stopped, starts_failed;
	bool never_restarts; /* A running unit that cannot reload is an error. */
	bool has_exited;     /* It has exited at an earlier reload, so it was not stopped on purpose. */
};

enum reload_action {
	ACTION_LEAVE,   /* Nothing is left to do. */
	ACTION_WAIT,    /* Ask again later. */
	ACTION_OBSERVE, /* Only make sure that it keeps running. */
	ACTION_RELOAD,  /* Run the request's verb, which may be a restart. */
	ACTION_RESTART, /* Start it again after a failure, or run a oneshot unit. */
	ACTION_FAIL,
};

enum reload_failure {
	FAILURE_NONE,
	FAILURE_STUCK,
	FAILURE_NOT_RESTARTED,
	FAILURE_CANNOT_RELOAD,
	FAILURE_EXITED,
	FAILURE_CRASHED,
	FAILURE_REFUSED,
	FAILURE_NOT_STARTED,
	/* Only policy_look() finds these: */
	FAILURE_FAILED,
	FAILURE_LOOPING,
	FAILURE_CANNOT_START,
	FAILURE_STALE,
};

struct reload_decision {
	enum reload_action action;
	enum reload_failure failure;
};

/* How the job was sent. Except in the last case, systemctl has seen it end. */
enum reload_sent {
	SENT_TO_IDLE,
	SENT_TO_RUNNING, /* The unit was running before, or should have been. */
	SENT_LONG_AGO,   /* It took too long for systemctl, so only the unit's state shows how it has ended. */
};

/* It has failed, and systemd keeps starting it again. */
bool policy_unit_is_looping(const struct unit *unit);
/* It has failed, or is looping. */
bool policy_unit_is_down(const struct unit *unit);
/* It is in the middle of a start, a stop or a reload, and is not stuck. */
bool policy_unit_is_busy(const struct unit *unit);
/* It was stopped on purpose. */
bool policy_unit_is_stopped(const struct unit *unit);

struct reload_decision policy_plan_reload(const struct unit *unit, const struct reload_request *request);
/* For a part, after the job of its wrapper, which may not have reached it. A stopped part stays stopped. */
struct reload_decision policy_plan_part(const struct unit *part, const struct reload_request *request, bool is_reached);
/* These return ACTION_LEAVE for a success, ACTION_WAIT or ACTION_FAIL. The unit was reset before its job. */
struct reload_decision policy_judge_reload(const struct unit *unit, enum reload_sent sent);
struct reload_decision policy_judge_part(const struct unit *part, enum reload_sent sent);
/* The same at any later time: the unit must be stopped on purpose, or be alive and have been started or reloaded since
 * `since_us`, by systemd's clock. */
struct reload_decision policy_look(const struct unit *unit, uint64_t since_us);
