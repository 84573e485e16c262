/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How the helper reaches the directories of a step. Only for the notify role.
 *
 * The helper first tries the directory's file handle, which works only while the kernel has a dentry for it. A watch
 * does not keep a dentry, so the helper may need a path. A deleted directory has no path, and one failed lookup by any
 * program drops its dentry. It is reached by a detour: a name in .etcfs/ that exists only for the helper.
 */
#pragma once

#include "fs/replay/replay_state.h"

#define ROUTE_DETOUR_DIRECTORY ".etcfs/"
#define ROUTE_DETOUR_AT "replay-at"
#define ROUTE_DETOUR_TO "replay-to"

/* What the helper tries if the handle of an existing directory fails. */
enum route {
	ROUTE_HANDLE, /* Nothing, which saves the work of building a path. */
	ROUTE_PATH,
	ROUTE_DETOUR, /* For a directory that is hidden, or whose path keeps changing. */
};

/* `place` is one of the step's two. The path is in the arena. */
struct helper_place route_find(struct replay *replay, const struct step *step, const struct step_place *place,
                               enum route route, struct arena *arena);
/* The path of a directory below the mount, which ends in '/' or is empty. NULL if the directory has no path, or if the
 * path is too long for a system call. ON_ANY_THREAD */
const char *route_path(struct replay *replay, struct node *directory, struct arena *arena);
/* Asks the store, because the table learns only after a batch of changes that a client has deleted a directory. */
bool route_is_deleted(struct replay *replay, struct node *directory);
