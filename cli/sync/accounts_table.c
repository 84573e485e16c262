/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/accounts_table.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/quantity.h"
#include "base/visible.h"
#include "cli/sync/disk.h"

enum { ROW_NAME_BYTES_MAX = 64 };

static const struct {
	const char *path;
	size_t field_count;
} table_kinds[TABLES] = {[TABLE_GSHADOW] = {"/etc/gshadow", 4},
                         [TABLE_GROUP] = {"/etc/group", 4},
                         [TABLE_SHADOW] = {"/etc/shadow", 9},
                         [TABLE_PASSWD] = {"/etc/passwd", 7}};

const char *table_name(enum table_kind kind)
{
	return table_kinds[kind].path + strlen("/etc/");
}

/* ---- rows ---- */

/* '+' and '-' begin the lines of NIS. */
bool row_name_is_plain(const char *name)
{
	return name[0] != '\0' && strchr("+-#.", name[0]) == NULL && strlen(name) <= ROW_NAME_BYTES_MAX &&
	       strpbrk(name, ":,/ ") == NULL && visible_is_plain(bytes_of_string(name));
}

struct row *row_parse(enum table_kind kind, struct bytes line, struct arena *arena)
{
	struct row *row = arena_zero(arena, 1, sizeof *row);
	char *rest = arena_dup_string(arena, line);
	if (strlen(rest) != line.size || strchr(rest, '\n') != NULL)
		return NULL;
	while (rest != NULL && row->field_count < table_kinds[kind].field_count)
		row->fields[row->field_count++] = strsep(&rest, ":");
	return rest == NULL && row->field_count == table_kinds[kind].field_count ? row : NULL;
}

const char *row_format(const struct row *row, struct arena *arena)
{
	const char *line = row->fields[0];
	for (size_t at = 1; at < row->field_count; at++)
		line = arena_format(arena, "%s:%s", line, row->fields[at]);
	return arena_format(arena, "%s\n", line);
}

uint32_t row_id(const struct row *row, size_t field)
{
	const char *text = row->fields[field];
	uint64_t id;
	bool is_plain = text[strspn(text, "0123456789")] == '\0';
	return is_plain && quantity_count(text, &id) == ERR_OK && id < ROW_NO_ID ? (uint32_t)id : ROW_NO_ID;
}

/* Where the name is in the list, or NULL. */
static const char *row_find_member(const char *members, const char *user)
{
	for (size_t size; *members != '\0'; members += size + (members[size] == ',')) {
		size = strcspn(members, ",");
		if (size == strlen(user) && strncmp(members, user, size) == 0)
			return members;
	}
	return NULL;
}

bool row_add_member(struct row *group, const char *user, struct arena *arena)
{
	const char *members = group->fields[ROW_MEMBERS];
	size_t size = strlen(members), needed = size + strlen(user) + sizeof ",";
	if (row_find_member(members, user) != NULL)
		return false;
	if (group->members_room < needed)
		members = memcpy(arena_take(arena, group->members_room = 2 * needed), members, size);
	snprintf((char *)members + size, needed - size, "%s%s", size != 0 ? "," : "", user);
	group->fields[ROW_MEMBERS] = members;
	return true;
}

bool row_remove_member(struct row *group, const char *user)
{
	bool has_changed = false;
	for (char *found; (found = (char *)row_find_member(group->fields[ROW_MEMBERS], user)) != NULL;
	     has_changed = true) {
		const char *rest = found + strlen(user) + (found[strlen(user)] == ',');
		memmove(found - (*rest == '\0' && found != group->fields[ROW_MEMBERS]), rest, strlen(rest) + 1);
	}
	return has_changed;
}

/* ---- tables ---- */

static void table_append(struct accounts_table *table, struct row *row, struct arena *arena)
{
	table->rows = arena_more(arena, table->rows, table->count, sizeof(void *));
	table->rows[table->count++] = row;
}

static int table_order(const void *left, const void *right)
{
	return strcmp((*(struct row *const *)left)->fields[ROW_NAME], (*(struct row *const *)right)->fields[ROW_NAME]);
}

/* With two lines of one name, a change of one would bring the other into force. */
static enum err table_sort(struct accounts_table *table, struct arena *arena, struct problem *problem)
{
	table->sorted = arena_zero(arena, table->count + 1, sizeof(void *));
	for (size_t at = 0; at < table->count; at++)
		if (table->rows[at]->field_count > 1)
			table->sorted[table->sorted_count++] = table->rows[at];
	qsort(table->sorted, table->sorted_count, sizeof(void *), table_order);
	for (size_t at = 1; at < table->sorted_count; at++)
		if (table_order(&table->sorted[at - 1], &table->sorted[at]) == 0 &&
		    row_name_is_plain(table->sorted[at]->fields[ROW_NAME]))
			return problem_set(problem, "%s has two lines for %s: remove one",
			                   table_kinds[table->kind].path, table->sorted[at]->fields[ROW_NAME]);
	return ERR_OK;
}

/* A damaged line would pass for a removed account. */
static enum err table_parse(struct accounts_table *table, char *rest, struct arena *arena, struct problem *problem)
{
	while (rest != NULL && rest[0] != '\0') {
		const char *line = strsep(&rest, "\n");
		struct row *row = row_parse(table->kind, bytes_of_string(line), arena);
		if (row == NULL && strchr("+-#", line[0]) == NULL)
			return problem_set(problem, "line %zu of %s is damaged: pwck or grpck repairs it",
			                   table->count + 1, table_kinds[table->kind].path);
		if (row == NULL)
			*(row = arena_take(arena, sizeof *row)) = (struct row){.fields = {line}, .field_count = 1};
		table_append(table, row, arena);
	}
	return table_sort(table, arena, problem);
}

enum err table_read(enum table_kind kind, struct arena *arena, struct accounts_table *ret_table,
                    struct problem *ret_problem)
{
	const char *path = table_kinds[kind].path;
	struct owners owners = {.arena = arena};
	struct disk_file file;
	int error = disk_read_path(path, &owners, arena, &file);
	*ret_table = (struct accounts_table){.kind = kind, .stat = file.stat};
	char *text = arena_dup_string(arena, file.content);
	if (error == 0 && file.is_busy)
		return problem_of(ERR_BUSY, ret_problem, "%s is changing", path);
	if (error != 0 || (file.version.mode != 0 && !S_ISREG(file.version.mode)) || file.refusal != NULL ||
	    strlen(text) != file.content.size)
		return problem_set(ret_problem, "%s: %s", path,
		                   error != 0             ? strerror(error)
		                   : file.refusal != NULL ? file.refusal
		                                          : "it is no text file");
	TRY(table_parse(ret_table, text, arena, ret_problem));
	/* Otherwise all its lines would count as removed. */
	if (table_find(ret_table, "root") == NULL && (kind != TABLE_GSHADOW || file.version.mode != 0))
		return problem_set(
		    ret_problem, "%s has no line for root: restore the file; pwconv makes a missing /etc/shadow", path);
	return ERR_OK;
}

struct row *table_find(const struct accounts_table *table, const char *name)
{
	const struct row *key = &(struct row){.fields = {name}};
	struct row **found = bsearch(&key, table->sorted, table->sorted_count, sizeof(void *), table_order);
	return found != NULL ? *found : NULL;
}

void table_put(struct accounts_table *table, struct row *row, struct arena *arena)
{
	struct row *old = table_find(table, row->fields[ROW_NAME]);
	table->is_changed = true;
	if (old != NULL)
		*old = *row;
	else
		table_append(table, row, arena);
}

enum err table_sort_again(struct accounts_table *table, struct arena *arena, struct problem *ret_problem)
{
	table->sorted_count = 0;
	return table_sort(table, arena, ret_problem);
}

bool table_is_current(const struct accounts_table *table)
{
	struct stat now = {0};
	lstat(table_kinds[table->kind].path, &now);
	return disk_stamp(&now) == disk_stamp(&table->stat);
}

enum err table_write(const struct accounts_table *table, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	AUTO_BUFFER struct buffer text;
	const char *path = table_kinds[table->kind].path, *draft = arena_format(&arena, "%s.etcfs", path);
	buffer_init(&text, LIMIT_VALUE_BYTES);
	if (!table->is_changed)
		return ERR_OK;
	for (size_t at = 0; at < table->count; at++)
		if (!table->rows[at]->is_removed &&
		    buffer_append(&text, bytes_of_string(row_format(table->rows[at], &arena))) != ERR_OK)
			return problem_set(ret_problem, "%s would be too large", path);
	int error = file_create(draft, buffer_bytes(&text), table->stat.st_mode & ACCESSPERMS);
	if (error == 0 && (lchown(draft, table->stat.st_uid, table->stat.st_gid) != 0 || rename(draft, path) != 0))
		error = errno;
	if (error == 0)
		error = file_sync_directory_if_possible(AT_FDCWD, "/etc");
	else
		unlink(draft);
	return error == 0 ? ERR_OK : problem_set(ret_problem, "%s cannot be written: %s", path, strerror(error));
}
