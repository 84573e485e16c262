/* SPDX-License-Identifier: Apache-2.0 */
/* Makes services use the new files of a synced path: systemd's daemon-reload for unit files, and then each --reload. */
#pragma once

#include "client/local/shell.h"
#include "client/local/synced.h"

/* How many commands reload_run() runs. Each takes at most SHELL_SECONDS_MAX. */
unsigned reload_count(const struct synced *synced);
/* All of them run, even if one fails. */
struct shell_result reload_run(const struct synced *synced, struct arena *arena);
/* How long a successful reload_run() only waits at its end, to see whether a unit crashes. */
int64_t reload_idle_ns(const struct synced *synced);
/* Whether the service is stopped on purpose. The command in --stopped-if decides that. Without one, the path must
 * reload systemd units, and all of them must be inactive without having failed. */
bool reload_is_stopped(const struct synced *synced);

/* False: the value of --reload is a command. */
bool reload_is_unit(const char *reload);
/* The shell script for a value of --reload. A failed unit is started again, and a stopped one stays stopped. */
const char *reload_script(const char *reload, struct arena *arena);
