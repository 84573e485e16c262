/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/old_mount/mount_table.h"

#include <stdio.h>
#include <string.h>

#include "base/memory.h"

struct mount_table mount_table_read(const char *process, struct arena *arena)
{
	struct mount_table table = {0};
	FILE *file = fopen(arena_format(arena, "/proc/%s/mountinfo", process), "re");
	if (file == NULL)
		return table;
	AUTO_FREE char *line = NULL;
	size_t capacity = 0;
	while (arena_size_bytes(arena) < MOUNT_TABLE_BYTES_MAX && getline(&line, &capacity, file) >= 0) {
		struct mountpoint_line mount;
		if (!mountpoint_parse(arena_dup_string(arena, bytes_of_string(line)), &mount))
			continue;
		table.mounts = arena_more(arena, table.mounts, table.count, sizeof mount);
		table.mounts[table.count++] = mount;
	}
	fclose(file);
	return table;
}

const char *mount_path_within(const char *path, const char *directory)
{
	size_t size = strcmp(directory, "/") == 0 ? 0 : strlen(directory);
	return strncmp(path, directory, size) == 0 && (path[size] == '\0' || path[size] == '/') ? path + size : NULL;
}

const struct mountpoint_line *mount_table_find(const struct mount_table *table, int id)
{
	for (size_t at = 0; at < table->count; at++)
		if (table->mounts[at].id == id)
			return &table->mounts[at];
	return NULL;
}

/* The first child of `parent` that a lookup of the path comes to. Without a parent, any mount counts. */
static const struct mountpoint_line *mount_table_step(const struct mount_table *table,
                                                      const struct mountpoint_line *parent, const char *path)
{
	const struct mountpoint_line *first = NULL;
	for (size_t at = 0; at < table->count; at++) {
		const struct mountpoint_line *mount = &table->mounts[at];
		bool is_child = parent == NULL || (mount->parent == parent->id && mount != parent);
		if (is_child && mount_path_within(path, mount->mount_point) != NULL &&
		    (first == NULL || strlen(mount->mount_point) < strlen(first->mount_point)))
			first = mount;
	}
	return first;
}

const struct mountpoint_line *mount_table_resolve(const struct mount_table *table, const char *path)
{
	const struct mountpoint_line *mount = NULL;
	for (int depth = 0; depth < MOUNT_TABLE_DEPTH_MAX; depth++) {
		const struct mountpoint_line *next = mount_table_step(table, mount, path);
		if (next == NULL)
			return mount;
		mount = next;
	}
	return NULL;
}
