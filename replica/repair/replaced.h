/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the records that a member loses when its state is replaced by another member's. The majority may be wrong: a
 * member that had lost something may have given its state to others before the members compared theirs. So these
 * records are kept as files in the data directory:
 *
 *     replaced/INDEX/keys    a line for each record: the name of its file, and its key
 *     replaced/INDEX/1 …     the values
 *
 * A record that does not fit is left out. Its line in `keys` begins with `-`, and the log names it. Each replacement
 * removes the directories that are older than a month, and the oldest ones if there are too many. The log names
 * whatever is removed. A full disk removes nothing, because these may be the only copies.
 */
#pragma once

#include "store/store.h"

enum {
	REPLACED_RECORDS_MAX = 10000, /* of one state; more than that is another history, not a few lost rows */
	REPLACED_BYTES_MAX = 64 << 20,
	REPLACED_ROOM_PARTS = 4, /* use at most this part of the free space */
	REPLACED_STATES_MAX = 8, /* older ones are removed */
	REPLACED_KEEP_S = 30 * 24 * 3600,
};

/* Call it before the snapshot in that directory replaces the store's state. ON_APPLY_THREAD */
void replaced_keep(struct store *store, const char *data_directory, const char *snapshot);
