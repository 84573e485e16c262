/* SPDX-License-Identifier: Apache-2.0 */
/* The mounts that this process sees. Bind mounts give one file several paths, and this table translates between them.
 * Only mounts_are_related() accesses a filesystem. Paths are absolute, without links or a trailing slash. */
#pragma once

#include <stdbool.h>

#include "base/arena.h"

/* In both paths, the root directory is the empty string. */
struct mount_entry {
	const char *id, *parent_id, *device;
	const char *root; /* The mounted file or directory, as a path within its filesystem. */
	const char *point;
	bool is_etcfs;
	bool is_unlinked; /* The root was deleted or replaced, or FUSE has merely dropped its name from the cache. */
};

struct mounts {
	struct mount_entry *all;
	size_t count;
};

/* The table is empty if /proc is not mounted. */
struct mounts mounts_read(struct arena *arena);
/* Returns the mount in which a lookup of the path ends, or NULL. */
const struct mount_entry *mounts_find(const struct mounts *mounts, const char *path);
/* Whether `other` is another mount of the same filesystem that is not hidden, and whose root still exists. */
bool mounts_are_related(const struct mounts *mounts, const struct mount_entry *entry, const struct mount_entry *other);
/* Given a path in the mount `from`, returns the path of the same file in `to`, or NULL if `to` does not show it. */
const char *mounts_translate(const struct mounts *mounts, const char *path, const struct mount_entry *from,
                             const struct mount_entry *to, struct arena *arena);
