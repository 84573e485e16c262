/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Files that programs keep writing after other members have got some of their content: because of fsync(2), because a
 * child has inherited the open file, or because nothing was written for a while. Then watchers on other nodes get the
 * change first, and the close when the file is closed. The same applies to the changes of fs/stage/still_open.h.
 *
 * The note of a change says that its file is still open. A close changes nothing in the store, so it is not a change.
 * Instead, each member lists its open files in its status, and a file that is no longer listed is closed. So a lost
 * message only costs time. When a member dies, its files count as closed, as the kernel closes the files of a process.
 *
 * A close sends a status at once, so that watchers get it before the program's next change. But each status has the
 * whole list, and shares the connection with Raft. So in a burst of closes, one status reports many.
 *
 * A status can overtake the last save of a file, and the close must wait for that save. So the status also has the last
 * saves of files that were saved several times while open. They expire, because such a save may never arrive: it may be
 * in a snapshot, or outside an observer's profile.
 *
 * Knows neither nodes nor replicas. Thread-safe.
 */
#pragma once

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buffer.h"
#include "base/cursor.h"
#include "base/limits.h"
#include "base/map.h"

enum {
	WRITING_FILES_MAX = 4096,                         /* per member: further files count as closed */
	WRITING_SILENT_MS = 10000,                        /* a member reports every second */
	WRITING_SAVES_MAX = 256,                          /* the newest ones */
	WRITING_SAVES_BYTES_MAX = WRITING_SAVES_MAX * 16, /* in a report: u64 file, u64 index */
	WRITING_SAVE_MS = 10000,
	WRITING_PERIOD_MS = 100,
	/* The budget of the statuses for closes in one period, in listed files. A status itself counts as some. */
	WRITING_PERIOD_FILES_MAX = 2 * WRITING_FILES_MAX,
	WRITING_STATUS_FILES = 32,
};

/* The files that a member has open, of all files whose content was committed up to an index. */
struct writing_report {
	uint64_t member, applied;
	const uint64_t *files;
	size_t count;
	struct bytes last_saves;
};

struct writing_save {
	uint64_t file, index, until_ns;
};

struct writing_list {
	uint64_t *files;
	size_t count, capacity;
};

struct writing_member {
	uint64_t member, applied, heard_ns;
	struct writing_list open; /* as last reported, sorted */
	struct buffer last_saves;
};

struct writing {
	pthread_mutex_t mutex; /* protects all; a leaf */
	struct writing_list own;
	uint64_t own_index; /* of the newest file that was added */
	bool has_removed;   /* since writing_take_turn() last said yes */
	struct writing_save saves[WRITING_SAVES_MAX];
	uint64_t period_end_ns;
	size_t period_files;
	struct writing_member members[LIMIT_MEMBERS];
	size_t member_count;
	struct map files; /* of other members: id → struct writing_file */
	struct writing_list closed;
};

#define WRITING_INIT ((struct writing){.mutex = PTHREAD_MUTEX_INITIALIZER})
void writing_fini(struct writing *writing);

/* ---- files of this member ---- */

/* A change at this index says that the file is still open. Call this in the order of the log. */
void writing_add(struct writing *writing, uint64_t file, uint64_t index);
/* The change at this index is not the first save since the file was opened. Call this before writing_remove(). */
void writing_save_again(struct writing *writing, uint64_t file, uint64_t index, uint64_t now_ns);
/* False: the file was not listed. */
bool writing_remove(struct writing *writing, uint64_t file);
/* True: a file was removed, and the caller must send a status now. Call it after a removal, and now and then. */
bool writing_take_turn(struct writing *writing, uint64_t now_ns);
/* The report of this member; its lists are in the arena. */
struct writing_report writing_report(struct writing *writing, uint64_t now_ns, struct arena *arena);

/* ---- files of other members ---- */

/* Whether a report says that the member has closed the file after its change at this index. */
bool writing_is_closed(struct writing *writing, uint64_t member, uint64_t file, uint64_t index, uint64_t now_ns);
/* A change at this index of the log says that the member keeps writing the file. False: a later report says that it
 * does not. */
bool writing_goes_on(struct writing *writing, uint64_t member, uint64_t file, uint64_t index, uint64_t now_ns);
/* The member has saved the file again, so no close is due for its earlier change. False: none was due. */
bool writing_ended(struct writing *writing, uint64_t member, uint64_t file);
/* The member's status came. True: writing_take() has something to return. */
bool writing_receive(struct writing *writing, const struct writing_report *report, uint64_t now_ns);
/* The next file that another member has closed, and whose watchers here must get the close. 0: none. */
uint64_t writing_take(struct writing *writing, uint64_t now_ns);

/* The closes that watchers still wait for, for the next daemon (takeover.h). They fill the rest of the cursor. */
void writing_save_awaited(struct writing *writing, struct buffer *buffer);
/* The files whose close is due or still to come. The list is in the arena. */
struct writing_list writing_list_awaited(struct writing *writing, struct arena *arena);
/* False: they are damaged. */
bool writing_load_awaited(struct writing *writing, struct cursor *cursor, uint64_t now_ns);
