/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The tree at a revision: objects, names and listings, read from the records of that revision. Pure: independent of the
 * kernel.
 *
 * The store's index of directories has only the newest state. So here, a directory exists if a key is at or below it. A
 * listing finds each child by seeking behind the one before it. The seek passes all keys below that child, also those
 * that were added and deleted since. The number and the times of a directory without a marker are unknown: it shows the
 * time of the revision. A directory with a marker shows the times of the marker. But if it is still the same directory
 * today, and has not changed since, it shows its current times.
 */
#pragma once

#include "store/object/access.h"
#include "store/object/object.h"

struct past {
	struct kv_view *view;
	int64_t revision;
	int64_t time_ns;       /* of the commit of that revision */
	struct bytes root_key; /* of the mount's root; ends in '/' */
};

/* The inode number of an object. Another object of any revision has the same number only by chance. The objects have
 * no other number, and no st_nlink. */
uint64_t past_number(const struct past *past, struct bytes key);

/* Memory: the arena. The root of the mount always exists. The value of a file can be gone (kv_record.is_gone).
 * ERR_NOT_FOUND, ERR_COMPACTED, ERR_FUTURE, ERR_CORRUPT, ERR_IO. */
enum err past_read(const struct past *past, struct bytes key, struct arena *arena, struct object *ret_object);
/* ERR_CORRUPT, ERR_FORMAT_NEWER. */
enum err past_stat(const struct past *past, const struct object *object, struct stat *ret_stat);
/* Finds `name` in the directory. Returns the errors of past_read(), and ERR_TOO_LARGE if the name or the key is too
 * long. */
enum err past_find(const struct past *past, struct bytes directory, const char *name, struct arena *arena,
                   struct object *ret_object);

/* A child of a directory. Children are in the order of their keys. To find the next one, the segment and
 * is_directory are enough. */
struct past_child {
	struct bytes key, segment;
	bool is_directory;
	const char *name; /* includes its folders */
	uint32_t mode;
};
/* The first child after (segment, is_directory); ("", false): the first of all. ERR_NOT_FOUND: there are no more. */
enum err past_next(const struct past *past, struct bytes directory, struct bytes segment, bool is_directory,
                   struct arena *arena, struct past_child *ret_child);

/* Checks that the folder for segments with this beginning (base/filename.h) has an entry. ERR_NOT_FOUND: it has
 * none. Also returns the errors of past_read(). */
struct past_folder {
	struct bytes directory, beginning;
	struct bytes until; /* a key: entries after it do not count; empty: all count */
};
enum err past_enter(const struct past *past, const struct past_folder *in, struct arena *arena);

/* ---- permissions ---- */

/* The caller needs the permission both then and today: for the object itself, and to search each directory above it.
 * If the object no longer exists, or another object has its name, only root and the owner of that time have access.
 * ERR_PERMISSION, and the errors of past_read(). */
enum err past_permits(const struct past *past, struct bytes key, unsigned want, const struct caller *caller);
