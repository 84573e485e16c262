/* SPDX-License-Identifier: Apache-2.0 */
/* The mounts that one process sees, from /proc/PID/mountinfo (proc(5)). Nothing here touches a mounted filesystem, so a
 * hung one cannot block it. All functions are ON_ANY_THREAD. */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "base/arena.h"

#define MOUNT_TYPE_ETCFS "fuse.etcfs"
#define MOUNT_COPY_NAME "copy" /* The local copy's directory in the data directory. */

/* Any user can create a namespace with a huge table. Mounts beyond these limits are not seen. */
enum { MOUNT_TABLE_BYTES_MAX = 8 << 20, MOUNT_TABLE_DEPTH_MAX = 32 };

struct mount_entry {
	int id, parent;
	dev_t device;
	const char *mount_point, *type, *source;
	const char *label; /* The value of the option context=, or NULL. */
	const char *root;  /* The mounted file or directory, as a path within its filesystem. */
	bool is_unlinked;  /* The root was deleted or replaced, or FUSE has merely dropped its name from the cache. */
	bool is_shared, is_writable;
};

struct mount_table {
	struct mount_entry *all;
	size_t count;
};

/* Parses one line in place, and borrows from it. Returns false if it is not a line of that file. */
bool mount_entry_parse(char *line, struct mount_entry *ret_entry);
/* `process` is a name in /proc, such as "self". The table is empty if the process has gone, or /proc is not mounted. */
struct mount_table mount_table_read(const char *process, struct arena *arena);
/* The same for this process, without the limit on the size. */
struct mount_table mount_table_own(struct arena *arena);
/* The mount in which a lookup of this absolute path would end, or NULL. */
const struct mount_entry *mount_table_resolve(const struct mount_table *table, const char *path);
const struct mount_entry *mount_table_find(const struct mount_table *table, int id);
/* Whether a local copy that was in its default place is mounted at this absolute path, which has no symbolic links.
 * A stopped daemon leaves it there, and it stays even if the data directory is then moved or deleted. */
bool mount_shows_copy(const char *path);
/* The rest of the path, which is empty or begins with a slash. NULL: it is neither the directory nor below it. */
const char *mount_path_within(const char *path, const char *directory);
