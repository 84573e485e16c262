/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The events that watchers should get for a committed change. Pure functions of the change, its note, and the
 * directories that exist after it.
 *
 * With a note, the change is the operation that the note names. Without one (a client of the API), its events decide:
 *  - A put of a new key: a file was created and written. A put of an existing key: its content was replaced.
 *  - A put that gives a key to another file or link: that was renamed onto the name, because some watchers give up at a
 *    deletion. A file was then also written, because others wait only for a close.
 *  - A put that changes only attributes: they were set. If the time differs, the file was closed, too, as by touch(1).
 *  - A directory exists now because a key is below it: it was made first. Only the topmost new directory is reported,
 *    because nobody can watch inside a directory that did not exist.
 *  - A directory lost its last key: it was removed, the deepest one first.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "fs/helper/helper.h"
#include "store/kv.h"
#include "store/object/note.h"
#include "store/object/object.h"

/* The name of a value, see shadow.h. USUAL: the one that it has while it is at the key. */
enum file_event_name { FILE_EVENT_USUAL, FILE_EVENT_PLAIN, FILE_EVENT_ESCAPED };

/* Keys of directories end in '/'. */
struct file_event {
	enum helper_kind kind;
	struct bytes key;
	struct bytes to;          /* for RENAME, EXCHANGE; for LINK: a name that the file had before */
	uint64_t record_id;       /* of the file that is or was at the key; 0: a directory */
	uint64_t other_id;        /* of the object that was at `to` before; 0: none, or an exchanged directory */
	uint64_t replaced_id;     /* For MAKE: the file or link that had the key before, or 0. */
	bool follows_replacement; /* Until the table of nodes follows the change, it has the old file at the key. */
	bool is_swap;             /* For ATTR: the directory has a new attr.swap_stamp. */

	/* Set by shadow_correct(). A RENAME with `key` equal to `to` changes only the name. */
	enum file_event_name name, to_name;
	bool is_implied; /* no system call has raised it, not even on the mount that made the change */
	bool is_hiding;  /* REMOVE of a directory that only becomes hidden */
};

/* The state after the change. */
struct file_event_state {
	/* False: no live key is at or below the prefix. */
	bool (*directory)(void *argument, struct bytes prefix, struct kv_directory *ret_directory);
	void *argument;
	struct bytes root; /* the key of the root directory, which always exists */
};

struct file_events {
	struct file_event *list;
	size_t count;
	struct arena *arena;
};

/* Appends to `file_events`, in the order of the steps. They borrow from the change and the note. */
void file_events_of_change(const struct file_event_state *state, const struct kv_change *change,
                           const struct note *note, struct file_events *file_events);

/* The key of an object that moved from the key `of` to the key `there`. If a file and a directory change places, each
 * keeps its type. */
struct bytes file_event_moved_key(struct bytes there, struct bytes of, struct arena *arena);
