/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Corrects the steps of the comparison, which knows nothing about access:
 *  1. Damage to a file is not published.
 *  2. A deletion or a lock wins a conflict. A lock counts only if the base did not have it.
 *  3. All parts of an account follow its deletion.
 *  4. Old files undo neither a lock nor the removal from a group.
 * A choice by push or pull, an untrusted key, and a mark that casts doubt on the revoking side are never overruled.
 */
#include "sync/policy/accounts.h"

#include "sync/policy/earlier.h"
#include "sync/policy/outcome.h"

/* Whether the listing has blamed this local change on damage (sync/source/accounts_origin.c): the line is malformed or
 * cut short, has vanished with the end of its file, or is missing from shadow although its account is still there. */
static bool revoke_is_lost(const struct name *name)
{
	return name->saved.account != NULL && name->saved.account->is_lost && !name_is_base(name, SIDE_LOCAL);
}

static bool revoke_is_undecided(const struct name *name)
{
	return name->decision.step != STEP_NONE && !name->decision.is_chosen && !name_is_refused(name, SIDE_CLUSTER) &&
	       name->parent->decision.step != STEP_HOLD;
}

static bool revoke_trusts(const struct name *name, enum side side)
{
	if (side == SIDE_LOCAL)
		return name->saved.mark == CAUSE_NONE && !revoke_is_lost(name);
	return name->saved.mark == CAUSE_NONE || cause_yields_to(name->saved.mark, OVERRIDE_REVOCATION);
}

static void revoke_copy(struct name *name, enum side from)
{
	decision_set(name, step_from(from));
	name->decision.overrides = false;
	if (name_is_refused(name, from))
		accounts_hold(name, name->decision.refusals[from]);
}

static bool revoke_is_gone_by_restore(const struct name *name)
{
	return accounts_is_deleted(name, SIDE_LOCAL) && name->saved.mark == CAUSE_RESTORED;
}

/* Returning to an earlier state is an edit if a tool did it, as in `usermod -U`. But userdel rewrites both passwd and
 * shadow. If one of them is from a backup that lacks the user, the tool has changed something else in the other. */
static void revoke_judge_edit(const struct names *names, struct name *name, const struct account_part *part)
{
	if (name->saved.mark == CAUSE_REVERTED && name->saved.account != NULL && name->saved.account->is_by_tool &&
	    !revoke_is_gone_by_restore(accounts_find(names, part->account, TABLE_PASSWD)) &&
	    !revoke_is_gone_by_restore(accounts_find(names, part->account, TABLE_SHADOW))) {
		name->saved.mark = CAUSE_NONE;
		if (name_is_base(name, SIDE_CLUSTER))
			revoke_copy(name, SIDE_LOCAL);
	}
	/* Publishing a damaged or lost line would damage or delete the account on all machines, so it is held until it
	 * is intact again. */
	if (revoke_is_lost(name) && name->decision.step != STEP_APPLY)
		outcome_stop(name, cause_of(CAUSE_ACCOUNT_FILE_DAMAGED));
}

/* Whether the local version has a membership, or lacks a lock, unlike the same user in the cluster. */
static bool revoke_grants_more(const struct accounts *accounts, const struct names *names, const struct name *name,
                               const struct account_part *part)
{
	const struct name *user = accounts_find(names, part->account, TABLE_PASSWD);
	if (user == NULL || !name_exists(user, SIDE_CLUSTER) || !name_exists(name, SIDE_LOCAL))
		return false;
	if (part->seat != NULL)
		return !name_exists(name, SIDE_CLUSTER);
	return (row_locks(accounts_row(accounts, name, SIDE_CLUSTER), accounts->today) &
	        ~row_locks(accounts_row(accounts, name, SIDE_LOCAL), accounts->today)) != 0;
}

/* The local account has more access than the cluster's, and no tool such as usermod has made that change. If it came
 * with old files, the access is revoked again. If it is merely back at a version that another machine has replaced, it
 * may be an edit by hand, so it is held. */
static void revoke_again(const struct accounts *accounts, const struct names *names, struct name *name,
                         const struct account_part *part)
{
	if ((name->saved.account != NULL && name->saved.account->is_by_tool) ||
	    !revoke_grants_more(accounts, names, name, part))
		return;
	if (name->saved.mark == CAUSE_REVERTED || name->saved.mark == CAUSE_RESTORED) {
		revoke_copy(name, SIDE_CLUSTER);
		name->decision.overrides = name->decision.is_revocation = true;
	} else if (name->decision.step == STEP_PUBLISH && earlier_find(name) == EARLIER_FOREIGN) {
		outcome_stop(name, cause_of(CAUSE_ACCESS_RETURNED));
	}
}

/* The locks that no account has from the start: it has expired, or the local password is there behind a '!'. */
static unsigned revoke_evident_locks(const struct row *here, const struct row *there)
{
	if (here == NULL || there == NULL || there->kind != TABLE_SHADOW)
		return 0;
	const char *password = there->fields[ROW_PASSWORD];
	bool is_locked =
	    password[0] == '!' && password[1] != '\0' && strcmp(password + 1, here->fields[ROW_PASSWORD]) == 0;
	return ROW_LOCK_EXPIRED | (is_locked ? ROW_LOCK_PASSWORD : 0);
}

/* A user who differed when the machine joined has no base. With the same uid it is the same person, so the conflict
 * gets a base from which a later deletion or lock is a change. So is an evident lock that an old image lacks. */
static void revoke_assume_base(const struct accounts *accounts, const struct names *names, struct name *name,
                               const struct account_part *part)
{
	const struct name *owner = accounts_find(names, part->account, accounts_owner_kind(part));
	const struct row *here = accounts_row(accounts, owner, SIDE_LOCAL),
	                 *there = accounts_row(accounts, owner, SIDE_CLUSTER);
	if (!name_exists(name, SIDE_LOCAL) || !name_exists(name, SIDE_CLUSTER) || here == NULL || there == NULL ||
	    row_id(here, ROW_ID) != row_id(there, ROW_ID))
		return;
	Sync__Account *memo = accounts_memo(accounts, name);
	const struct row *line = accounts_row(accounts, name, SIDE_CLUSTER);
	unsigned evident = revoke_evident_locks(accounts_row(accounts, name, SIDE_LOCAL), line);
	name->base = VERSION_UNKNOWN;
	memo->base_locks = memo->local_locks | (row_locks(line, accounts->today) & ~evident);
}

/* How much access one side has taken away since the base: bits of enum row_lock, or all bits for a deletion. */
static unsigned revoke_strength(const struct accounts *accounts, struct name *name, const struct account_part *part,
                                enum side side)
{
	if (name->base.mode == 0 || name_is_base(name, side))
		return 0;
	if (!name_exists(name, side))
		return part->kind == TABLE_PASSWD || part->kind == TABLE_GROUP ? UINT32_MAX : 0;
	return row_locks(accounts_row(accounts, name, side), accounts->today) &
	       ~accounts_memo(accounts, name)->base_locks;
}

/* A user's own change of password or shell is of no interest once that user is deleted. */
static void revoke_resolve(const struct accounts *accounts, struct name *name, const struct account_part *part)
{
	unsigned strength[SIDES];
	if (name->base.mode != 0 && name_is_base(name, SIDE_CLUSTER))
		accounts_memo(accounts, name)->base_locks =
		    row_locks(accounts_row(accounts, name, SIDE_CLUSTER), accounts->today);
	for (enum side side = 0; side < SIDES; side++)
		strength[side] = revoke_trusts(name, side) ? revoke_strength(accounts, name, part, side) : 0;
	enum side winner = strength[SIDE_LOCAL] > strength[SIDE_CLUSTER] ? SIDE_LOCAL : SIDE_CLUSTER;
	if (strength[winner] == 0)
		return;
	if (revoke_is_undecided(name)) {
		revoke_copy(name, winner);
		name->decision.overrides =
		    winner == SIDE_CLUSTER && !name_is_base(name, SIDE_LOCAL) && name_exists(name, SIDE_CLUSTER);
	}
	name->decision.is_revocation = name->decision.step == step_from(winner);
}

static void revoke_follow(struct name *name, const struct name *owner)
{
	if (owner == NULL || owner == name || !name_is_copied(owner))
		return;
	enum side from = owner->decision.step == STEP_PUBLISH ? SIDE_LOCAL : SIDE_CLUSTER;
	if (name_exists(owner, from) || name_exists(name, from))
		return;
	if (revoke_is_undecided(name))
		revoke_copy(name, from);
	name->decision.is_revocation = name->decision.step == owner->decision.step;
}

static void revoke_decide(const struct accounts *accounts, const struct names *names, struct name *name,
                          const struct account_part *part)
{
	if (revoke_is_undecided(name))
		revoke_judge_edit(names, name, part);
	if (revoke_is_undecided(name))
		revoke_again(accounts, names, name, part);
	if (revoke_is_undecided(name) && name->decision.step == STEP_HOLD && name->base.mode == 0)
		revoke_assume_base(accounts, names, name, part);
	revoke_resolve(accounts, name, part);
	name->decision.is_revocation |= name->decision.step == STEP_APPLY && !name_exists(name, SIDE_CLUSTER);
}

/* A different user of the same name was deleted here to make way for the cluster's, whose parts must all arrive. */
static void revoke_spare_namesake(struct name *name, const struct name *user)
{
	if (user == NULL || user->decision.step != STEP_APPLY || user->base.mode != 0 ||
	    name_exists(user, SIDE_LOCAL) || !accounts_is_deleted(name, SIDE_LOCAL) || !revoke_is_undecided(name))
		return;
	name->base = (struct version){0};
	name->decision.is_revocation = false;
	revoke_copy(name, SIDE_CLUSTER);
}

/* A truncated file has lost the line that the cluster now deletes. The two sides agree, but the password and the
 * memberships are still here for a namesake to inherit. So the deletion stays pending until it is applied. */
static void revoke_finish_lost(struct name *name)
{
	if (!name->decision.is_same_edit || name_exists(name, SIDE_CLUSTER) || name->saved.account == NULL ||
	    !name->saved.account->is_lost)
		return;
	name->base = VERSION_UNKNOWN;
	revoke_copy(name, SIDE_CLUSTER);
}

void accounts_revoke(const struct accounts *accounts, struct names *names)
{
	AUTO_ARENA struct arena arena = {0};
	struct account_part *parts = arena_zero(&arena, names->count, sizeof *parts);
	for (size_t at = 0; at < names->count; at++) {
		revoke_finish_lost(names->all[at]);
		if (names->all[at]->decision.step != STEP_NONE)
			parts[at] = accounts_part(names->all[at]->text, &arena);
		if (parts[at].account == NULL)
			continue;
		revoke_spare_namesake(names->all[at], accounts_find(names, parts[at].account, TABLE_PASSWD));
		revoke_decide(accounts, names, names->all[at], &parts[at]);
	}
	for (size_t at = 0; at < names->count; at++) {
		if (parts[at].account != NULL)
			revoke_follow(names->all[at],
			              accounts_find(names, parts[at].account, accounts_owner_kind(&parts[at])));
		if (parts[at].seat != NULL)
			revoke_follow(names->all[at], accounts_find(names, parts[at].seat, TABLE_GROUP));
	}
}

const char *accounts_describe_grant(const struct accounts *accounts, const struct name *name)
{
	struct arena *arena = accounts->arena;
	const struct account_part part = accounts_part(name->text, arena);
	const struct row *here = accounts_row(accounts, name, SIDE_LOCAL),
	                 *there = accounts_row(accounts, name, SIDE_CLUSTER);
	if (part.seat != NULL && name_exists(name, SIDE_CLUSTER))
		return accounts_show(name, arena);
	if (there == NULL || part.kind < TABLE_SHADOW)
		return NULL;
	if (here == NULL && part.kind == TABLE_PASSWD)
		return arena_format(arena, "the account %s", part.account);
	if (here == NULL && table_find(&accounts->tables[TABLE_PASSWD], part.account) == NULL)
		return NULL;
	if ((row_locks(here, accounts->today) & ~row_locks(there, accounts->today)) != 0)
		return arena_format(arena, "the account %s, which has been locked or set to expire", part.account);
	if (here == NULL || strcmp(here->fields[ROW_PASSWORD], there->fields[ROW_PASSWORD]) != 0)
		return arena_format(arena, "an earlier password of %s", part.account);
	if (part.kind == TABLE_PASSWD && row_id(here, ROW_ID) != row_id(there, ROW_ID))
		return arena_format(arena, "an earlier user ID of %s", part.account);
	if (part.kind == TABLE_PASSWD && row_id(here, ROW_GID) != row_id(there, ROW_GID))
		return arena_format(arena, "an earlier primary group of %s", part.account);
	return NULL;
}
