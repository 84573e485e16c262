/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rebuilds the mount's tables from the ledger of a daemon that has crashed (fs/ledger/ledger.h).
 *
 * Inodes, open files, positions in directories and queued events return as they were at the ledger's revision. The
 * store can be ahead of that, so the mount then follows the missing changes from the history. Unsaved writes and locks
 * are lost, and the open files that had them are broken. Nothing here proposes a change, and leftovers.h refuses the
 * requests that could lead to one.
 */
#pragma once

#include "fs/restart/crash.h"
#include "fs/stage/stage.h"

/* For a new struct fs, before its replica starts. Returns NULL, or why the filesystem has to be mounted again. */
[[nodiscard]] const char *recovery_load(struct fs *fs, const struct crash *crash);
/* Makes the kernel drop all cached attributes, because no table lists them any more. Call it when there is a session,
 * and before the replica acknowledges anything. */
void recovery_drop_attributes(struct fs *fs);

/* ---- shared by recovery*.c; a function that returns false has found a record that cannot be right ---- */

struct recovery {
	struct fs *fs;
	struct kv_view *view;
	int64_t revision;   /* The ledger's revision, or -1 until it is read. */
	struct map inodes;  /* All inodes by id, each pinned until the recovery ends. */
	struct map unsaved; /* The ids of the inodes that had unsaved writes. */
	struct map locked;  /* The ids of the inodes that were locked. */
	size_t broken;      /* How many open files were not recovered. */
};

/* NULL if the ledger has no such inode. */
struct node *recovery_inode(const struct recovery *recovery, uint64_t id);

bool recover_inode(struct recovery *recovery, const Ledger__Record *record);
bool recover_place(struct recovery *recovery, const Ledger__Record *record);
/* Compares all places with the store, after the missed changes. */
void recover_verify_places(struct recovery *recovery);
bool recover_folder(struct recovery *recovery, const Ledger__Record *record);
bool recover_dentry(struct recovery *recovery, const Ledger__Record *record);

bool recover_file_buffer(struct recovery *recovery, const Ledger__Record *record);
bool recover_lock(struct recovery *recovery, const Ledger__Record *record);
bool recover_open_file(struct recovery *recovery, const Ledger__Record *record);
bool recover_writer(struct recovery *recovery, const Ledger__Record *record);
bool recover_content(struct recovery *recovery, const Ledger__Record *record);
bool recover_listing(struct recovery *recovery, const Ledger__Record *record);

bool recover_step(struct recovery *recovery, const Ledger__Record *record);
bool recover_awaited_close(struct recovery *recovery, const Ledger__Record *record);
/* Tells watchers and the kernel's page cache what is at the name of a file whose writes were lost. */
void recover_report_loss(struct recovery *recovery, struct node *inode);
