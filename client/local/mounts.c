/* SPDX-License-Identifier: Apache-2.0 */
#include "client/local/mounts.h"

#include <string.h>
#include <sys/stat.h>

bool mounts_are_related(const struct mount_table *mounts, const struct mount_entry *entry,
                        const struct mount_entry *other)
{
	AUTO_ARENA struct arena arena = {0};
	struct stat mounted, named;
	if (other == entry || entry->device != other->device ||
	    mount_table_resolve(mounts, other->mount_point) != other)
		return false;
	const char *name =
	    other->is_unlinked ? mounts_translate(mounts, other->mount_point, other, entry, &arena) : NULL;
	return name == NULL ||
	       (lstat(name, &named) == 0 && lstat(other->mount_point, &mounted) == 0 && named.st_ino == mounted.st_ino);
}

/* `rest` is a result of mount_path_within(), so it is "/" for the root directory itself, and can be NULL. */
static const char *mounts_join(const char *directory, const char *rest, struct arena *arena)
{
	if (rest == NULL || rest[0] == '\0' || strcmp(rest, "/") == 0)
		return rest != NULL ? directory : NULL;
	return arena_format(arena, "%s%s", strcmp(directory, "/") != 0 ? directory : "", rest);
}

const char *mounts_translate(const struct mount_table *mounts, const char *path, const struct mount_entry *from,
                             const struct mount_entry *to, struct arena *arena)
{
	AUTO_ARENA struct arena scratch = {0};
	if (from == NULL || to == NULL || from->device != to->device)
		return NULL;
	const char *inner = mounts_join(from->root, mount_path_within(path, from->mount_point), &scratch);
	const char *translated =
	    mounts_join(to->mount_point, inner != NULL ? mount_path_within(inner, to->root) : NULL, arena);
	return translated != NULL && mount_table_resolve(mounts, translated) == to ? translated : NULL;
}
