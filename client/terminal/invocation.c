/* SPDX-License-Identifier: Apache-2.0 */
#include "client/terminal/invocation.h"

#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <string.h>

#include "base/mount_table.h"
#include "base/quantity.h"
#include "base/visible.h"
#include "client/terminal/terminal.h"

__attribute__((format(printf, 2, 0))) static void command_report(struct problem *problem, const char *format,
                                                                 va_list arguments)
{
	AUTO_ARENA struct arena arena = {0};
	terminal_spin_end();
	const char *text = visible_string(arena_format_list(&arena, format, arguments), &arena);
	if (problem != NULL)
		snprintf(problem->text, sizeof problem->text, "%s", text);
	else
		fprintf(stderr, "etcfs: %s\n", text);
}

enum cli_exit command_fail(enum cli_exit status, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	command_report(NULL, format, arguments);
	va_end(arguments);
	return status;
}

enum cli_exit command_fail_to(struct problem *problem, enum cli_exit status, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	command_report(problem, format, arguments);
	va_end(arguments);
	return status;
}

void command_warn(const char *format, ...)
{
	AUTO_ARENA struct arena arena = {0};
	va_list arguments;
	va_start(arguments, format);
	command_note("warning: %s", arena_format_list(&arena, format, arguments));
	va_end(arguments);
}

void command_note(const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	fflush(stdout);
	command_report(NULL, format, arguments);
	va_end(arguments);
}

enum cli_exit command_flush(void)
{
	if (fflush(stdout) != 0)
		return command_fail(EXIT_FAILED, "cannot write the output: %s", strerror(errno));
	return ferror(stdout) ? command_fail(EXIT_FAILED, "cannot write to standard output; the output is incomplete")
	                      : EXIT_OK;
}

enum cli_exit command_number(const char *option, const char *text, int64_t *ret_number)
{
	uint64_t number;
	if (quantity_count(text, &number) != ERR_OK || number == 0 || number > INT64_MAX)
		return command_fail(EXIT_USAGE, "%s: invalid value '%s'; must be a positive integer", option, text);
	*ret_number = (int64_t)number;
	return EXIT_OK;
}

/* Whether the word is ".", "..", or begins with "./" or "../". */
static bool command_is_relative(const char *word)
{
	size_t dots = strspn(word, ".");
	return (dots == 1 || dots == 2) && (word[dots] == '\0' || word[dots] == '/');
}

/* Whether the word is at or below the mount point of an etcfs. Compares only the text, so that no other filesystem and
 * no mount that hangs is asked. */
static bool command_is_on_mount(const char *word)
{
	AUTO_ARENA struct arena arena = {0};
	struct mount_table mounts = word[0] == '/' ? mount_table_own(&arena) : (struct mount_table){0};
	for (size_t at = 0; at < mounts.count; at++)
		if (strcmp(mounts.all[at].type, MOUNT_TYPE_ETCFS) == 0 &&
		    mount_path_within(word, mounts.all[at].mount_point) != NULL)
			return true;
	return false;
}

bool command_is_path(const char *word)
{
	return command_is_relative(word) || command_is_on_mount(word);
}
