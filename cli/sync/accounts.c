/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/accounts.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <string.h>
#include <unistd.h>

#include "cli/sync/install.h"

#define ACCOUNTS_LOCK "/etc/.pwd.lock"
#define ACCOUNTS_SEAT "member:"

/* ---- names ---- */

struct account_part accounts_part(const char *name, struct arena *arena)
{
	char *rest = arena_format(arena, "%s", name + (name[0] == '/'));
	const char *account = strsep(&rest, ":");
	if (rest == NULL || !row_name_is_plain(account))
		return (struct account_part){0};
	if (strncmp(rest, ACCOUNTS_SEAT, strlen(ACCOUNTS_SEAT)) == 0 && row_name_is_plain(rest + strlen(ACCOUNTS_SEAT)))
		return (struct account_part){account, TABLE_GROUP, rest + strlen(ACCOUNTS_SEAT)};
	for (enum table_kind kind = 0; kind < TABLES; kind++)
		if (strcmp(rest, table_name(kind)) == 0)
			return (struct account_part){account, kind, NULL};
	return (struct account_part){0};
}

const char *accounts_show(const struct name *name, struct arena *arena)
{
	struct account_part part = accounts_part(name->text, arena);
	if (part.account == NULL)
		return "the directory of the accounts";
	return arena_format(arena, "%s in %s%s", part.account, part.seat != NULL ? "group " : "/etc/",
	                    part.seat != NULL ? part.seat : table_name(part.kind));
}

static bool accounts_may_sync(const struct synced *synced, const char *account)
{
	for (size_t at = 0; at < synced->except_count; at++)
		if (fnmatch(synced->except[at], account, 0) == 0)
			return false;
	return row_name_is_plain(account);
}

bool accounts_allow(const struct synced *synced, const char *name)
{
	AUTO_ARENA struct arena arena = {0};
	struct account_part part = accounts_part(name, &arena);
	return part.account != NULL && accounts_may_sync(synced, part.account);
}

const struct row *accounts_find_synced(const struct accounts *accounts, enum table_kind kind, const char *name)
{
	const struct row *row = table_find(&accounts->tables[kind], name);
	uint32_t id = row != NULL ? row_id(row, ROW_ID) : ROW_NO_ID;
	return id >= ACCOUNTS_ID_MIN && id <= ACCOUNTS_ID_MAX && accounts_may_sync(accounts->synced, name) ? row : NULL;
}

bool accounts_lists(const struct accounts *accounts, const char *group)
{
	for (size_t at = 0; at < accounts->listed.count; at++)
		if (strcmp(accounts->listed.words[at], group) == 0)
			return true;
	return false;
}

static bool accounts_sync_seats_in(const struct accounts *accounts, const char *group)
{
	return accounts_find_synced(accounts, TABLE_GROUP, group) != NULL || accounts_lists(accounts, group);
}

/* ---- reading ---- */

struct bytes accounts_content(const struct accounts *accounts, const struct name *name, struct arena *arena)
{
	struct account_part part = accounts_part(name->text, arena);
	if (part.account == NULL || part.seat != NULL)
		return BYTES_NONE;
	struct row row = *table_find(&accounts->tables[part.kind], part.account);
	if (part.kind == TABLE_GROUP || part.kind == TABLE_GSHADOW)
		row.fields[ROW_MEMBERS] = "";
	return bytes_of_string(row_format(&row, arena));
}

struct row *accounts_parse(const struct name *name, const struct account_part *part, struct arena *arena)
{
	struct bytes line = name->account_line;
	line.size -= line.size != 0 && line.data[line.size - 1] == '\n';
	struct row *row = S_ISREG(name->at[SIDE_CLUSTER].version.mode) ? row_parse(part->kind, line, arena) : NULL;
	return row != NULL && strcmp(row->fields[ROW_NAME], part->account) == 0 ? row : NULL;
}

static void accounts_list_name(const struct accounts *accounts, struct names *names, const char *text)
{
	AUTO_ARENA struct arena arena = {0};
	struct name *name = names_get(names, text);
	struct version version = {.mode = name->parent != NULL ? S_IFREG | 0600 : S_IFDIR | 0700, .owner = "root:root"};
	version_set_content(&version, accounts_content(accounts, name, &arena));
	name_list(name, SIDE_LOCAL, &version, 0);
}

static void accounts_list_row(const struct accounts *accounts, struct names *names, enum table_kind kind,
                              const struct row *row)
{
	AUTO_ARENA struct arena arena = {0};
	const char *account = row->fields[ROW_NAME];
	bool is_of_user = kind == TABLE_PASSWD || kind == TABLE_SHADOW;
	if (accounts_find_synced(accounts, is_of_user ? TABLE_PASSWD : TABLE_GROUP, account) != NULL)
		accounts_list_name(accounts, names, arena_format(&arena, "/%s:%s", account, table_name(kind)));
	if (kind != TABLE_GROUP || !row_name_is_plain(account) || !accounts_sync_seats_in(accounts, account))
		return;
	struct setting_list members = setting_list(row->fields[ROW_MEMBERS], &arena);
	for (size_t at = 0; at < members.count; at++)
		if (accounts_find_synced(accounts, TABLE_PASSWD, members.words[at]) != NULL)
			accounts_list_name(accounts, names,
			                   arena_format(&arena, "/%s:" ACCOUNTS_SEAT "%s", members.words[at], account));
}

/* The lock of lckpwdf(3), which would wait for 15 s. Returns a descriptor, or -1 with the problem. */
static enum err accounts_lock(short type, int *ret_fd, struct problem *problem)
{
	struct flock lock = {.l_type = type};
	*ret_fd = open(ACCOUNTS_LOCK, (type == F_WRLCK ? O_WRONLY : O_RDONLY) | O_CREAT | O_CLOEXEC, 0600);
	if (*ret_fd < 0)
		return problem_set(problem, ACCOUNTS_LOCK ": %s", strerror(errno));
	if (fcntl(*ret_fd, F_SETLK, &lock) == 0)
		return ERR_OK;
	close(*ret_fd);
	return problem_of(ERR_BUSY, problem, "another program is changing the accounts");
}

enum err accounts_list(const struct synced *synced, struct names *names, struct accounts **ret_accounts,
                       struct problem *ret_problem)
{
	struct accounts *accounts = arena_take(names->arena, sizeof *accounts);
	int lock;
	*accounts = (struct accounts){.synced = synced, .arena = names->arena};
	accounts->listed = setting_list(synced->groups != NULL ? synced->groups : "", names->arena);
	TRY(accounts_lock(F_RDLCK, &lock, ret_problem));
	enum err err = ERR_OK;
	for (enum table_kind kind = 0; kind < TABLES && err == ERR_OK; kind++)
		err = table_read(kind, names->arena, &accounts->tables[kind], ret_problem);
	close(lock);
	if (err != ERR_OK)
		return err;
	accounts_list_name(accounts, names, "/");
	for (enum table_kind kind = 0; kind < TABLES; kind++)
		for (size_t at = 0; at < accounts->tables[kind].sorted_count; at++)
			accounts_list_row(accounts, names, kind, accounts->tables[kind].sorted[at]);
	names_end_listing(names, SIDE_LOCAL);
	*ret_accounts = accounts;
	return ERR_OK;
}

static bool accounts_is_local(const struct accounts *accounts, const struct names *names, const struct name *name)
{
	AUTO_ARENA struct arena arena = {0};
	struct account_part part = accounts_part(name->text, &arena);
	if (part.seat == NULL)
		return part.account != NULL && part.kind == TABLE_GSHADOW &&
		       accounts->tables[part.kind].stat.st_mode == 0;
	if (table_find(&accounts->tables[TABLE_GROUP], part.seat) != NULL)
		return !accounts_sync_seats_in(accounts, part.seat);
	const struct name *group = names_find(names, arena_format(&arena, "/%s:group", part.seat));
	return group == NULL || !name_exists(group, SIDE_CLUSTER);
}

void accounts_drop_local_seats(const struct accounts *accounts, struct names *names)
{
	for (size_t at = 0; at < names->count; at++)
		if (accounts_is_local(accounts, names, names->all[at]))
			name_list(names->all[at], SIDE_CLUSTER, &(struct version){0}, 0);
}

/* ---- writing ---- */

/* A later user of the same name must not inherit a seat. */
static void accounts_remove_seats(struct accounts *accounts, const char *user)
{
	for (struct accounts_table *table = &accounts->tables[TABLE_GSHADOW]; table->kind <= TABLE_GROUP; table++)
		for (size_t at = 0; at < table->sorted_count; at++)
			table->is_changed |= row_remove_member(table->sorted[at], user);
}

/* A group keeps its members. */
static void accounts_take_line(struct accounts *accounts, const struct name *name, const struct account_part *part)
{
	struct accounts_table *table = &accounts->tables[part->kind];
	struct row *old = table_find(table, part->account);
	if (name_exists(name, SIDE_CLUSTER)) {
		struct row *row = accounts_parse(name, part, accounts->arena);
		if (part->kind <= TABLE_GROUP)
			row->fields[ROW_MEMBERS] = old != NULL ? old->fields[ROW_MEMBERS] : "";
		table_put(table, row, accounts->arena);
	} else if (old != NULL) {
		old->is_removed = table->is_changed = true;
		if (part->kind == TABLE_PASSWD)
			accounts_remove_seats(accounts, part->account);
	}
}

static void accounts_take_seat(struct accounts *accounts, const struct name *name, const struct account_part *part)
{
	for (struct accounts_table *table = &accounts->tables[TABLE_GSHADOW]; table->kind <= TABLE_GROUP; table++) {
		struct row *group = table_find(table, part->seat);
		if (group != NULL)
			table->is_changed |= name_exists(name, SIDE_CLUSTER)
			                         ? row_add_member(group, part->account, accounts->arena)
			                         : row_remove_member(group, part->account);
	}
}

static enum err accounts_write_locked(struct accounts *accounts, const struct names *names, const char **kept,
                                      struct problem *problem)
{
	for (enum table_kind kind = 0; kind < TABLES; kind++)
		if (!table_is_current(&accounts->tables[kind]))
			return problem_of(ERR_BUSY, problem, "another program is changing the accounts");
	for (size_t at = 0; at < names->count; at++) {
		struct account_part part = accounts_part(names->all[at]->text, accounts->arena);
		if (names->all[at]->step == STEP_TAKE && part.account != NULL && part.seat == NULL)
			accounts_take_line(accounts, names->all[at], &part);
	}
	for (enum table_kind kind = 0; kind <= TABLE_GROUP; kind++)
		TRY(table_sort_again(&accounts->tables[kind], accounts->arena, problem));
	for (size_t at = 0; at < names->count; at++) {
		struct account_part part = accounts_part(names->all[at]->text, accounts->arena);
		if (names->all[at]->step == STEP_TAKE && part.seat != NULL)
			accounts_take_seat(accounts, names->all[at], &part);
	}
	for (enum table_kind kind = 0; kind < TABLES; kind++) {
		const char *path = arena_format(accounts->arena, "/etc/%s", table_name(kind));
		if (kept != NULL && accounts->tables[kind].is_changed &&
		    !install_keep(kept, path, path, accounts->arena))
			return problem_set(problem, "%s cannot be kept in " INSTALL_KEPT ": %s", path, strerror(errno));
		TRY(table_write(&accounts->tables[kind], problem));
	}
	return ERR_OK;
}

enum err accounts_write(struct accounts *accounts, struct names *names, const char **kept, struct problem *ret_problem)
{
	int lock;
	TRY(accounts_lock(F_WRLCK, &lock, ret_problem));
	enum err err = accounts_write_locked(accounts, names, kept, ret_problem);
	close(lock);
	for (size_t at = 0; at < names->count && err == ERR_OK; at++)
		if (names->all[at]->step == STEP_TAKE)
			name_finish(names->all[at], SIDE_CLUSTER);
	return err;
}
