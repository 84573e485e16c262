/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The local side of `etcfs sync add --users`. Each line of a person's account is one name for the rule, and one key:
 *
 *     /alice:passwd  /alice:shadow      her lines
 *     /staff:group   /staff:gshadow     those of a group, without its members
 *     /alice:member:staff               empty: she is a member of that group (a "seat")
 *     /alice:deleted:passwd             empty: a tombstone, which records that /alice:passwd was once deleted
 *
 * So changes of different people, or of the members of one group, do not conflict. People and their groups have the ids
 * of adduser (Debian Policy §9.2.2). All other lines stay local, as do memberships in other groups that are not listed.
 *
 * A round calls the functions in the order in which they appear here. accounts_private.h is a map of the files.
 */
#pragma once

#include "cli/local/synced.h"
#include "cli/sync/accounts_table.h"
#include "cli/sync/names.h"

enum { ACCOUNTS_ID_MIN = 1000, ACCOUNTS_ID_MAX = 59999 };

struct accounts {
	const struct synced *synced;
	struct accounts_table tables[TABLES];
	struct setting_list listed; /* synced->groups */
	int64_t today;              /* in days since 1970, as in shadow(5) */
	const char *trouble;        /* needs an administrator, but does not stop the round; NULL: nothing does */
	struct arena *arena;
};

/* The meaning of a name. */
struct account_part {
	const char *account;  /* a user or a group; NULL: the name is the directory, or a tombstone */
	enum table_kind kind; /* TABLE_GROUP for a seat */
	const char *seat;     /* the group; NULL: it is a line */
};
struct account_part accounts_part(const char *name, struct arena *arena);
const char *accounts_show(const struct name *name, struct arena *arena);

/* Reads the four files, under their lock, into the arena of the names. ERR_BUSY: somebody else has the lock. */
enum err accounts_list(const struct synced *synced, struct names *names, struct accounts **ret_accounts,
                       struct problem *ret_problem) MUST_USE;
/* For the cluster's listing. */
bool accounts_allow(const struct synced *synced, const char *name);
/* After both listings: forgets the names that are out of this machine's scope, and adds the tombstones that are due. */
void accounts_drop_local_seats(const struct accounts *accounts, struct names *names);
/* For a name that differs on a joining machine: whether the cluster has, or has deleted, the same account. The passwd
 * and group names that differ must have their account_line. */
bool accounts_is_known_to_cluster(const struct accounts *accounts, const struct names *names, const struct name *name);
/* The access that the cluster's version of a name would add to this machine, for people. NULL: none. The name must
 * have its account_line. */
const char *accounts_describe_grant(const struct accounts *accounts, const struct name *name);
/* In place of rule_mark_removal(): a mass deletion removes several users and leaves no account. */
void accounts_mark_removal(struct names *names, enum side side);
/* After the rule: lets revocations win, and holds the steps that would harm a machine. It changes no file. */
void accounts_guard(const struct accounts *accounts, struct names *names);
struct bytes accounts_content(const struct accounts *accounts, const struct name *name, struct arena *arena);
/* After publishing, and with the state saved: makes the steps STEP_TAKE, under the lock. ERR_BUSY: the files have
 * changed since they were read. `kept` is as for install_keep(); NULL: the old files are not kept. */
enum err accounts_write(struct accounts *accounts, struct names *names, const char **kept,
                        struct problem *ret_problem) MUST_USE;
/* Makes the homes of deleted users root-only, and disables their crontabs. It does not need the cluster. */
void accounts_secure_homes(struct accounts *accounts, struct names *names);
