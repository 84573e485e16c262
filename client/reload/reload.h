/* SPDX-License-Identifier: Apache-2.0 */
/* Makes services use the new files of a synced path: systemd's daemon-reload for unit files, and then each --reload. */
#pragma once

#include "client/local/synced.h"
#include "client/reload/run.h"
#include "client/reload/services.h"

/* How many commands reload_run() runs. Each takes at most SHELL_SECONDS_MAX. */
unsigned reload_count(const struct synced *synced);
/* All of them run, even if one fails. No unit is started while --stopped-if is true.
 *
 * To systemd, a unit that has exited with status 0 at its reload looks as if it was stopped on purpose. So the caller
 * keeps a list of those for the next call, which treats them as failed. It becomes NULL when all reloads succeed. */
struct shell_result reload_run(const struct synced *synced, const char **exited_units, struct arena *arena);
/* How long a successful reload_run() only waits at its end, to see whether a unit crashes. */
int64_t reload_idle_ns(const struct synced *synced);
/* Whether the service is stopped on purpose. The command in --stopped-if decides that. Without one, the path must
 * reload systemd units, and all of them must be inactive without having failed. */
bool reload_is_stopped(const struct synced *synced);
/* Whether systemd has seen one of the path's units stop after this timestamp of a file. */
bool reload_has_stopped_since(const struct synced *synced, int64_t changed_ns);
/* Whether one of the path's units is reloaded without a restart. */
bool reload_keeps_running(const struct synced *synced);

/* Whether this value of --reload names a unit, and one of these processes belongs to that unit. */
bool reload_has_process(const char *reload, const uint32_t *pids, size_t count);

/* False: the value of --reload is a command. */
bool reload_is_unit(const char *reload);
/* The shell script for a value of --reload. A failed unit is started again, and a stopped one stays stopped. */
const char *reload_script(const char *reload, struct arena *arena);

/* A check only protects a running service, and may even need one, for its socket or its RuntimeDirectory=. So after a
 * failed check, this starts the unit of this value of --reload if it has failed. Returns whether it then runs. */
bool reload_revive(const char *reload, struct arena *arena);
/* The same for all units of a path, unless --stopped-if is true. Returns whether it has started any. */
bool reload_revive_all(const struct synced *synced);
/* A service can fail long after its reload. Returns a message if the unit of this value of --reload has done so and is
 * waiting for an automatic restart, and otherwise NULL. */
const char *reload_find_loop(const char *reload, struct arena *arena);

struct service_reload {
	uint32_t digest;   /* of the current files */
	bool may_be_fresh; /* The service may have just started, and needs no reload if it did so with these files. */
	bool has_exited;   /* As in reload_run(). Each call updates it. */
};
/* Reloads a service of `etcfs service`. A running unit is restarted only if the service allows that, and if it was not
 * started with the current files. */
struct shell_result reload_run_service(const struct local_service *service, struct service_reload *reload,
                                       struct arena *arena);
