/* SPDX-License-Identifier: Apache-2.0 */
/* Checks and resolves the values on a parsed command line, each according to its declared type. */
#pragma once

#include "cli/common/command.h"

/* Afterwards, the command can run. Prints the reason for a failure. */
[[nodiscard]] enum cli_exit command_resolve(const struct command *command, struct arena *arena,
                                            struct invocation *invocation);

/* Whether the first argument could be meant as the value of --edit, as in `etcfs undo 41-56`. */
bool arguments_begin_with_edit(const struct command *command, const struct invocation *invocation);
/* Turns that argument, which must be the only one so far, into the option. */
void arguments_take_edit(struct invocation *invocation);
