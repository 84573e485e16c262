/* SPDX-License-Identifier: Apache-2.0 */
/* The differences that one change has made, for etcfs log --patch. Only one file is in memory at a time. */
#pragma once

#include "api/control/control.h"
#include "cli/common/command.h"

/* Prints those of the change's events. A file that is compacted, or that the user may not read, gets a line that says
 * so, and is no failure. */
[[nodiscard]] enum cli_exit patch_print(const struct invocation *invocation, const Etcfs__Control__Change *change,
                                        struct arena *arena);
