/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resolve WORD: passes the word to every argument and option that is declared as a key or a path, and parses and
 * resolves that command line as etcfs does. For each, it prints the error or the note, if any, and "COMMAND: KEY".
 */
#include <string.h>

#include "cli/parser/arguments.h"
#include "cli/parser/commands.h"
#include "cli/parser/parse.h"
#include "cli/parser/resolve.h"

enum { WORDS_MAX = 16 };

/* The word is the option's value or, without an option, the argument at this index. */
static void try_word(const struct command *command, const struct command_option *option, size_t index, const char *word)
{
	AUTO_ARENA struct arena arena = {0};
	struct invocation invocation = {0};
	const char *words[WORDS_MAX] = {"etcfs"}, *key = "refused";
	int count = 1;
	for (char *name = arena_format(&arena, "%s", command->name); name != NULL;)
		words[count++] = strsep(&name, " ");
	if (option != NULL)
		words[count++] = arena_format(&arena, "%s=%s", option->name, word);
	for (size_t at = 0; at < command_arguments_min(command, &invocation) || (option == NULL && at <= index); at++)
		words[count++] = option == NULL && at == index ? word : "/other";
	if (command_parse(count, (char *const *)words, &invocation, &command) == EXIT_OK &&
	    command_resolve(command, &arena, &invocation) == EXIT_OK)
		key = option != NULL ? *(const char **)((char *)&invocation + option->offset)
		                     : invocation.arguments[index];
	fprintf(stderr, "%s%s%s: %s\n", command->name, option != NULL ? " " : "", option != NULL ? option->name : "",
	        key);
}

int main(int argc, char **argv)
{
	if (argc != 2)
		return command_fail(EXIT_USAGE, "usage: resolve WORD");
	for (const struct command *const *command = command_list; command < command_list + command_count; command++) {
		for (size_t at = 0; at < COMMAND_DECLARED_ARGUMENTS_MAX; at++)
			if (resolve_is_key((*command)->arguments[at].type))
				try_word(*command, NULL, at, argv[1]);
		for (size_t at = 0; at < command_option_count; at++)
			if (resolve_is_key(command_options[at].type) && command_takes(*command, &command_options[at]))
				try_word(*command, &command_options[at], 0, argv[1]);
	}
	return EXIT_OK;
}
