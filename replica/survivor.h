/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `etcfs recover`: a member whose cluster has lost its majority becomes the only voter of a new cluster.
 *
 * Invariants:
 *  1. The new cluster and its member have new ids, so no member of the old cluster, or of another cluster that was
 *     recovered from it, can take part. The member's id derives from the old cluster's (base/lineage.h), so that two
 *     survivors of one cluster can recognize each other (replica/health/dropped.c).
 *  2. The new state includes every entry of the log, because any of them may have been acknowledged.
 *  3. Revisions and history continue only if this member was needed for every commit, and its disk was never rolled
 *     back. Only then does the cluster's id say so too. In all other cases the result is that of a restore from a
 *     backup: the revision jumps, and sync holds the files that differ.
 *  4. The old log and store are only read. Until step 3 below, a failure or a power cut leaves the old member as it
 *     was, and forgets the request. After it, every start finishes the switch before it uses the directory.
 *
 * The node stops first, so that the log cannot grow. All work is done in DATA/recovering:
 *
 *     1. apply the rest of the log to a checkpoint of the store, and write that to old/state.backup, with its history
 *     2. restore this backup (replica/repair/restore.h)
 *     3. save the new identity
 *     4. move the old member's files to old/, and rename that to DATA/before-recovery.ID
 *     5. move the restored store to DATA, and then the identity
 */
#pragma once

#include "base/err.h"

/* Steps 4 and 5 if they are due. Removes what an interrupted attempt has left. The directory is locked. */
enum err survivor_finish(const char *data_directory);
