/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A file next to the databases that reserves disk space. RocksDB needs some space to open a database, and aborts the
 * process if a write finds none. So on a full disk the reserve is deleted first: then the node starts, reports the full
 * disk, and can be read. The Raft log has its own reserve (store/raftlog/keeper.c).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

enum {
	RESERVE_BYTES = 8 << 20,        /* to open a database, and for a usual flush after it */
	RESERVE_BYTES_MIN = 1 << 20,    /* only to open a database, with some margin */
	RESERVE_OPEN_BYTES = 512 << 10, /* with less, nothing is opened: this writes about 100 KiB */
	RESERVE_START_BYTES = 64 << 10, /* for the small files that the rest of a start writes */
};

/* Whether this process can write so many more bytes to the directory's disk, without the reserve. */
bool reserve_finds_room(const char *directory, uint64_t bytes);
/* Deletes the reserve if there is little space. Call it before a write that must not run out of space. */
void reserve_give(const char *directory);
/* Is there enough space to open a database? The directory must exist. ERR_NO_SPACE: logged with the remedy. */
enum err reserve_check(const char *directory);
/* Creates the reserve again, as large as the space allows, and leaves `left_bytes`. Call it now and then, and after
 * such a write. */
void reserve_take(const char *directory, uint64_t left_bytes);
