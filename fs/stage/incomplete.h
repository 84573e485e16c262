/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a file that has lost writes from replacing a good one. Shells ignore the error of close(2), and some programs
 * rename their temporary file even after a failed write, so `generate >tmp && mv tmp good` would empty the good file.
 *
 * A file is marked whenever a write to it is refused, discarded, or lost in a crash. The mark ends:
 *  - when the file is emptied for another attempt, or its whole content is saved again, here or on another node;
 *  - when the program repeats the only write that was refused, and succeeds;
 *  - after INCOMPLETE_MS.
 * An append does not end it, because the file still lacks the lost part.
 *
 * Only this mount knows the mark. It survives reloads and crashes of the daemon, if the file exists. ON_ANY_THREAD
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

struct fs;
struct stage;

enum {
	INCOMPLETE_MS = 3600 * 1000,
	/* The daemon keeps the inodes of this many marked files. Other marks end when the kernel forgets the inode. */
	INCOMPLETE_PINS_MAX = 16384,
};

/* A part of struct stage, whose mutex protects it. */
struct incomplete {
	uint64_t until_ms;      /* On the steady clock. 0: the file is not marked. */
	uint64_t refused_write; /* A hash of the refused write if nothing else was lost, or 0. */
	bool was_reopened;      /* All programs that were writing the file at the time of the loss have closed it. */
	bool is_pinned;
};

/* The marked files, whose inodes are pinned. */
struct incomplete_list *incomplete_list_new(void);
void incomplete_list_free(struct incomplete_list *list);
/* For the background thread: releases the inodes whose marks have ended. */
void incomplete_list_review(struct fs *fs);

void incomplete_mark(struct stage *stage);
void incomplete_mark_locked(struct stage *stage);
/* For a mark that an earlier daemon has set. */
void incomplete_mark_until(struct stage *stage, uint64_t until_ms);
void incomplete_clear_locked(struct stage *stage);
/* Ends the mark of the file with this record, if it has one. */
void incomplete_clear(struct fs *fs, uint64_t record_id);

void incomplete_note_refused_write(struct stage *stage, size_t offset, struct bytes data);
void incomplete_note_write_locked(struct stage *stage, size_t offset, struct bytes data);
/* Marks a file whose unsaved content is about to be discarded. A file that was never saved disappears with its content,
 * so we mark its name instead. */
void incomplete_note_discard_locked(struct stage *stage);
/* A staged file that is created without O_TRUNC or O_EXCL, as by `>>`, inherits the mark of such a name. */
void incomplete_note_creation(struct stage *stage, int flags);
/* Call this when the buffer has been committed, before it is marked as clean. */
void incomplete_note_save_locked(struct stage *stage);
/* False if no file is marked, which is the usual case. */
bool incomplete_has_any(struct fs *fs);

struct incomplete_move {
	uint64_t record_id;
	const char *name, *new_name; /* `name` is NULL for a link. */
	bool replaces;               /* Another file has the new name. */
};
/* True if the file must not get the new name; logged. A marked file may still be moved aside, that is, to a free name
 * that contains its present one, such as `log.1`, `keys.disabled` or the same name in another directory. Otherwise a
 * failed save to a good file would block its rotation or its revocation. */
bool incomplete_refuses(struct fs *fs, const struct incomplete_move *move);
