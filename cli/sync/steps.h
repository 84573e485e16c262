/* SPDX-License-Identifier: Apache-2.0 */
/* The common ground of the phases of a round: reading contents, stopping steps, and running checks and reloads. */
#pragma once

#include "cli/local/shell.h"
#include "cli/sync/round.h"

/* The content that the listing has found. ERR_BUSY: it has changed since. */
enum err steps_read(struct round *round, const struct name *name, enum side side, struct arena *arena,
                    struct bytes *ret_content, struct problem *ret_problem) MUST_USE;

/* The steps of this kind that are not made yet. */
size_t steps_count(const struct names *names, enum step step);
/* Records an error that passes as the cause for which the round waits, unless it has one. */
void steps_wait(struct round *round, enum err err, const struct problem *problem);
/* ERR_BUSY: the service runs this round, and the path was paused, removed or added again meanwhile. */
enum err steps_check_options(const struct round *round, struct problem *ret_problem) MUST_USE;

/* Runs the path's checks: on the local files, with the changes of `preview` unless that is NULL. */
struct shell_result steps_check(struct round *round, const struct preview *preview);
/* Makes a reload due for edits that cannot be published yet, unless they have to be tested first. */
void steps_find_offline_edits(struct round *round);
/* Whether the local files pass their checks. A failure is the state's trouble. */
bool steps_may_reload(struct round *round);
/* If one is due, and the files pass their checks. A failure is the state's trouble. */
void steps_reload(struct round *round);
