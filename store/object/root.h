/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes the directory that a node mounts (--root-key) a top directory for the whole cluster: see enum kv_top. Pure.
 *
 * Invariants:
 *  1. It gives nobody a right: a directory in which clients could not add names stays closed.
 *  2. It changes no permissions that somebody has set. A directory that is a user's only because this user put the
 *     first key becomes root's.
 *
 * `prefix` is the directory, with its '/'. Results are in the arena. Errors: those of the store.
 */
#pragma once

#include "store/kv.h"

/* The next transaction. It has no operations if nothing is left to do. Its compares fail if the view is out of date. */
enum err root_plan(struct kv_view *view, struct bytes prefix, struct arena *arena, struct kv_txn *ret_txn);

/* Something that lets a user replace root's files, and that only an administrator can judge. */
struct root_danger {
	struct bytes key;
	uint32_t uid; /* its owner */
	const char *reason, *remedy;
};
/* Finds the first one. Reads all names below the directory. ERR_NOT_FOUND: there is none. */
enum err root_find_danger(struct kv_view *view, struct bytes prefix, struct arena *arena,
                          struct root_danger *ret_danger);
