/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts the installations of all entries on this machine, and has a lock with which they take turns
 * (sync/round/turns.h). Both are one file in /run, whose size is the count. Errors are ignored, because a machine
 * without that file must still get its changes.
 */
#pragma once

#include <stdint.h>

#define INSTALLATIONS_FILE "/run/etcfs-sync.installations"

/* Only a difference between two counts has a meaning. */
uint64_t installations_count(void);
/* Call it before and after files change, so that a crash in between counts too. It needs no lock, and never waits. */
void installations_note(void);

/* `operation` is LOCK_SH or LOCK_EX. False: somebody else has the lock. *lock must be -1 at first, and needs
 * installations_unlock() in either case. */
bool installations_lock(int *lock, int operation);
void installations_unlock(int *lock);
