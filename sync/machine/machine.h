/* SPDX-License-Identifier: Apache-2.0 */
/* Facts about this machine that say whether a change of a file can be an accident: reboots, restores, full disks. */
#pragma once

#include "client/local/synced.h"
#include "sync/policy/join.h"

#define STATE_DIRECTORY "/var/lib/etcfs-sync"
#define MACHINE_ID "/etc/machine-id"

/* "": it is unknown. */
const char *machine_boot_id(struct arena *arena);
struct identity machine_identify(struct arena *arena);

/* Whether all of /etc was rewritten with old timestamps, as from a backup: since the last change of the path, or in the
 * last few minutes. */
bool machine_was_restored(const struct synced *synced);
bool machine_is_being_restored(const struct synced *synced);
/* Gives the path's entry in the list a new mtime after a change, so that a restore by rsync does not skip it. */
void machine_outdate_backups(const struct synced *synced);

/* Whether it is quicker to flush the whole filesystem than this many files one by one. */
bool machine_flushes_at_once(size_t file_count);

/* How much of this directory's filesystem must be free before a write can be expected to succeed. */
uint64_t machine_full_bytes(const char *directory);
/* Whether a save to the path could fail for lack of space or inodes: that of an ordinary user, and even root's. */
bool machine_is_full_for_users(const struct synced *synced);
bool machine_is_full(const struct synced *synced);
/* Why no change could be installed or recorded now. NULL: the disks are writable. */
const char *machine_find_disk_trouble(const struct synced *synced, struct arena *arena);
