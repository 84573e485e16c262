/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes the changes of the person who runs the command, and the changes that are themselves an undo. */
#pragma once

#include "api/control/control.h"
#include "cli/common/command.h"

struct undo_caller {
	const char *node; /* NULL for a remote client */
	const char *name; /* A remote client's user, from its login or its certificate. It can be empty. */
};

[[nodiscard]] enum cli_exit caller_identify(const struct invocation *invocation, struct arena *arena,
                                            struct undo_caller *ret_caller);
/* A login user is the same person on every node. Without one, only the node tells administrators apart. */
bool caller_has_made(const struct undo_caller *caller, const Etcfs__Control__Change *change);

/* "root for alice on n1" */
const char *change_name_author(const Etcfs__Control__Change *change, struct arena *arena);

/* An undo records what it has taken back in the last line of its message: "Undo edit 41-56 by root on n1". */
struct undone {
	int64_t first, last; /* Both are 0 if the change is not an undo. */
	const char *author;
};
struct undone change_find_undone(const Etcfs__Control__Change *change, struct arena *arena);
