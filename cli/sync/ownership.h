/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Who gets a file whose key names no owner. That is so if root has created the key on the mount, or if release 0.4.0
 * dropped the owner when an editor replaced the file.
 *
 * Invariants:
 *  1. The owner comes from the key or from its history (store/object/sync_owner.h), and is root otherwise. The local
 *     file has no say, because any user who can write to its directory could have put it there.
 *  2. Unless the history shows that the file is meant to be root's, another user's file is held instead of replaced.
 *     Access files are installed all the same.
 *  3. The exceptions to 1 have no secrets: a list of public keys, and a directory that everyone can read when it is
 *     first synced. Where the owner is in doubt, they keep the local one, which the next round publishes.
 */
#pragma once

#include "cli/sync/round.h"

/* Before the rule: why the cluster's version cannot be installed. NULL: it can. Sets `doubt` of the cluster's copy. */
const char *ownership_refuse(struct round *round, struct name *name);
/* After publishing: writes the owners that only the history knows, and lost template marks, back to their keys. A
 * failure leaves that to another machine, or to a later round. */
void ownership_restore(struct round *round);
