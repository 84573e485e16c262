/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up commands and options in their declarations. A NULL command stands for etcfs itself, which has only the
 * global options, and is the parent of all one-word commands. */
#pragma once

#include "cli/common/command.h"

#define COMMAND(id) extern const struct command cmd_##id;
#include "cli/parser/commands.inc"
#undef COMMAND

extern const struct command *const command_list[];
extern const size_t command_count;
extern const struct command_option command_options[];
extern const size_t command_option_count;

/* Whether the command is a direct subcommand of the parent. */
bool command_is_below(const struct command *command, const struct command *parent);
bool command_has_below(const struct command *command);
const char *command_last_word(const struct command *command);
/* Finds a subcommand by its last word or its alias. If there is none, *ret_nearest is a similar word, or NULL. */
const struct command *command_find(const struct command *parent, const char *word, const char **ret_nearest);
/* Replaces *command with its subcommand. Prints the reason on EXIT_USAGE. */
[[nodiscard]] enum cli_exit command_descend(const char *word, const struct command **command);
/* Returns the command's exit status for this failure on its command line. */
enum cli_exit command_line_failure(const struct command *command, enum cli_exit status);

const struct command_option *command_option_get(enum option_id id);
bool command_takes(const struct command *command, const struct command_option *option);
/* Finds one of the command's options by a name such as "--recursive" or "-r". */
const struct command_option *command_option_find(const struct command *command, const char *word, size_t size);

/* Returns the declaration of the argument at this index. The last declaration also applies to all later indexes. */
const struct command_argument *command_argument_get(const struct command *command, size_t index);
/* Returns how many arguments are required, given the options of the invocation. */
size_t command_arguments_min(const struct command *command, const struct invocation *invocation);
size_t command_arguments_max(const struct command *command);
/* Whether the last argument is an ARG_PROGRAM. */
bool command_takes_program(const struct command *command);
