/* SPDX-License-Identifier: Apache-2.0 */
/*
 * In one transaction, a user may do no more than by system calls on the mount. The owner of a file or directory
 * may do everything with it, because an owner can change the mode, and change it back.
 *
 * Each directory whose permissions were read gets a guard. So no chmod can come between the check and the change.
 * All functions return ERR_PERMISSION with a reason, or an error of the store.
 */
#pragma once

#include "store/subtree/match.h"

struct permit {
	struct tree_plan *plan;
	const struct caller *user; /* NULL: everything is allowed */
	struct bytes reached;      /* the last key: the directories above it were checked */
	struct bytes emptied;      /* the same for permit_remove_below() */
	struct arena *scratch;     /* for the attributes that the functions change */
};

/* May the user search all directories above the key? Missing ones are the user's new ones. */
enum err permit_reach(struct permit *permit, struct bytes key);
/* The key, or the first directory at or below the plan's path that hides it: one that the user may not list, or that
 * may have had other permissions at this revision. */
struct bytes permit_visible(const struct permit *permit, struct bytes key, int64_t revision);
/* May the user take the name out of its directory? */
enum err permit_remove(struct permit *permit, struct bytes key);
/* The same for a key below the removed directory `top`, and for the directories between them. */
enum err permit_remove_below(struct permit *permit, struct bytes top, struct bytes key);
/* May the user put the name into its directory? */
enum err permit_add(struct permit *permit, struct bytes key);
/* May the user give this file another name? */
enum err permit_link(struct permit *permit, struct bytes from);
/* The same for a file that the plan makes or moves. */
enum err permit_link_new(struct permit *permit, const struct tree_want *want);
/* May a new object have these attributes? Changes *attr as the kernel would. */
enum err permit_make(struct permit *permit, struct bytes key, struct attr *attr);
/* The same for a new object that stands for the one at want->moved_from, which the user can reach. */
enum err permit_move(struct permit *permit, const struct tree_want *want, struct attr *attr);
/* The same for the existing object at the key, with any content. */
enum err permit_change(struct permit *permit, struct bytes key, struct attr *attr);
