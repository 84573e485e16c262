/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Removes from the database's files what the sweep has deleted. RocksDB only notes a deletion, and drops the row when
 * it happens to merge the two files, which in a small store may be never. After a leaked secret that is not enough.
 *
 *   IDLE --the state names a newer erasure--> WAITING --no view can read the deleted rows--> REWRITING
 *   REWRITING --each range was rewritten--> DELETING --the old files are gone--> IDLE
 *   DELETING --RocksDB still uses an old file--> WAITING
 *
 * Only the end is stored, so after a restart it begins again.
 *
 * Forgotten changes would keep their disk space in the same way, and slow down the readers of the log. So once they
 * amount to a part of all tables, the history's tables are rewritten too, in a single round.
 */
#pragma once

#include "store/mvcc/sweep.h"

enum erase_state { ERASE_IDLE, ERASE_WAITING, ERASE_REWRITING, ERASE_DELETING };

/* Begins as zeros. */
struct erase {
	enum erase_state state;
	struct database *database; /* a reference, unless IDLE */
	uint64_t index;            /* state.erase_index at the beginning */
	uint64_t sequence;         /* RocksDB's, after the last deletion */
	struct database_tables tables;
	size_t at; /* the table up to whose last key the next step rewrites */
	unsigned rounds;
	bool only_frees_space;
	uint64_t retry_ns;  /* after a failure */
	struct arena arena; /* has the tables */
};

/* One step, after sweep_step() was DONE with this view. Returns how long to rest before the next one; 0: nothing is
 * left to do. */
uint64_t erase_step(struct erase *erase, struct kv *kv, struct kv_view *view);
/* Back to IDLE. */
void erase_reset(struct erase *erase);
