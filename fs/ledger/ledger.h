/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The ledger lists what the kernel holds through the FUSE connection, in shared memory that outlives a crash. The next
 * daemon continues the mount from it (fs/restart/recovery.h). Each table of the mount maintains its own records.
 *
 * Invariants:
 *  1. A record is written before the kernel is told, and removed after the kernel has let go.
 *  2. Replacing a record is atomic: after a crash at any instruction, the reader finds the old or the new version.
 *  3. The records of ledger_put_deferred() all take effect together, when the last open transaction ends.
 *
 * All functions are ON_ANY_THREAD, and do nothing if the ledger is NULL. There is one mutex inside, a leaf.
 */
#pragma once

#include <stdbool.h>

#include "base/err.h"
#include "base/proto.h"
#include "fs/ledger/ledger.pb-c.h"

/* The file begins like the state of a hand-over, so that every release can read the mount point from it. */
enum { LEDGER_PREAMBLE_BYTES = 16384 };

/* Refers to one record. The object that the record describes contains it, and starts with all zeros. */
struct ledger_entry {
	uint32_t offset;
};

/* A record of one kind, for example LEDGER_RECORD(INODE, .inode = &inode). */
#define LEDGER_RECORD(KIND, value)                                                                                     \
	(&(const Ledger__Record){.base = PROTO_BASE(ledger__record), .kind_case = LEDGER__RECORD__KIND_##KIND, value})

/* Returns NULL if there is no memory for it; logged. */
struct ledger *ledger_new(void);
void ledger_free(struct ledger *ledger);
/* Writes the preamble, and returns the file's descriptor, which is lent. */
int ledger_share(struct ledger *ledger, struct bytes preamble);
/* Ignores all later changes, so that the file keeps describing a paused mount while its tables are freed. */
void ledger_freeze(struct ledger *ledger);
/* Unless the file is frozen, makes it unreadable, because its records will not be kept up to date. */
void ledger_abandon(struct ledger *ledger);

/* Adds or replaces a record. If the file cannot grow, the ledger is abandoned; logged. */
void ledger_put(struct ledger *ledger, struct ledger_entry *entry, const Ledger__Record *record);
void ledger_put_deferred(struct ledger *ledger, struct ledger_entry *entry, const Ledger__Record *record);
void ledger_remove(struct ledger *ledger, struct ledger_entry *entry);
/* Transactions can overlap, and may end on another thread. */
void ledger_begin(struct ledger *ledger);
void ledger_end(struct ledger *ledger);

struct ledger_records {
	Ledger__Record **list; /* In the order in which they were first added. */
	size_t count;
};
/* Reads the part of a file that follows the preamble. The records are in the arena. ERR_CORRUPT. */
enum err ledger_read(struct bytes body, struct arena *arena, struct ledger_records *ret_records);
