/* SPDX-License-Identifier: Apache-2.0 */
/* The checks of a synced path: the built-in ones for sudo and sshd, and those of --check. */
#pragma once

#include "client/local/synced.h"
#include "client/reload/run.h"

/* How many commands checks_run() may run. Each takes at most SHELL_SECONDS_MAX. */
unsigned checks_count(const struct synced *synced);
/* Checks the files with the changes of `preview`, or as they are if that is NULL. All checks run even if one fails, so
 * that an old failure does not hide a new one. */
struct shell_result checks_run(const struct synced *synced, const struct preview *preview, struct arena *arena);
