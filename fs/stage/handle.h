/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An open file or directory; fuse_file_info.fh is its number. It is created before open is answered, and freed at
 * RELEASE. If the kernel's connection is closed, no RELEASE comes any more: the handles that are left are freed with
 * the mount.
 */
#pragma once

#include <stdbool.h>

#include "fs/call/call.h"
#include "fs/node/node.h"
#include "fs/cache/cache.h"

enum handle_kind { HANDLE_FILE, HANDLE_DIRECTORY, HANDLE_VIRTUAL };

enum handle_state {
	HANDLE_ACTIVE,
	/* It was open for writing when the daemon crashed, and has not been used since. The crash may have swallowed
	 * its OPEN or its RELEASE, so it counts as a writer only from its next request on. */
	HANDLE_DORMANT,
	HANDLE_BROKEN, /* A crash has taken its writes, its lock or its content. It can only be closed. */
};

struct handle {
	uint64_t number; /* key in fs->handles, and the kernel's name for the handle */
	enum handle_kind kind;
	_Atomic enum handle_state state;
	struct ledger_entry entry;
	_Atomic(struct account *) account; /* NULL until handle_claim(). */
	struct charge charge;              /* Pays for own_listing or arena. */
	struct node *node;                 /* pinned; NULL: VIRTUAL */
	struct stage *stage;               /* FILE: open */
	bool writable, append;
	int32_t opener; /* FILE: the thread that opened it; 0: unknown */
	/* FILE: bypasses the kernel's page cache. Handles that write do so too, because the kernel asks for
	 * security.capability before each write into the cache. */
	bool past_cache;
	bool in_pieces;            /* FILE: read through `reader` */
	struct reader reader;      /* FILE */
	struct paged_reader paged; /* FILE */
	struct listing *listing;   /* DIRECTORY: own_listing, or one that is shared */
	struct listing own_listing;
	struct arena arena;   /* VIRTUAL: memory of the content */
	struct bytes content; /* VIRTUAL */
};

/* Pins the node and opens the stage. */
struct handle *handle_new_file(struct fs *fs, struct node *node, int flags);
/* For reading without a look at the store: the node table knows the revision of the content. NULL: it does not, or the
 * file is being deleted, and its content is only in the history. */
struct handle *handle_new_known(struct fs *fs, struct node *node, int flags, int64_t *ret_revision);
struct handle *handle_new_directory(struct fs *fs, struct node *node);
struct handle *handle_new_virtual(struct fs *fs);
/* Makes this user pay for the handle, unless somebody already does. Reads and writes call it too, because the next
 * daemon is not told who opened a file. */
void handle_claim(struct fs *fs, struct handle *handle, uint32_t uid);
/* For directories and virtual files: claims the handle, and charges what it holds now. False: the user has no room. */
bool handle_charge(struct fs *fs, struct handle *handle, uint32_t uid);
/* For a directory that has a node: uses the listing of the node, because the kernel shows its cached list to other
 * programs, too. Returns the result of listing_open(). */
bool handle_share_listing(struct fs *fs, struct handle *handle);
static inline bool handle_shares_listing(const struct handle *handle)
{
	return handle->listing != &handle->own_listing;
}
/* Brings the handle's record in the ledger up to date. `reading` is NULL unless the next read has to continue in a
 * certain content. */
void handle_record(struct fs *fs, struct handle *handle, Ledger__Reading *reading);
/* Calls handle_record() with the state of the handle's reader. `revision` is that of the content being read. */
void handle_record_reader(struct fs *fs, struct handle *handle, int64_t revision);
void handle_record_listing(struct fs *fs, struct handle *handle);
void handle_set_state(struct fs *fs, struct handle *handle, enum handle_state state);
/* Makes a dormant handle active. */
void handle_wake(struct handle *handle);
void handle_free(struct fs *fs, struct handle *handle);
/* Call it when no more requests come. */
void handle_free_all(struct fs *fs);

/* NULL: the handle belongs to the replay's helper. */
struct handle *handle_of(struct fs *fs, const struct fuse_file_info *info);
