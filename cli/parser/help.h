/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the help from the declarations of the commands. */
#pragma once

#include "cli/common/command.h"

void command_print_help(const struct command *command, FILE *file);
void command_print_overview(FILE *file);
