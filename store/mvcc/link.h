/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Objects with several keys. Each key has the whole record, so a reader of one key needs nothing else. One more row for
 * each object lists its keys.
 *
 * Invariants:
 *  1. The records of an object are equal, except for key, create_revision and version. mod_revision differs if a key
 *     was added after the last put.
 *  2. A live record is linked if and only if the row of its id lists its key. A row without keys is deleted.
 *  3. If only one key is left, it stays linked until the next put: the row has the time when the others were removed.
 */
#pragma once

#include "store/mvcc/edit.h"

struct links {
	struct table_node node; /* the key is that of the row */
	struct kv_names names;
	size_t capacity; /* of the array, if the transaction may change it */
	bool touched;
	struct kv_names was;
};

/* The object gets the key, or loses it. */
void link_join(struct edit *edit, uint64_t id, struct bytes key);
void link_drop(struct edit *edit, uint64_t id, struct bytes key);
/* Does the object have other keys than this one? */
bool link_has_others(struct batch *batch, const struct kv_record *record);
/* The key of a linked record was put: puts the same at the object's other keys. ERR_LIMIT, ERR_TOO_LARGE. */
enum err link_spread(struct edit *edit, const struct slot *slot);
/* KV_LINK */
enum err link_execute(struct edit *edit, const struct kv_link *link);

/* The keys that the object has after the changes so far. */
const struct kv_names *link_names(struct batch *batch, uint64_t id);
/* A key that the object has after the transaction; empty: none. */
struct bytes link_elsewhere(struct batch *batch, uint64_t id);
void links_undo(struct edit *edit);
void links_settle(struct edit *edit);
