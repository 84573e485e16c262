/* SPDX-License-Identifier: Apache-2.0 */
#include "client/local/mounts.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/memory.h"
#include "client/local/synced.h"

/* The kernel writes white space and backslashes as three octal digits. */
static const char *mounts_parse_path(const char *field, struct arena *arena)
{
	const char *end = strstr(field, "//deleted") ?: field + strlen(field);
	char *path = arena_zero(arena, strlen(field) + 1, 1);
	for (char *next = path; field < end; field++) {
		if (field[0] == '\\' && end - field > 3) {
			*next++ = (char)strtol((const char[]){field[1], field[2], field[3], '\0'}, NULL, 8);
			field += 3;
		} else {
			*next++ = *field;
		}
	}
	return strcmp(path, "/") != 0 ? path : "";
}

/* See proc_pid_mountinfo(5). */
static struct mount_entry mounts_parse(char *line, struct arena *arena)
{
	struct mount_entry entry = {.is_etcfs = strstr(line, " - fuse.etcfs ") != NULL};
	entry.id = strsep(&line, " ");
	entry.parent_id = strsep(&line, " ") ?: "";
	entry.device = strsep(&line, " ") ?: "";
	const char *root = strsep(&line, " ") ?: "";
	entry.root = mounts_parse_path(root, arena);
	entry.is_unlinked = strstr(root, "//deleted") != NULL;
	entry.point = mounts_parse_path(strsep(&line, " ") ?: "", arena);
	return entry;
}

struct mounts mounts_read(struct arena *arena)
{
	struct mounts mounts = {0};
	AUTO_FREE char *line = NULL;
	size_t capacity = 0;
	FILE *table = fopen("/proc/self/mountinfo", "re");
	if (table == NULL)
		return mounts;
	while (getline(&line, &capacity, table) > 0) {
		mounts.all = arena_more(arena, mounts.all, mounts.count, sizeof *mounts.all);
		mounts.all[mounts.count++] = mounts_parse(arena_format(arena, "%s", line), arena);
	}
	fclose(table);
	return mounts;
}

/* Returns NULL for the root, and in a chroot for all mounts whose parent is outside it. */
static const struct mount_entry *mounts_find_parent(const struct mounts *mounts, const struct mount_entry *entry)
{
	for (size_t at = 0; at < mounts->count; at++)
		if (&mounts->all[at] != entry && strcmp(mounts->all[at].id, entry->parent_id) == 0)
			return &mounts->all[at];
	return NULL;
}

/* Returns the first mount that a lookup of the path enters from `parent`. */
static const struct mount_entry *mounts_find_child(const struct mounts *mounts, const struct mount_entry *parent,
                                                   const char *path)
{
	const struct mount_entry *first = NULL;
	for (size_t at = 0; at < mounts->count; at++) {
		const struct mount_entry *entry = &mounts->all[at];
		if (synced_rest(entry->point, path) != NULL && mounts_find_parent(mounts, entry) == parent &&
		    (first == NULL || strlen(entry->point) <= strlen(first->point)))
			first = entry;
	}
	return first;
}

/* The table also lists hidden mounts, in no reliable order, so we descend through the tree as the kernel does. */
const struct mount_entry *mounts_find(const struct mounts *mounts, const char *path)
{
	const struct mount_entry *found = NULL;
	for (const struct mount_entry *child; (child = mounts_find_child(mounts, found, path)) != NULL;)
		found = child;
	return found;
}

bool mounts_are_related(const struct mounts *mounts, const struct mount_entry *entry, const struct mount_entry *other)
{
	AUTO_ARENA struct arena arena = {0};
	struct stat mounted, named;
	if (other == entry || strcmp(entry->device, other->device) != 0 || mounts_find(mounts, other->point) != other)
		return false;
	const char *name = other->is_unlinked ? mounts_translate(mounts, other->point, other, entry, &arena) : NULL;
	return name == NULL ||
	       (lstat(name, &named) == 0 && lstat(other->point, &mounted) == 0 && named.st_ino == mounted.st_ino);
}

const char *mounts_translate(const struct mounts *mounts, const char *path, const struct mount_entry *from,
                             const struct mount_entry *to, struct arena *arena)
{
	AUTO_ARENA struct arena scratch = {0};
	if (from == NULL || to == NULL || strcmp(from->device, to->device) != 0)
		return NULL;
	const char *rest =
	    synced_rest(to->root, arena_format(&scratch, "%s%s", from->root, path + strlen(from->point)));
	const char *translated = rest != NULL ? arena_format(arena, "%s%s", to->point, rest) : NULL;
	return translated != NULL && mounts_find(mounts, translated) == to ? translated : NULL;
}
