/* SPDX-License-Identifier: Apache-2.0 */
/* The warnings of etcfs sync add, about mistakes that would otherwise surface only at a later change. */
#pragma once

#include "client/local/synced.h"
#include "client/terminal/invocation.h"

/* Fails if a check could not see the new files. Such a check is worse than none, so a warning is not enough. */
[[nodiscard]] enum cli_exit warnings_refuse_blind_checks(const struct synced *synced);
/* Changes nothing, and runs none of the path's commands. */
void warnings_print(const struct synced *synced, struct arena *arena);
/* The two warnings that also apply to an image, for etcfs sync import. */
void warnings_print_suspects(const struct synced *synced, struct arena *arena);
void warnings_print_root_keys(const struct synced *synced, struct arena *arena);
/* Runs the path's checks and tests on the files as they are. */
void warnings_run_checks(const struct synced *synced, struct arena *arena);
