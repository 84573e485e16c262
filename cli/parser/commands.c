/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/parser/commands.h"

#include <stddef.h>
#include <string.h>

#include "base/check.h"
#include "base/nearest.h"

/* ---- commands ---- */

const struct command *const command_list[] = {
#define COMMAND(id) &cmd_##id,
#include "cli/parser/commands.inc"
#undef COMMAND
};

enum { COMMAND_COUNT = sizeof command_list / sizeof command_list[0] };
const size_t command_count = COMMAND_COUNT;

bool command_is_below(const struct command *command, const struct command *parent)
{
	size_t size = parent != NULL ? strlen(parent->name) : 0;
	if (parent == NULL)
		return strchr(command->name, ' ') == NULL;
	return strncmp(command->name, parent->name, size) == 0 && command->name[size] == ' ' &&
	       strchr(command->name + size + 1, ' ') == NULL;
}

const char *command_last_word(const struct command *command)
{
	const char *space = strrchr(command->name, ' ');
	return space != NULL ? space + 1 : command->name;
}

bool command_has_below(const struct command *command)
{
	bool found = command == NULL;
	for (size_t at = 0; at < command_count && !found; at++)
		found = command_is_below(command_list[at], command);
	return found;
}

static bool command_is_suggested_for(const struct command *command, const char *word)
{
	for (size_t at = 0; at < COMMAND_SUGGESTED_MAX && command->suggested_for[at] != NULL; at++)
		if (strcmp(word, command->suggested_for[at]) == 0)
			return true;
	return false;
}

const struct command *command_find(const struct command *parent, const char *word, const char **ret_nearest)
{
	const char *words[COMMAND_COUNT], *suggested = NULL;
	size_t count = 0;
	for (size_t at = 0; at < command_count; at++) {
		const struct command *command = command_list[at];
		if (!command_is_below(command, parent))
			continue;
		const char *name = command_last_word(command);
		if (strcmp(word, name) == 0 || (command->alias != NULL && strcmp(word, command->alias) == 0))
			return command;
		if (command_is_suggested_for(command, word))
			suggested = name;
		words[count++] = name;
	}
	*ret_nearest = suggested ?: nearest_word(word, words, count);
	return NULL;
}

enum cli_exit command_descend(const char *word, const struct command **command)
{
	const char *nearest = NULL;
	const struct command *below = command_find(*command, word, &nearest);
	if (below == NULL && *command == NULL && strcmp(word, "role") == 0)
		return command_fail(EXIT_USAGE, "role: unknown command; use 'etcfs profile' to choose which files "
		                                "observers receive, or 'etcdctl role' to manage user permissions");
	if (below == NULL && nearest != NULL)
		return command_fail(EXIT_USAGE, "%s: unknown command; did you mean %s?", word, nearest);
	if (below == NULL)
		return command_fail(EXIT_USAGE, "%s: unknown command; see 'etcfs %s%s--help'", word,
		                    *command != NULL ? (*command)->name : "", *command != NULL ? " " : "");
	*command = below;
	return EXIT_OK;
}

enum cli_exit command_line_failure(const struct command *command, enum cli_exit status)
{
	return command != NULL && command->usage_status != EXIT_OK ? command->usage_status : status;
}

/* ---- options ---- */

const struct command_option command_options[] = {
#define FIELD(member) .offset = offsetof(struct invocation, member)
#define OPTION(constant, ...) {.id = (constant), __VA_ARGS__},
#include "cli/common/options.inc"
#undef OPTION
#undef FIELD
};

const size_t command_option_count = sizeof command_options / sizeof *command_options;

const struct command_option *command_option_get(enum option_id id)
{
	check(id != OPT_NONE);
	return &command_options[id - 1];
}

bool command_takes(const struct command *command, const struct command_option *option)
{
	for (size_t at = 0; command != NULL && at < COMMAND_OPTIONS_MAX; at++)
		if (command->options[at] == option->id)
			return true;
	return option->scope != OPTION_LISTED;
}

const struct command_option *command_option_find(const struct command *command, const char *word, size_t size)
{
	for (size_t at = 0; at < command_option_count; at++) {
		const struct command_option *option = &command_options[at];
		bool long_name = strlen(option->name) == size && strncmp(option->name, word, size) == 0;
		bool short_name = size == 2 && option->short_name != 0 && word[1] == option->short_name;
		if ((long_name || short_name) && command_takes(command, option))
			return option;
	}
	return NULL;
}

/* ---- arguments ---- */

static size_t command_arguments_declared(const struct command *command)
{
	size_t count = 0;
	while (count < COMMAND_DECLARED_ARGUMENTS_MAX && command->arguments[count].type != ARG_NONE)
		count++;
	return count;
}

const struct command_argument *command_argument_get(const struct command *command, size_t index)
{
	size_t count = command_arguments_declared(command), last = count > 0 ? count - 1 : 0;
	return &command->arguments[index < last ? index : last];
}

static bool command_argument_is_optional(const struct command_argument *argument, const struct invocation *invocation)
{
	if (argument->optional_with == OPT_NONE)
		return argument->optional;
	return *(const bool *)((const char *)invocation + command_option_get(argument->optional_with)->offset);
}

size_t command_arguments_min(const struct command *command, const struct invocation *invocation)
{
	size_t count = command_arguments_declared(command);
	while (count > 0 && command_argument_is_optional(&command->arguments[count - 1], invocation))
		count--;
	return count;
}

size_t command_arguments_max(const struct command *command)
{
	return command->repeats_up_to ?: command_arguments_declared(command);
}

bool command_takes_program(const struct command *command)
{
	return command != NULL && command_argument_get(command, SIZE_MAX)->type == ARG_PROGRAM;
}
