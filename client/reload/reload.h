/* SPDX-License-Identifier: Apache-2.0 */
/* Makes services use the new files of a synced path: systemd's daemon-reload for unit files, and then each --reload. */
#pragma once

#include "client/local/synced.h"
#include "client/local/unit_name.h"
#include "client/reload/job.h"

/* What the caller keeps between calls, until the next boot. The lists are those of client/reload/unit.h. */
struct reload_memory {
	/* To systemd, a unit that has exited with status 0 at its reload looks as if it was stopped on purpose. These
	 * count as failed until all reloads succeed. */
	const char *exited;
	/* systemd is still working on the jobs of these units, or their services have refused them. */
	const char *pending;
	/* While some reloads have failed or are pending: the checksums of all that have not failed, if one of these has
	 * sent a job. The caller clears it when the files change. */
	const char *passed;
	/* When the last reload began. Each unit must have loaded the files since. Zero: there was none. */
	struct job_moment changed;
};

struct reload_result {
	struct shell_result shell;
	bool must_repeat; /* It has failed, and not just because a job is overdue or was refused. */
	bool is_running;  /* systemd is still working on a job. */
	uint64_t idle_ms; /* for how long it has only waited at its end, to see whether a unit crashes */
};

/* How many commands reload_run() runs. Each normally takes at most SHELL_SECONDS_MAX. */
unsigned reload_count(const struct synced *synced);
/* One of the path's units that is starting, stopping or reloading, or NULL. reload_run() would have to wait for it. */
const char *reload_find_busy(const struct synced *synced);
/* Returns true if only some of the path's reloads have succeeded, so that reload_run() must repeat the others. */
bool reload_is_incomplete(const struct synced *synced, const struct reload_memory *memory);
/* All of them run, even if one fails, but a unit in `passed` gets no second job. No unit is started while --stopped-if
 * is true. */
struct reload_result reload_run(const struct synced *synced, struct reload_memory *memory, struct arena *arena);
/* Judges the pending jobs, without waiting for them. */
struct reload_result reload_resume(const struct synced *synced, struct reload_memory *memory, struct arena *arena);
/* Calls job_revive() for all units of the path, unless --stopped-if is true. Returns whether it has started any. */
bool reload_revive_all(const struct synced *synced);
/* As job_look(), for all units of the path, unless the machine is a declared standby. */
struct job_sight reload_look(const struct synced *synced, const struct reload_memory *memory, struct arena *arena);
/* Whether the service is stopped on purpose. The command in --stopped-if decides that. Without one, the path must
 * reload systemd units, and all of them must be inactive without having failed. */
bool reload_is_stopped(const struct synced *synced);
/* Whether systemd has seen one of the path's units stop after this timestamp of a file. */
bool reload_has_stopped_since(const struct synced *synced, int64_t changed_ns);
/* Whether one of them was last started or reloaded between these timestamps. */
bool reload_has_changed_between(const struct synced *synced, int64_t from_ns, int64_t to_ns);
/* Whether one of the path's units is reloaded without a restart. */
bool reload_keeps_running(const struct synced *synced);
