/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A daemon that ends can leave its connection with the kernel to the next daemon. It leaves two descriptors: the
 * connection, and a file in memory that says what the kernel holds through it. As long as a process has the connection
 * open, the mount exists: programs keep their working directories, watches, open files and mappings, and new requests
 * wait (backlog.h).
 *
 * The file has the state of the mount at one revision, saved when no call is under way and nothing is applied any more.
 * The next daemon continues from there: it replays the changes that its replica applies from then on, as usual.
 *
 * The format has a version. A daemon that does not know it mounts the filesystem again, so new data goes to the end
 * instead, where the previous release ignores it. The file is never read on another machine or after a reboot.
 */
#pragma once

#include "base/buffer.h"
#include "base/cursor.h"
#include "base/err.h"
#include "fs/call/call.h"

enum { TAKEOVER_FORMAT = 3, TAKEOVER_LEDGER_FORMAT = 128 /* the preamble of a ledger */ };
/* Added to either format if the mount has an outer directory (fs/mount/outer.h). Releases up to 0.7.0 cannot serve such
 * a mount, and this makes them mount again. */
enum { TAKEOVER_HAS_OUTER = 64 };

struct takeover_problem {
	const char *reason; /* for the log; NULL: there is no problem */
	bool is_expected;   /* the administrator has changed an option that needs a new mount */
};

/* Saves a paused mount when the replica has stopped; logged. */
enum err takeover_write(struct fs *fs, struct fs_takeover *ret_takeover);
/* Loads the state into a new mount before its replica starts; `revision` is the store's. After a failure, the new mount
 * is unusable. */
[[nodiscard]] struct takeover_problem takeover_read(struct fs *fs, const struct fs_takeover *takeover,
                                                    int64_t revision);
/* True if there is a takeover, and its mount exists. Sends no request to the mount, which may have no daemon yet. */
bool takeover_is_of(const struct fs_takeover *takeover, const char *mount_point);
void takeover_close(struct fs_takeover *takeover);
