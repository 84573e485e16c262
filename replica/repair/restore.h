/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Begins a new cluster with the state of a backup: --restore.
 *
 *     1. read and check the whole backup
 *     2. make a store of it, DATA/restoring
 *     3. write the note `installing`: the log begins after this state
 *     4. save the identity: now there is a cluster
 *     5. rename DATA/restoring to DATA/store
 *
 * After a crash before step 4, the next start begins again, or without --restore it refuses the directory. After a
 * crash before step 5, the next start finishes it, with --restore or without.
 *
 * The ids of the cluster and of its member are random, also with the same options as before. So members of the lost
 * cluster that still run cannot take part, and locks of the lost member are not taken for this one's. Members that
 * only read are members again, with new ids, and wait for their machines to join.
 */
#pragma once

#include "replica/member/member.h"

/* Steps 1 to 3. The data directory is locked and has no identity. Fills in the ids; the caller saves the identity.
 * ERR_INVALID: the backup cannot be used. ERR_FORMAT_NEWER, ERR_NOT_FOUND, ERR_PERMISSION, ERR_UNREACHABLE, ERR_IO,
 * ERR_NO_SPACE; ERR_CANCELED: options->give_up ended it. Logged with the remedy. Nothing is left behind. */
enum err restore_begin(const struct replica_options *options, struct identity *identity);
/* Step 5, if it is missing. Call it when there is an identity. */
enum err restore_finish(const char *data_directory);
/* A directory with an unfinished restore must not begin an empty cluster. ERR_INVALID: it has one; logged with the
 * remedy. */
enum err restore_check_none(const char *data_directory);
