/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The note of a filesystem operation, which a transaction stores in the change log. It says what the caller's operation
 * was, and which mount it came from. So other mounts can raise the right events (a rename is not a delete and a put),
 * and the mount itself recognizes its own operations.
 *
 * Paths are keys; the key of a directory ends in '/'. The bytes have a version. If a note has a newer version, the
 * mount derives the events from the change itself.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/err.h"

enum note_kind {
	NOTE_CREATE = 1, /* a new file, with the content in the change */
	NOTE_WRITE,      /* the content was replaced */
	NOTE_APPEND,     /* the content grew at the end */
	NOTE_TRUNCATE,   /* the size was set without a write */
	NOTE_UNLINK,
	NOTE_MKDIR,
	NOTE_RMDIR,
	NOTE_RENAME,   /* path -> to; an object at `to` is replaced */
	NOTE_EXCHANGE, /* path <-> to */
	NOTE_ATTR,     /* chmod, chown, utimes, xattrs */
	NOTE_SYMLINK,
	NOTE_MKNOD,       /* a file without content by mknod(2), a FIFO, a socket or a device */
	NOTE_CREATE_OPEN, /* an empty file from open(2) with O_EXCL, whose close is reported only if it is written */
	NOTE_LINK,        /* the object at `path` also gets the name `to` */
	/* As WRITE, CREATE, ATTR and TRUNCATE, but the file is open for writing: see fs/state/writing.h. Versions that
	 * do not know these kinds derive the events from the change. */
	NOTE_WRITING,
	NOTE_CREATE_WRITING,
	NOTE_ATTR_WRITING,
	NOTE_TRUNCATE_WRITING,
};

struct note {
	enum note_kind kind;
	uint64_t mount; /* a random number that the mount chose when it started */
	uint64_t op;    /* the number of the operation in that mount, from 1 */
	struct bytes path, to;
	/* For RENAME and EXCHANGE: the file from `path` has a close that is yet to be reported. */
	bool moves_open_file;
};

/* The file is still open. */
static inline bool note_is_of_open(const struct note *note)
{
	return note->moves_open_file || (note->kind >= NOTE_WRITING && note->kind <= NOTE_TRUNCATE_WRITING);
}

/* Appends the note. LIMIT_NOTE_BYTES of room suffice for any two keys. ERR_TOO_LARGE. */
enum err note_encode(const struct note *note, struct buffer *buffer);
/* Borrows from `encoded`. ERR_CORRUPT, ERR_FORMAT_NEWER. */
enum err note_decode(struct bytes encoded, struct note *ret_note);
