/* SPDX-License-Identifier: Apache-2.0 */
/* The four files of accounts, in memory: passwd(5), shadow(5), group(5), gshadow(5). Other lines stay as they are. */
#pragma once

#include <sys/stat.h>

#include "base/arena.h"
#include "base/problem.h"

/* In the order in which they are written: a crash then leaves no account without its password. */
enum table_kind { TABLE_GSHADOW, TABLE_GROUP, TABLE_SHADOW, TABLE_PASSWD, TABLES };
enum { ROW_NAME, ROW_PASSWORD, ROW_ID, ROW_GID, ROW_MEMBERS = 3, ROW_SHELL = 6, ROW_FIELDS_MAX = 9 };
#define ROW_NO_ID UINT32_MAX

struct row {
	const char *fields[ROW_FIELDS_MAX]; /* of a line that is no account, only the first: all of it */
	size_t field_count;
	size_t members_room; /* the bytes at that field; 0: as many as it has */
	bool is_removed;
};

struct accounts_table {
	enum table_kind kind;
	struct row **rows, **sorted; /* `sorted`: the accounts, by name */
	size_t count, sorted_count;
	struct stat stat; /* zero: there is no such file */
	bool is_changed;
};

const char *table_name(enum table_kind kind); /* "passwd" */
enum err table_read(enum table_kind kind, struct arena *arena, struct accounts_table *ret_table,
                    struct problem *ret_problem) MUST_USE;
/* The account with this name, or NULL. */
struct row *table_find(const struct accounts_table *table, const char *name);
/* Replaces the account of this name, or adds it. */
void table_put(struct accounts_table *table, struct row *row, struct arena *arena);
/* Lets table_find() see the accounts that were added. */
enum err table_sort_again(struct accounts_table *table, struct arena *arena, struct problem *ret_problem) MUST_USE;
/* Whether nobody has changed the file since it was read. */
bool table_is_current(const struct accounts_table *table);
/* Replaces the file at once, if the table has changed. */
enum err table_write(const struct accounts_table *table, struct problem *ret_problem) MUST_USE;

/* One line, without its end. NULL: it is no account of this table. */
struct row *row_parse(enum table_kind kind, struct bytes line, struct arena *arena);
/* With the end of the line. */
const char *row_format(const struct row *row, struct arena *arena);
uint32_t row_id(const struct row *row, size_t field);
/* False: nothing has changed. */
bool row_add_member(struct row *group, const char *user, struct arena *arena);
bool row_remove_member(struct row *group, const char *user);
/* Whether tools would read it as the name of one account. */
bool row_name_is_plain(const char *name);
