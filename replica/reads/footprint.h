/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which directories a command may change, decided before it is appended. It may name too many, but never too few.
 *
 * A command names its keys, except for the end of one of etcd's leases, whose keys are in the state. But a key changes
 * more than its own directory if it is the first or the last one there (store/mvcc/tree.h). So a directory further up
 * is safe only if its child on the way to the key has a witness: a key below the child that exists in the applied
 * state, and that no later entry may remove. For this, the entries that are not applied yet are remembered.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "store/kv.h"

enum {
	/* Remembered operations of entries that are not applied. Beyond that, they count as a change of all keys. */
	FOOTPRINT_NOTES_MAX = 16384,
	/* More keys of one lease count as ranges, one for each run of keys below a directory, and at most so many. */
	FOOTPRINT_LEASE_KEYS_MAX = 256,
	FOOTPRINT_WITNESSES_MAX = 32,
	FOOTPRINT_PAGE_KEYS = 32, /* the search for a witness reads so many keys at once, */
	FOOTPRINT_PAGES_MAX = 64, /* at most so many times */
};

/* The keys that one command may write or remove. */
struct footprint {
	struct kv_range *ranges;
	bool *is_put; /* for each range: it is the key of a put that keeps the id of an existing file */
	size_t count;
};

/* The known effects of the entries up to the end of the log. */
struct footprints;
struct footprints *footprints_new(void);
void footprints_free(struct footprints *footprints);
void footprints_clear(struct footprints *footprints);

/* The command will be appended at this index. Since footprints_clear(), each earlier command that the view does not
 * show must have been added. One that cannot be judged counts as a change of all keys. The result is in the arena,
 * and borrows from `command`. */
struct footprint footprints_add(struct footprints *footprints, struct kv_view *view, struct bytes command,
                                uint64_t index, struct arena *arena);
/* The command that was added last will not be appended after all. */
void footprints_take_back(struct footprints *footprints);
/* May this range of the command that was added last change the directory? */
bool footprints_reach(struct footprints *footprints, struct kv_view *view, struct kv_range range,
                      struct bytes directory);
/* True: the key exists in the view, and no command that was added may remove it. */
bool footprints_keep_key(const struct footprints *footprints, struct kv_view *view, struct bytes key);
