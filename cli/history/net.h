/* SPDX-License-Identifier: Apache-2.0 */
/* The net effect of a series of changes: one difference for each file, however many revisions it took. No I/O. */
#pragma once

#include "cli/history/file_version.h"

/* What one revision did to a key. */
struct key_edit {
	const Etcfs__Control__Change *change;
	const Etcfs__Control__Event *event;
};

/* Consecutive edits of one key, the oldest first. There is at least one. */
struct key_history {
	const struct key_edit *edits;
	size_t count;
};

struct net_file {
	struct bytes key;
	struct key_history history;
	/* The remaining fields are known only if the log was read with details. */
	struct file_version before, after;
	/* If a file has moved to a free name, and its old name has stayed free, each name points to the other. */
	const struct net_file *renamed_from, *renamed_to;
};

struct net {
	struct net_file *files; /* sorted by key, including those whose changes cancel out */
	size_t count;
};

/* The changes may be in any order. The result is in the arena, and borrows from them. */
struct net net_of(Etcfs__Control__Change *const *changes, size_t count, struct arena *arena);
/* Returns NULL if none of the changes has touched the key. */
const struct net_file *net_find(const struct net *net, struct bytes key);

static inline const struct key_edit *net_last_edit(const struct net_file *file)
{
	return &file->history.edits[file->history.count - 1];
}

static inline bool event_deletes(const Etcfs__Control__Event *event)
{
	return event->type == ETCFS__CONTROL__EVENT_TYPE__delete;
}

/* The key of the directory that contains a file or directory. It is empty for the root. */
struct bytes key_parent(struct bytes key);
/* The longest path that covers both, without a '/' at its end. */
struct bytes key_common_path(struct bytes one, struct bytes other);
/* For qsort(3) and bsearch(3), on structs whose first member is their key. */
int key_order(const void *one, const void *other);
