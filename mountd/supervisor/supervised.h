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
void supervised_note_failed_reload(void);
/* Notes that the mount is a new one. If the previous daemon has crashed, programs have lost the old mount. */
void supervised_note_new_mount(void);
/* Adds the crashes to the node's health and metrics. Call it before replica_start(). */
void supervised_report_crashes(struct replica *replica);
/* Gives the supervisor the descriptors with which another daemon can continue after a crash, and takes them back. */
void supervised_share_mount(struct fs_takeover mount);
void supervised_withdraw_mount(void);
/* Reports that this program serves with this configuration, so both are fit for the next daemon. */
void supervised_note_serving(const struct option_set *set, uint64_t takeover_timeout_ms);
/* Whether the supervisor has exited and no other one is to be expected. Call it about once a second. */
bool supervised_is_abandoned(void);
/* Call it before an orderly exit. */
void supervised_end(void);
