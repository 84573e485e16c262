/* SPDX-License-Identifier: Apache-2.0 */
/* Checks and resolves the values on a parsed command line, each according to its declared type. */
#pragma once

#include "cli/common/command.h"

/* Afterwards, the command can run. Prints the reason for a failure. */
enum cli_exit command_resolve(const struct command *command, struct arena *arena,
                              struct invocation *invocation) MUST_USE;
