/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Holds the steps that would harm the accounts. Afterwards:
 *  1. A line that is taken is well formed, has the id of a person, and replaces no account of this machine's own.
 *  2. No side gets two users, or two groups, with one id.
 *  3. Nobody gets a group of the system as the primary one, unless that is harmless or listed.
 *  4. If the machine has administrators, one of them stays as usable as before, unless pull has chosen otherwise.
 *  5. The parts of an account are copied only if none of its lines is held.
 */
#include "cli/sync/accounts.h"

#include <string.h>

struct guard {
	const struct accounts *accounts;
	struct names *names;
	struct arena *arena;
	bool has_held; /* in this pass */
};

static void guard_hold(struct guard *guard, struct name *name, const char *reason)
{
	if (name != NULL && name_is_copied(name)) {
		name_hold(name, reason);
		guard->has_held = true;
	}
}

static struct name *guard_find(const struct guard *guard, const char *account, const char *part)
{
	AUTO_ARENA struct arena arena = {0};
	return names_find(guard->names, arena_format(&arena, "/%s:%s", account, part));
}

/* The line that one side has now; NULL: none. Without a step, both have the same. */
static const struct row *guard_row(const struct guard *guard, const struct name *name, enum side side)
{
	struct account_part part = accounts_part(name->text, guard->arena);
	if (!name_exists(name, side) || part.account == NULL || part.seat != NULL)
		return NULL;
	if (side == SIDE_LOCAL || name->step == STEP_NONE)
		return table_find(&guard->accounts->tables[part.kind], part.account);
	return accounts_parse(name, &part, guard->arena);
}

static bool guard_will_exist(const struct name *name, enum side side)
{
	return name != NULL && name_exists(name, name_source(name, side));
}

static bool guard_is_of_person(uint32_t id)
{
	return id >= ACCOUNTS_ID_MIN && id <= ACCOUNTS_ID_MAX;
}

/* ---- 1 and 3 ---- */

static bool guard_is_own(const struct accounts *accounts, enum table_kind kind, const char *account)
{
	return table_find(&accounts->tables[kind], account) != NULL &&
	       accounts_find_synced(accounts, kind, account) == NULL;
}

/* Debian gives these two the same ids everywhere, and no rights. */
static bool guard_allows_primary(const struct accounts *accounts, uint32_t gid)
{
	const struct accounts_table *groups = &accounts->tables[TABLE_GROUP];
	for (size_t at = 0; at < groups->sorted_count; at++) {
		const char *group = groups->sorted[at]->fields[ROW_NAME];
		if (row_id(groups->sorted[at], ROW_ID) == gid && guard_is_own(accounts, TABLE_GROUP, group))
			return strcmp(group, "users") == 0 || strcmp(group, "nogroup") == 0 ||
			       accounts_lists(accounts, group);
	}
	return guard_is_of_person(gid);
}

static const char *guard_refuse_line(const struct guard *guard, const struct name *name,
                                     const struct account_part *part)
{
	const struct accounts *accounts = guard->accounts;
	const struct row *row = part->seat == NULL ? guard_row(guard, name, SIDE_CLUSTER) : NULL;
	bool is_of_user = part->seat != NULL || part->kind >= TABLE_SHADOW;
	if (guard_is_own(accounts, is_of_user ? TABLE_PASSWD : TABLE_GROUP, part->account))
		return "this machine has an account of its own with that name: rename one, or give --except";
	if (part->seat != NULL)
		return NULL;
	if (row == NULL)
		return "the cluster's line is damaged";

	if ((part->kind == TABLE_PASSWD || part->kind == TABLE_GROUP) && !guard_is_of_person(row_id(row, ROW_ID)))
		return "its id is not from 1000 to 59999";
	if (part->kind == TABLE_PASSWD && !guard_allows_primary(accounts, row_id(row, ROW_GID)))
		return "its primary group is one of this machine's own: choose another one, or list it in --groups";
	return NULL;
}

/* ---- 2 ---- */

static void guard_claim(struct guard *guard, struct map *ids, struct name *name, enum side side)
{
	const struct row *row = guard_row(guard, name, name_source(name, side));
	if (row == NULL)
		return;
	uint64_t id = (uint64_t)row_id(row, ROW_ID) + 1;
	const char *other = map_find(ids, id);
	if (other != NULL && name_source(name, side) != side)
		guard_hold(guard, name,
		           arena_format(guard->arena,
		                        "its id is that of %s %s: give one of them another id, or remove one", other,
		                        side == SIDE_LOCAL ? "here" : "in the cluster"));
	else
		map_set(ids, id, (void *)row->fields[ROW_NAME]);
}

/* The lines that stay claim their ids first. */
static void guard_ids(struct guard *guard, enum table_kind kind, enum side side)
{
	const struct accounts_table *table = &guard->accounts->tables[kind];
	struct map ids = {0};
	for (size_t at = 0; at < table->sorted_count && side == SIDE_LOCAL; at++)
		if (guard_is_own(guard->accounts, kind, table->sorted[at]->fields[ROW_NAME]))
			map_set(&ids, (uint64_t)row_id(table->sorted[at], ROW_ID) + 1,
			        (void *)table->sorted[at]->fields[ROW_NAME]);
	for (int arrives = 0; arrives < 2; arrives++) {
		for (size_t at = 0; at < guard->names->count; at++) {
			struct name *name = guard->names->all[at];
			const char *colon = strchr(name->text, ':');
			if (colon != NULL && strcmp(colon + 1, table_name(kind)) == 0 &&
			    (name_source(name, side) != side) == arrives)
				guard_claim(guard, &ids, name, side);
		}
	}
	map_fini(&ids);
}

/* ---- 4 ---- */

/* An expiry counts at once: nobody is there when its day comes. */
static bool guard_is_locked(const struct row *row, enum table_kind kind)
{
	enum { SHADOW_EXPIRY = 7 };
	if (kind == TABLE_PASSWD)
		return strstr(row->fields[ROW_SHELL], "/nologin") != NULL ||
		       strstr(row->fields[ROW_SHELL], "/false") != NULL;
	const char *password = row->fields[ROW_PASSWORD];
	return kind == TABLE_SHADOW &&
	       (password[0] == '!' || password[0] == '*' || row_id(row, SHADOW_EXPIRY) != ROW_NO_ID);
}

/* Whether the step would remove the line or the seat, lock the account, or give it another id. */
static bool guard_ends(const struct guard *guard, const struct name *name, enum table_kind kind)
{
	if (name == NULL || name->step != STEP_TAKE || !name_exists(name, SIDE_LOCAL))
		return false;
	const struct row *old = guard_row(guard, name, SIDE_LOCAL), *new = guard_row(guard, name, SIDE_CLUSTER);
	if (!name_exists(name, SIDE_CLUSTER) || old == NULL || new == NULL)
		return !name_exists(name, SIDE_CLUSTER);
	return (kind == TABLE_PASSWD && row_id(old, ROW_ID) != row_id(new, ROW_ID)) ||
	       (guard_is_locked(new, kind) && !guard_is_locked(old, kind));
}

enum { GUARD_PARTS = 4 };

/* One who has a seat in a group of administrators. */
struct administrator {
	struct name *ends[GUARD_PARTS]; /* the steps that would end that; NULL for the other parts */
	int rank;                       /* 0: no login; 1: only by a key; 2: by a password */
	bool stays;
};

static struct administrator guard_administrator(const struct guard *guard, const char *user, const char *group)
{
	static const enum table_kind kinds[GUARD_PARTS] = {TABLE_PASSWD, TABLE_SHADOW, TABLE_GROUP, TABLE_GROUP};
	const struct row *login = table_find(&guard->accounts->tables[TABLE_PASSWD], user);
	const struct row *password = table_find(&guard->accounts->tables[TABLE_SHADOW], user);
	struct administrator one = {.ends = {guard_find(guard, user, "passwd"), guard_find(guard, user, "shadow"),
	                                     guard_find(guard, user, arena_format(guard->arena, "member:%s", group)),
	                                     guard_find(guard, group, "group")},
	                            .stays = true};
	if (login != NULL && !guard_is_locked(login, TABLE_PASSWD))
		one.rank = password != NULL && !guard_is_locked(password, TABLE_SHADOW) ? 2 : 1;
	for (size_t part = 0; part < GUARD_PARTS; part++) {
		one.ends[part] = guard_ends(guard, one.ends[part], kinds[part]) ? one.ends[part] : NULL;
		one.stays &= one.ends[part] == NULL;
	}
	return one;
}

/* One of the highest rank has to stay. */
static void guard_administrators(struct guard *guard)
{
	static const char *const groups[] = {"sudo", "admin", "wheel"};
	struct administrator *all = NULL;
	size_t count = 0;
	int best = 0, best_that_stays = 0;
	for (size_t group = 0; group < sizeof groups / sizeof *groups; group++) {
		const struct row *row = table_find(&guard->accounts->tables[TABLE_GROUP], groups[group]);
		struct setting_list users = setting_list(row != NULL ? row->fields[ROW_MEMBERS] : "", guard->arena);
		for (size_t at = 0; at < users.count; at++) {
			all = arena_more(guard->arena, all, count, sizeof *all);
			const struct administrator one = all[count++] =
			    guard_administrator(guard, users.words[at], groups[group]);
			best = one.rank > best ? one.rank : best;
			best_that_stays = one.stays && one.rank > best_that_stays ? one.rank : best_that_stays;
		}
	}
	for (size_t at = 0; at < count * GUARD_PARTS && best_that_stays < best; at++) {
		struct name *name = all[at / GUARD_PARTS].ends[at % GUARD_PARTS];
		if (name != NULL && !name->is_chosen && all[at / GUARD_PARTS].rank == best)
			guard_hold(guard, name,
			           "this machine would lose its last administrator: add another one, or pull");
	}
}

/* ---- 5 ---- */

static bool guard_has_held_line(const struct guard *guard, const char *account)
{
	for (enum table_kind kind = 0; kind < TABLES; kind++) {
		const struct name *line = guard_find(guard, account, table_name(kind));
		if (line != NULL && line->step == STEP_HOLD)
			return true;
	}
	return false;
}

/* A password and a seat need their user, and a seat its group. */
static bool guard_lacks_owner(const struct guard *guard, const struct name *name, const struct account_part *part)
{
	enum side side = name->step == STEP_TAKE ? SIDE_LOCAL : SIDE_CLUSTER;
	const char *main = part->seat != NULL || part->kind >= TABLE_SHADOW ? "passwd" : "group";
	const struct name *group = part->seat != NULL ? guard_find(guard, part->seat, "group") : NULL;
	if (!guard_will_exist(name, side))
		return false;
	return !guard_will_exist(guard_find(guard, part->account, main), side) ||
	       (group != NULL && !accounts_lists(guard->accounts, part->seat) &&
	        (group->step == STEP_HOLD || !guard_will_exist(group, side)));
}

/* The id of a group that is held may be another group's here. */
static void guard_parts(struct guard *guard)
{
	struct map held_gids = {0};
	for (size_t at = 0; at < guard->names->count; at++) {
		struct name *name = guard->names->all[at];
		struct account_part part =
		    name->step == STEP_HOLD ? accounts_part(name->text, guard->arena) : (struct account_part){0};
		const struct row *row =
		    part.account != NULL && part.kind == TABLE_GROUP ? guard_row(guard, name, SIDE_CLUSTER) : NULL;
		if (row != NULL)
			map_set(&held_gids, (uint64_t)row_id(row, ROW_ID) + 1, name);
	}
	for (size_t at = 0; at < guard->names->count; at++) {
		struct name *name = guard->names->all[at];
		struct account_part part =
		    name_is_copied(name) ? accounts_part(name->text, guard->arena) : (struct account_part){0};
		const struct row *user =
		    name->step == STEP_TAKE && part.kind == TABLE_PASSWD ? guard_row(guard, name, SIDE_CLUSTER) : NULL;
		if (part.account != NULL &&
		    (guard_has_held_line(guard, part.account) || guard_lacks_owner(guard, name, &part)))
			guard_hold(guard, name, "another part of this account is held, or missing");
		if (user != NULL && map_find(&held_gids, (uint64_t)row_id(user, ROW_GID) + 1) != NULL)
			guard_hold(guard, name, "its primary group is held");
	}
	map_fini(&held_gids);
}

/* A hold changes what the sides will have, so the checks repeat until none is added. */
void accounts_guard(const struct accounts *accounts, struct names *names)
{
	struct guard guard = {.accounts = accounts, .names = names, .arena = names->arena};
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		struct account_part part = accounts_part(name->text, guard.arena);
		bool arrives = name->step == STEP_TAKE && name_exists(name, SIDE_CLUSTER) && part.account != NULL;
		const char *refusal = arrives ? guard_refuse_line(&guard, name, &part) : NULL;
		if (refusal != NULL)
			guard_hold(&guard, name, refusal);
	}
	do {
		guard.has_held = false;
		guard_administrators(&guard);
		for (enum side side = 0; side < SIDES; side++) {
			guard_ids(&guard, TABLE_PASSWD, side);
			guard_ids(&guard, TABLE_GROUP, side);
		}
		guard_parts(&guard);
	} while (guard.has_held);
}
