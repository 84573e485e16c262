/* SPDX-License-Identifier: Apache-2.0 */
/* A whole list as one text, for etcfs sync export and import. */
#include <string.h>

#include "client/local/synced.h"

/* Adds quotes only where synced_parse_listed() needs them, because release 0.4 does not understand them. */
static const char *synced_export_value(const char *name, const char *value, struct arena *arena)
{
	bool is_path = strcmp(name, "path") == 0 || strcmp(name, "as") == 0;
	char quote = strchr(value, '"') != NULL ? '\'' : '"';
	if (!is_path || strcmp(synced_unquote(value, arena), value) == 0)
		return arena_format(arena, "%s = %s\n", name, value);
	return arena_format(arena, "%s = %c%s%c\n", name, quote, value, quote);
}

const char *synced_export_entry(const struct synced *synced, struct arena *arena)
{
	const struct synced_options options = synced_options(synced, arena);
	const char *entry = synced_export_value("path", synced->path, arena);
	for (const struct synced_option *option = options.all; option < options.all + options.count; option++)
		if (synced_flag(synced, *option, arena) != NULL)
			entry = arena_format(arena, "%s%s", entry,
			                     synced_export_value(option->name, option->value ?: "true", arena));
	return entry;
}

const char *synced_export(const struct synced_list *list, struct arena *arena)
{
	const char *text = "# Paths to sync. To use this list, run: etcfs sync import FILE\n";
	for (const struct synced *synced = list->all; synced < list->all + list->count; synced++)
		text = arena_format(arena, "%s\n%s", text, synced_export_entry(synced, arena));
	return text;
}

/* People write lists by hand, so paths and groups can have quotes and a comment here, and paths a trailing slash.
 * In the file of a single path, these characters have always been part of the value. */
static enum err synced_parse_listed(struct setting_line line, struct arena *arena, struct synced *synced,
                                    struct problem *problem)
{
	bool is_path = bytes_equal(line.name, BYTES_LITERAL("path")) || bytes_equal(line.name, BYTES_LITERAL("as"));
	const char *written = arena_dup_string(arena, setting_trim(line.written));
	if (is_path || bytes_equal(line.name, BYTES_LITERAL("groups")))
		line.written = bytes_of_string(synced_unquote(written, arena));
	while (is_path && line.written.size > 1 && line.written.data[line.written.size - 1] == '/')
		line.written.size--;
	return synced_parse_line(&line, arena, synced, problem);
}

static enum err synced_split_export(struct bytes text, struct arena *arena, struct synced_list *list,
                                    struct problem *problem)
{
	for (struct setting_line line = {0}; setting_next_line(&text, &line);) {
		bool begins = bytes_equal(line.name, BYTES_LITERAL("path"));
		if (bytes_equal(line.name, BYTES_LITERAL("part")))
			return problem_set(problem, "line %zu: list each path by itself; the import joins them",
			                   line.number);
		if (begins && list->count == SYNCED_MAX)
			return problem_set(problem, "cannot sync more than %d paths on one machine", SYNCED_MAX);
		if (begins)
			list->all[list->count++] = (struct synced){.path = ""};
		if (list->count == 0)
			return problem_set(problem,
			                   "line %zu: a sync list must begin with a line such as 'path = /etc/hosts'; "
			                   "to create a list, run 'etcfs sync export'",
			                   line.number);
		TRY(synced_parse_listed(line, arena, &list->all[list->count - 1], problem));
	}
	return ERR_OK;
}

static enum err synced_check_exported(const struct synced_list *list, struct synced *synced, struct arena *arena,
                                      struct problem *problem)
{
	synced->is_paused = synced->is_imported = false;
	TRY(synced_complete(synced, arena, problem));
	TRY(synced_check_new(synced, problem));
	for (const struct synced *other = list->all; other < synced; other++)
		if (strcmp(other->file, synced->file) == 0 || synced_contains(other, synced) ||
		    synced_contains(synced, other))
			return problem_set(problem, "it overlaps with %s; remove one of them from the list",
			                   other->path);
	return ERR_OK;
}

enum err synced_parse_export(struct bytes text, struct arena *arena, struct synced_list *ret_list,
                             struct problem *ret_problem)
{
	struct synced_list list = {.all = arena_zero(arena, SYNCED_MAX, sizeof *list.all)};
	struct problem problem;
	if (setting_decode(text, arena, &text) != ERR_OK ||
	    (text.size != 0 && memchr(text.data, '\0', text.size) != NULL))
		return problem_set(ret_problem, "it is not UTF-8 text");
	TRY(synced_split_export(text, arena, &list, ret_problem));
	for (size_t at = 0; at < list.count; at++)
		if (synced_check_exported(&list, &list.all[at], arena, &problem) != ERR_OK)
			return problem_set(ret_problem, "path = %s: %s", list.all[at].path, problem.text);
	*ret_list = list;
	return ERR_OK;
}
