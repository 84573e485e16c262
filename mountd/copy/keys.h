/* SPDX-License-Identifier: Apache-2.0 */
/* The keys that changed between two revisions, each once, in order. */
#pragma once

#include "base/arena.h"
#include "base/bytes.h"
#include "base/err.h"
#include "store/kv.h"

enum {
	/* Beyond either, it is as cheap to compare all files. */
	KEYS_COUNT_MAX = 100000,
	KEYS_BYTES_MAX = 16 << 20,
};

struct keys {
	const struct bytes *all;
	size_t count;
};

/* Reads the changes from a revision on up to that of the view, as far as they are below the root. ERR_COMPACTED,
 * ERR_LIMIT: compare all files instead. */
enum err keys_read(struct kv_view *view, struct bytes root, int64_t from, struct arena *arena, struct keys *ret_keys);

/* Like keys_read(), but returns only the keys that a file or directory was renamed to, provided that `was_copied`
 * accepts its former key. */
struct keys_renames {
	struct bytes root;
	int64_t from;
	bool (*was_copied)(void *argument, struct bytes key);
	void *argument;
};
enum err keys_read_renamed(struct kv_view *view, const struct keys_renames *renames, struct arena *arena,
                           struct keys *ret_keys);
/* Adds a copy of the key to a list in the arena. Call keys_sort() before using the list. */
void keys_add(struct keys *keys, struct bytes key, struct arena *arena);
void keys_sort(struct keys *keys);
bool keys_have(const struct keys *keys, struct bytes key);
/* Whether the list has this key or, for the key of a directory, any key below it. */
bool keys_reach(const struct keys *keys, struct bytes key);

/* Takes the keys from the beginning that have the same name in a directory, whose key has directory_size bytes. There
 * must be one. *ret_name is the name, and *ret_below are the keys below it. */
void keys_take_name(struct keys *keys, size_t directory_size, struct bytes *ret_name, struct keys *ret_below);
