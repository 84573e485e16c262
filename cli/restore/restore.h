/* SPDX-License-Identifier: Apache-2.0 */
/* What etcfs undo shares with etcfs restore on a machine that syncs the files. */
#pragma once

#include "cli/common/command.h"

/* Warns of this machine's unpublished edits below the key, which the named command does not undo. Returns whether
 * there are any. */
bool restore_warn_unpublished(const struct invocation *invocation, const char *command, struct bytes key,
                              struct arena *arena);
