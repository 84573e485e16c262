/* SPDX-License-Identifier: Apache-2.0 */
/* Parses a command line according to the declarations of the commands. */
#pragma once

#include "cli/common/command.h"

/* Parses the words after the program's name. Prints the reason on EXIT_USAGE. With only --help or --version,
 * *ret_command is NULL. */
[[nodiscard]] enum cli_exit command_parse(int argc, char *const *argv, struct invocation *ret_invocation,
                                          const struct command **ret_command);
