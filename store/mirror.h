/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes the store of an observer (store_options.is_mirror). It takes changes that another store has applied, instead
 * of commands, so it needs none of the keys that those commands have read.
 *
 * It differs from a member's store:
 *  1. Records and changes keep their revisions, so the change log has gaps. The compacted revision has a change.
 *  2. The index counts its own writes. A change keeps the index that it has in the cluster's log.
 *  3. Directories have ids of this store, because the change log does not tell those of the cluster.
 *  4. Each file has a row of names, also if it is not linked. So a new name of an object finds the older one.
 *
 * ERR_PROTOCOL: the input cannot come from a store. Other errors are of the disk, and are logged. ON_APPLY_THREAD
 */
#pragma once

#include "store/store.h"

/* The part of a state that changes without a revision. None of these numbers goes back in a cluster. */
struct store_marks {
	int64_t compacted, compacted_time_ns;
	uint64_t erase_index;
	uint64_t users; /* twice their revision, and 1 more while they are enabled */
};
/* The marks for a mirror of this state. A mirror does not keep the history up to `expired` if this store has it only
 * for files. ON_ANY_THREAD */
enum err store_marks(struct kv_view *view, int64_t expired, struct store_marks *ret_marks);
/* The store_progress.label that was committed with the state in the view. ERR_NOT_FOUND. ON_ANY_THREAD */
enum err store_label(struct kv_view *view, struct arena *arena, struct bytes *ret_label);

/* A directory that a change renames. Both keys end in '/'. */
struct store_move {
	struct bytes from, to;
};

/* Adds a change of a later revision. Its events have only type and record, and each key has at most one. Readers see it
 * at the latest after store_mirror_commit(), which must follow also after an error. If much has been added, this
 * commits it, and can return the same errors. */
enum err store_mirror_change(struct store *store, const struct kv_change *change, const struct store_move *moves,
                             size_t move_count);

struct store_progress {
	int64_t revision; /* there are no more changes up to here; 0: unknown */
	struct store_marks marks;
	struct bytes label; /* for store_config(); empty: it stays */
};
/* Makes the changes durable and visible, and calls the observers. ERR_NO_SPACE: the changes are dropped, and can be
 * added again when the disk has store_mirror_needed_bytes() free. */
enum err store_mirror_commit(struct store *store, const struct store_progress *progress);
uint64_t store_mirror_needed_bytes(const struct store *store);
bool store_mirror_finds_room(const struct store *store, uint64_t bytes);

/* ---- a whole state, in a new database ---- */

struct store_refill;
/* For the state at a revision that is not below the store's. */
enum err store_refill_begin(struct store *store, int64_t revision, struct store_refill **ret_refill);
/* The record of a directory comes before those in it. */
enum err store_refill_record(struct store_refill *refill, const struct kv_record *record);
/* Sets times, author and is_open, after the last record in the directory. */
enum err store_refill_directory(struct store_refill *refill, struct bytes prefix, const struct kv_directory *directory);
/* The change of that revision itself, after all records: a watch may begin there. */
enum err store_refill_change(struct store_refill *refill, const struct kv_change *change);
/* Replaces the state as store_snapshot_install() does. Directories keep their ids by their names. marks.compacted is
 * the revision. Frees the refill. */
enum err store_refill_finish(struct store_refill *refill, const struct store_progress *progress);
void store_refill_abort(struct store_refill *refill); /* may be NULL */
