/* SPDX-License-Identifier: Apache-2.0 */
/* The mounts that one process sees. Nothing here touches a mounted filesystem, so a hung one cannot block it. */
#pragma once

#include "base/arena.h"
#include "fs/mount/mountpoint.h"

/* Any user can create a namespace with a huge table. Mounts beyond these limits are not seen. */
enum { MOUNT_TABLE_BYTES_MAX = 8 << 20, MOUNT_TABLE_DEPTH_MAX = 32 };

struct mount_table {
	struct mountpoint_line *mounts;
	size_t count;
};

/* `process` is a name in /proc. The table is empty if the process has gone. */
struct mount_table mount_table_read(const char *process, struct arena *arena);
/* The mount in which a lookup of this absolute path would end, or NULL. */
const struct mountpoint_line *mount_table_resolve(const struct mount_table *table, const char *path);
const struct mountpoint_line *mount_table_find(const struct mount_table *table, int id);
/* The rest of the path, which is empty or begins with a slash. NULL: it is neither the directory nor below it. */
const char *mount_path_within(const char *path, const char *directory);
