/* SPDX-License-Identifier: Apache-2.0 */
/* The tables of commands and options (names, arguments, help), and the parser that uses them. docs/manual.awk copies
 * both tables from cli/command_table.c and cli/command_options.c into etcfs(1). */
#pragma once

#include "cli/common/command.h"

extern const struct command commands[];
extern const size_t command_count;

struct command_option {
	const char *name, *argument; /* without an argument (NULL) the option is a switch */
	/* Stands for the option in command.options. 0: every command has it. COMMAND_REMOTE: the same, but only the
	 * overview shows it. */
	char letter;
	char short_name;  /* 0: none */
	size_t offset;    /* in struct invocation: of a const char *, or of a switch's bool */
	const char *help; /* NULL: another spelling of the option before it */
};
enum { COMMAND_REMOTE = '+' };

extern const struct command_option command_options[];
extern const size_t command_option_count;

/* Without a command (NULL), only the options of all commands are valid. */
bool command_takes(const struct command *command, const struct command_option *option);
/* Whether its last argument is CMD: a program, to which all further words belong, also options. */
bool command_takes_program(const struct command *command);
/* The exit status of the command after this failure on its command line. */
enum cli_exit command_line_failure(const struct command *command, enum cli_exit status);
/* Whether the command is one word below the parent: "member add" below "member", "member" below NULL. */
bool command_is_below(const struct command *command, const struct command *parent);
bool command_has_below(const struct command *command);
/* The option of the command with this name, "--revision" or "-r", or NULL. */
const struct command_option *command_option_find(const struct command *command, const char *word, size_t size);
const char *command_last_word(const struct command *command);

/* Finds the command whose last word this is below the parent (NULL: at the top, where rm is del, and cat is get).
 * Returns NULL if there is none; then *ret_nearest is a similar word, or NULL. */
const struct command *command_find(const struct command *parent, const char *word, const char **ret_nearest);
/* Moves *command one word down. Prints the reason on EXIT_USAGE. */
enum cli_exit command_descend(const char *word, const struct command **command) MUST_USE;

/* Parses the words after the program's name. Prints the reason on EXIT_USAGE. With only --help or --version,
 * *ret_command is NULL. */
enum cli_exit command_parse(int argc, char *const *argv, struct invocation *ret_invocation,
                            const struct command **ret_command) MUST_USE;

void command_print_help(const struct command *command, FILE *file);
void command_print_overview(FILE *file);

/* Replaces paths of files on a mount by their keys: words that begin with a dot or with the mount point. With a mount
 * at /etc.d, /etc.d/nginx/site.conf and, in /etc.d/nginx, ./site.conf both become /nginx/site.conf. Some commands also
 * accept an alias (cli/alias.h). Prints the reason for a failure. */
enum cli_exit command_resolve(const struct command *command, struct arena *arena,
                              struct invocation *invocation) MUST_USE;
