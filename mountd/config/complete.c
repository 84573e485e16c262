/* SPDX-License-Identifier: Apache-2.0 */
/* Answers shells that complete the options of etcfsd, in the same way as etcfs does (cli/parser/complete.h). */
#include <string.h>

#include "mountd/config/option_table.h"

/* The value of an option is a name on this machine, or something that only a person knows. */
static void complete_value(const char *flag)
{
	for (enum option option = 0; option < OPTION_COUNT; option++) {
		const char *argument = option_rows[option].argument;
		if (strcmp(option_rows[option].flag, flag) != 0 || argument == NULL)
			continue;
		if (strcmp(argument, "DIR") == 0)
			puts(":directories");
		if (strcmp(argument, "FILE") == 0)
			puts(":files");
	}
}

static bool option_wants_value(const char *flag)
{
	for (enum option option = 0; option < OPTION_COUNT; option++)
		if (strcmp(option_rows[option].flag, flag) == 0)
			return option_rows[option].argument != NULL;
	return false;
}

void option_complete(int count, const char *const *words)
{
	const char *word = count > 0 ? words[count - 1] : "";
	if (count > 1 && option_wants_value(words[count - 2])) {
		complete_value(words[count - 2]);
		return;
	}
	for (enum option option = 0; option < OPTION_COUNT; option++) {
		const struct option_row *row = &option_rows[option];
		if (row->section != SECTION_FORMER && strncmp(row->flag, word, strlen(word)) == 0)
			printf("%s\t%.*s\n", row->flag, (int)strcspn(row->help, "\n"), row->help);
	}
}
