/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/parser/parse.h"

#include <ctype.h>
#include <string.h>

#include "base/nearest.h"
#include "base/setting.h"
#include "cli/parser/arguments.h"
#include "cli/parser/commands.h"
#include "cli/parser/help.h"

_Static_assert((int)OPT_END <= (int)COMMAND_OPTION_IDS_MAX, "an invocation can name every option");

struct command_words {
	char *const *argv;
	int argc, at;
	bool only_arguments; /* after "--" */
	const struct command *command;
};

static enum cli_exit command_unknown_option(const struct command_words *words, const char *word)
{
	const char *names[OPT_END];
	size_t count = 0;
	for (size_t at = 0; at < command_option_count; at++) {
		if (command_takes(words->command, &command_options[at]))
			names[count++] = command_options[at].name;
	}
	const char *nearest = nearest_word(word, names, count),
	           *command = words->command != NULL ? words->command->name : "";
	if (nearest != NULL)
		return command_fail(EXIT_USAGE, "%s: unknown option; did you mean %s?", word, nearest);
	return command_fail(EXIT_USAGE, "%s: unknown option; see 'etcfs %s%s--help'", word, command,
	                    command[0] != '\0' ? " " : "");
}

/* Sets the option to the value; NULL: a switch is on, and another option takes the next word. */
static enum cli_exit command_set_option(struct command_words *words, const struct command_option *option,
                                        const char *value, struct invocation *invocation)
{
	void *field = (char *)invocation + option->offset;
	invocation->is_named[option->id] = true;
	if (option->argument == NULL) {
		*(bool *)field = true;
		if (value == NULL || setting_bool(value, field) == ERR_OK)
			return EXIT_OK;
		return command_fail(EXIT_USAGE, "%s must be true or false, not '%s'", option->name, value);
	}
	if (value == NULL && words->at == words->argc)
		return command_fail(EXIT_USAGE, "%s requires a value; usage: %s %s", option->name, option->name,
		                    option->argument);
	const char **place = field;
	while (option->repeats && *place != NULL)
		place++;
	if (place - (const char **)field == COMMAND_ARGUMENTS_MAX)
		return command_fail(EXIT_USAGE, "%s can be given at most %d times", option->name,
		                    COMMAND_ARGUMENTS_MAX);
	*place = value != NULL ? value : words->argv[words->at++];
	return EXIT_OK;
}

static const struct command_option *command_letter(const struct command *command, char letter)
{
	return command_option_find(command, (const char[]){'-', letter, '\0'}, 2);
}

/* Whether the word is "-lr", for -l and -r, or "-n5", for -n 5. */
static bool command_has_letters(const struct command *command, const char *word)
{
	const struct command_option *option = NULL;
	for (size_t at = 1; word[at] != '\0' && (option == NULL || option->argument == NULL); at++) {
		option = command_letter(command, word[at]);
		if (option == NULL)
			return false;
	}
	return true;
}

static enum cli_exit command_read_letters(struct command_words *words, const char *word, struct invocation *invocation)
{
	enum cli_exit status = EXIT_OK;
	for (size_t at = 1; word[at] != '\0' && status == EXIT_OK; at++) {
		const struct command_option *option = command_letter(words->command, word[at]);
		const char *rest = word + at + 1;
		if (option->argument != NULL)
			return command_set_option(words, option, rest[0] != '\0' ? rest + (rest[0] == '=') : NULL,
			                          invocation);
		status = command_set_option(words, option, NULL, invocation);
	}
	return status;
}

static enum cli_exit command_read_option(struct command_words *words, struct invocation *invocation)
{
	const char *word = words->argv[words->at++], *equals = strchr(word, '=');
	size_t size = equals != NULL ? (size_t)(equals - word) : strlen(word);
	if (command_has_letters(words->command, word))
		return command_read_letters(words, word, invocation);
	const struct command_option *option = command_option_find(words->command, word, size);
	return option != NULL ? command_set_option(words, option, equals != NULL ? equals + 1 : NULL, invocation)
	                      : command_unknown_option(words, word);
}

/* A command with subcommands has an argument. Is the word one? If it resembles a subcommand, it could be a typing
 * mistake. */
static enum cli_exit command_is_argument(const struct command *command, const char *word, bool *ret_is)
{
	const char *nearest = NULL;
	bool takes = command->run != NULL && command_arguments_max(command) != 0;
	const struct command *below = takes ? command_find(command, word, &nearest) : NULL;
	if (takes && below == NULL && nearest != NULL && strchr(word, '/') == NULL)
		return command_fail(EXIT_USAGE,
		                    "%s: ambiguous argument; did you mean 'etcfs %s %s', or the file './%s'?", word,
		                    command->name, nearest, word);
	*ret_is = takes && below == NULL;
	return EXIT_OK;
}

static enum cli_exit command_read_argument(struct command_words *words, struct invocation *invocation)
{
	const char *word = words->argv[words->at++];
	if (words->command == NULL)
		return command_descend(word, &words->command);
	bool is_argument = !command_has_below(words->command) || invocation->argument_count != 0;
	enum cli_exit status = is_argument ? EXIT_OK : command_is_argument(words->command, word, &is_argument);
	if (status != EXIT_OK || !is_argument)
		return status == EXIT_OK ? command_descend(word, &words->command) : status;
	if (arguments_begin_with_edit(words->command, invocation))
		arguments_take_edit(invocation);
	size_t count_max = command_arguments_max(words->command);
	if (invocation->argument_count == count_max && invocation->argument_count >= COMMAND_ARGUMENTS_MAX)
		return command_fail(EXIT_USAGE, "too many arguments; 'etcfs %s' takes at most %zu",
		                    words->command->name, invocation->argument_count);
	if (invocation->argument_count == count_max)
		return command_fail(EXIT_USAGE, "unexpected argument '%s'; usage: etcfs %s %s", word,
		                    words->command->name, words->command->usage ?: "");
	invocation->arguments[invocation->argument_count++] = word;
	if (command_takes_program(words->command) && invocation->argument_count == count_max) {
		invocation->program = words->argv + words->at - 1;
		words->at = words->argc;
	}
	return EXIT_OK;
}

static enum cli_exit command_read_word(struct command_words *words, struct invocation *invocation)
{
	const char *word = words->argv[words->at];
	bool age = word[0] == '-' && isdigit((unsigned char)word[1]);          /* -10m: no option begins with a digit */
	if (words->only_arguments || age || word[0] != '-' || word[1] == '\0') /* "-" is standard input */
		return command_read_argument(words, invocation);
	if (strcmp(word, "--") == 0) {
		words->only_arguments = true;
		words->at++;
		return EXIT_OK;
	}
	return command_read_option(words, invocation);
}

enum cli_exit command_parse(int argc, char *const *argv, struct invocation *ret_invocation,
                            const struct command **ret_command)
{
	struct command_words words = {.argv = argv, .argc = argc, .at = 1};
	struct invocation invocation = {0};
	while (words.at < argc) {
		enum cli_exit status = command_read_word(&words, &invocation);
		if (status != EXIT_OK)
			return command_line_failure(words.command, status);
	}
	const struct command *command = words.command;
	if (command == NULL && !invocation.help && !invocation.version) {
		command_print_overview(stderr);
		return EXIT_USAGE;
	}
	if (command != NULL && command->run == NULL && !invocation.help) {
		command_print_help(command, stderr);
		return EXIT_USAGE;
	}
	if (command != NULL && !invocation.help &&
	    invocation.argument_count < command_arguments_min(command, &invocation))
		return command_fail(EXIT_USAGE, "usage: etcfs %s %s; see 'etcfs %s --help'", command->name,
		                    command->usage, command->name);
	*ret_invocation = invocation;
	*ret_command = command;
	return EXIT_OK;
}
