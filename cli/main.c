/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs: inspects and changes a running cluster. */
#include <string.h>

#include "base/standard_streams.h"
#include "cli/parser/arguments.h"
#include "cli/parser/commands.h"
#include "cli/parser/complete.h"
#include "cli/parser/help.h"
#include "cli/parser/parse.h"
#include "cli/remount.h"
#include "client/terminal/signals.h"
#include "client/terminal/terminal.h"

int main(int argc, char **argv)
{
	AUTO_ARENA struct arena arena;
	struct invocation invocation;
	const struct command *command;
	standard_streams_reserve();
	arena_init(&arena);
	if (argc > 1 && strcmp(argv[1], "complete") == 0) /* no command for people, so it is not in their table */
		return (int)complete_run(argc - 2, argv + 2, &arena);
	if (remount_is_asked(argc, argv))
		return remount_run(argv, &arena);
	signals_init();
	terminal_init();
	enum cli_exit status = command_parse(argc, argv, &invocation, &command);
	if (status == EXIT_OK && command != NULL && !invocation.help)
		status = command_resolve(command, &arena, &invocation);
	if (status != EXIT_OK)
		return (int)status;
	if (invocation.help && command == NULL)
		command_print_overview(stdout);
	else if (invocation.help)
		command_print_help(command, stdout);
	else if (invocation.version)
		status = cmd_version.run(&invocation, &arena);
	else
		status = command->run(&invocation, &arena);
	return (int)(status == EXIT_OK ? command_flush() : status);
}
