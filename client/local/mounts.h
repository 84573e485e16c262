/* SPDX-License-Identifier: Apache-2.0 */
/* Bind mounts give one file several paths, and these functions translate between them. Only mounts_are_related()
 * accesses a filesystem. Paths are absolute, without links or a trailing slash. */
#pragma once

#include "base/mount_table.h"

/* Whether `other` is another mount of the same filesystem that is not hidden, and whose root still exists. */
bool mounts_are_related(const struct mount_table *mounts, const struct mount_entry *entry,
                        const struct mount_entry *other);
/* Given a path in the mount `from`, returns the path of the same file in `to`, or NULL if `to` does not show it. */
const char *mounts_translate(const struct mount_table *mounts, const char *path, const struct mount_entry *from,
                             const struct mount_entry *to, struct arena *arena);
