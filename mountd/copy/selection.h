/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which keys of etcd's clients the copy has. A key of a few bytes takes a block and an inode in each tree, so
 * these keys and their directories get a fixed budget. Every name costs at least one block, so the budget limits the
 * inodes too. Files with attributes of their own are not counted, and are always copied.
 *
 * While all client keys fit, the selection only follows the changes. Once they do not, the store is scanned, and the
 * budget is shared: in each directory, every subdirectory gets an equal part, and so do the directory's own keys taken
 * together. What one of them does not need goes to the others. So a client that floods its prefix displaces only its
 * own keys. Among equals, the older ones win.
 */
#pragma once

#include "mountd/copy/keys.h"
#include "store/object/object.h"

enum {
	SELECTION_BLOCK_BYTES = 4096,
	SELECTION_BLOCKS_MAX = 4096, /* for each of the two trees */
	/* A scan leaves this much unused, so that the next changes need no further scan. */
	SELECTION_SPARE_BLOCKS = SELECTION_BLOCKS_MAX / 4,
	/* The smallest part. If hundreds of directories compete, it is better to copy the older ones completely. */
	SELECTION_PART_BLOCKS = 32,
};

struct selection {
	struct selected *all; /* Sorted by key. */
	size_t count;
	bool is_cut; /* Some client keys may be missing. */
};

struct selection_source {
	struct kv_view *view;
	struct bytes root;
	bool (*gives_up)(void *argument); /* Called during a scan. True ends it with ERR_STOPPED. */
	void *argument;
};

void selection_fini(struct selection *selection);
/* Selects anew from all keys. After an error, the selection is unchanged. */
enum err selection_scan(struct selection *selection, const struct selection_source *source);
/* Follows the changes of these keys. If that also affects other keys, they are added to the list, in the arena. */
enum err selection_follow(struct selection *selection, const struct selection_source *source, struct keys *changed,
                          struct arena *arena);

/* Whether the copy should have this object, if it is a file. A directory is also needed for what is in it. */
bool selection_has(const struct selection *selection, struct kv_view *view, const struct object *object);
/* Whether the directory leads to anything that the copy should have. Unless `keys` is NULL, only those are examined. */
bool selection_reaches(const struct selection *selection, struct kv_view *view, struct bytes directory,
                       const struct keys *keys);
