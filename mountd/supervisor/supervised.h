/* SPDX-License-Identifier: Apache-2.0 */
/* The daemon's side of supervisor.h. In a daemon that was started without a supervisor, these functions do nothing. */
#pragma once

#include "fs/fs.h"
#include "mountd/config/option.h"
#include "replica/replica.h"

/* Call it in each program that runs as a supervisor's daemon. It notices whether the previous daemon has crashed. */
void supervised_begin(void);
bool supervised_is_active(void);
/* After a crash, replaces the configuration file by the last one that worked. Call it before option_set_read(). */
void supervised_take_options(struct option_set *set);
/* Whether the crashed daemon, whose configuration this one uses, had failed to reload. */
bool supervised_inherits_failed_reload(void);
/* Also call it when a reload begins: it counts as failed until its daemon serves. */
void supervised_note_failed_reload(void);
/* Notes that the mount is a new one. Health reports that after a crash, and if a restart should have kept the old
 * one. */
enum supervised_remount { REMOUNT_EXPECTED, REMOUNT_UNEXPECTED };
void supervised_note_new_mount(enum supervised_remount remount);
void supervised_note_mount_ready(void);
/* Takes the result of fs_files_broken_s(). */
void supervised_note_broken_files(int64_t time_s);
/* Adds the crashes to the node's health and metrics. Call it before replica_start(). */
void supervised_report_crashes(struct replica *replica);
/* Calls successor_take(), also without a supervisor. */
struct fs_takeover supervised_take_mount(void);
/* Replaces the descriptors with which the supervisor lets another daemon continue after a crash. FS_TAKEOVER_NONE takes
 * them back. If the new state would not survive a crash, the supervisor keeps the ledger that it has. */
void supervised_share_mount(struct fs_takeover mount);
/* Tells the supervisor that requests will wait until the next daemon serves, although this one is not frozen. */
void supervised_note_pausing(void);
/* Reports that this program serves with this configuration, so both are fit for the next daemon. */
void supervised_note_serving(const struct option_set *set, uint64_t takeover_timeout_ms);
/* Whether the supervisor has exited and no other one is to be expected. Call it about once a second. */
bool supervised_is_abandoned(void);
/* Call it before an orderly exit. */
void supervised_end(void);
