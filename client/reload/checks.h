/* SPDX-License-Identifier: Apache-2.0 */
/* The checks of a synced path: those of its service (client/local/known.h), and those of --check. */
#pragma once

#include "client/local/synced.h"
#include "client/reload/run.h"

/* How many commands checks_run() may run. Each takes at most SHELL_SECONDS_MAX. */
unsigned checks_count(const struct synced *synced);
/* Checks the files with the changes of `preview`, or as they are if that is NULL. All checks run even if one fails, so
 * that an old failure does not hide a new one. */
struct shell_result checks_run(const struct synced *synced, const struct preview *preview, struct arena *arena);
/* Whether both run exactly the same commands, as sibling paths of one service do. */
bool checks_equal(const struct synced *left, const struct synced *right, const struct preview *previews, size_t count);
/* As checks_run(), for a change that affects several entries, with a preview for each. */
struct shell_result checks_run_with_all(const struct synced *synced, const struct preview *previews, size_t count,
                                        struct arena *arena);
