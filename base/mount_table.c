/* SPDX-License-Identifier: Apache-2.0 */
#include "base/mount_table.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "base/memory.h"

enum { MOUNT_FIELDS_BEFORE_POINT = 4 /* id, parent, device, root */ };

/* proc(5): space, tab, newline and backslash are written as \ooo. */
static void mount_unescape(char *text)
{
	char *to = text;
	for (const char *from = text; *from != '\0'; to++) {
		unsigned code;
		if (*from == '\\' && sscanf(from + 1, "%3o", &code) == 1) {
			*to = (char)code;
			from += 4;
		} else {
			*to = *from++;
		}
	}
	*to = '\0';
}

/* The kernel quotes a context that contains commas. */
static const char *mount_take_label(char *options)
{
	char *label = strstr(options, ",context=");
	if (label == NULL)
		return NULL;
	label += strlen(",context=");
	bool is_quoted = label[0] == '"';
	label += is_quoted;
	label[strcspn(label, is_quoted ? "\"" : ",\n")] = '\0';
	return label;
}

bool mount_entry_parse(char *line, struct mount_entry *ret_entry)
{
	char *separator = strstr(line, " - ");
	unsigned major, minor;
	int id, parent;
	if (separator == NULL || sscanf(line, "%d %d %u:%u ", &id, &parent, &major, &minor) != 4)
		return false;
	char *type = separator + 3;
	const char *label = mount_take_label(type);
	*separator = '\0';
	char *source = type + strcspn(type, " \n");
	if (*source != '\0')
		*source++ = '\0';
	source[strcspn(source, " \n")] = '\0';
	mount_unescape(source);
	char *point = line, *root = line;
	for (int field = 0; field < MOUNT_FIELDS_BEFORE_POINT; field++) {
		root = point;
		point = strchr(point, ' ');
		if (point == NULL)
			return false;
		point++;
	}
	bool is_shared = strstr(point, " shared:") != NULL;
	bool is_writable = strstr(point, " rw") != NULL;
	root[strcspn(root, " ")] = '\0';
	char *deleted = strstr(root, "//deleted");
	if (deleted != NULL)
		*deleted = '\0';
	mount_unescape(root);
	point[strcspn(point, " ")] = '\0';
	mount_unescape(point);
	*ret_entry = (struct mount_entry){.id = id,
	                                  .parent = parent,
	                                  .device = makedev(major, minor),
	                                  .mount_point = point,
	                                  .type = type,
	                                  .source = source,
	                                  .label = label,
	                                  .root = root,
	                                  .is_unlinked = deleted != NULL,
	                                  .is_writable = is_writable,
	                                  .is_shared = is_shared};
	return true;
}

static struct mount_table mount_table_load(const char *process, size_t bytes_max, struct arena *arena)
{
	struct mount_table table = {0};
	FILE *file = fopen(arena_format(arena, "/proc/%s/mountinfo", process), "re");
	if (file == NULL)
		return table;
	AUTO_FREE char *line = NULL;
	size_t capacity = 0;
	while (arena_size_bytes(arena) < bytes_max && getline(&line, &capacity, file) >= 0) {
		struct mount_entry mount;
		if (!mount_entry_parse(arena_dup_string(arena, bytes_of_string(line)), &mount))
			continue;
		table.all = arena_more(arena, table.all, table.count, sizeof mount);
		table.all[table.count++] = mount;
	}
	fclose(file); /* NOLINT(clang-analyzer-unix.Malloc): the analyzer overlooks AUTO_FREE after getline() */
	return table;
}

struct mount_table mount_table_read(const char *process, struct arena *arena)
{
	return mount_table_load(process, MOUNT_TABLE_BYTES_MAX, arena);
}

struct mount_table mount_table_own(struct arena *arena)
{
	return mount_table_load("self", SIZE_MAX, arena);
}

const char *mount_path_within(const char *path, const char *directory)
{
	size_t size = strcmp(directory, "/") == 0 ? 0 : strlen(directory);
	return strncmp(path, directory, size) == 0 && (path[size] == '\0' || path[size] == '/') ? path + size : NULL;
}

const struct mount_entry *mount_table_find(const struct mount_table *table, int id)
{
	for (size_t at = 0; at < table->count; at++)
		if (table->all[at].id == id)
			return &table->all[at];
	return NULL;
}

/* The first child of `parent` that a lookup of the path comes to. Without a parent, any mount counts. */
static const struct mount_entry *mount_table_step(const struct mount_table *table, const struct mount_entry *parent,
                                                  const char *path)
{
	const struct mount_entry *first = NULL;
	for (size_t at = 0; at < table->count; at++) {
		const struct mount_entry *mount = &table->all[at];
		bool is_child = parent == NULL || (mount->parent == parent->id && mount != parent);
		if (is_child && mount_path_within(path, mount->mount_point) != NULL &&
		    (first == NULL || strlen(mount->mount_point) <= strlen(first->mount_point)))
			first = mount;
	}
	return first;
}

/* The table also lists hidden mounts, in no reliable order, so we descend through the tree as the kernel does. */
const struct mount_entry *mount_table_resolve(const struct mount_table *table, const char *path)
{
	const struct mount_entry *mount = NULL;
	for (int depth = 0; depth < MOUNT_TABLE_DEPTH_MAX; depth++) {
		const struct mount_entry *next = mount_table_step(table, mount, path);
		if (next == NULL)
			return mount;
		mount = next;
	}
	return NULL;
}

/* The pattern also matches /var/lib/etcfs-copy, which `etcfs setup` configured until 0.8.0. */
bool mount_shows_copy(const char *path)
{
	AUTO_ARENA struct arena arena = {0};
	const struct mount_table table = mount_table_own(&arena);
	const struct mount_entry *mount = mount_table_resolve(&table, path);
	return mount != NULL && strcmp(mount->mount_point, path) == 0 && !mount->is_writable &&
	       strcmp(mount->type, MOUNT_TYPE_ETCFS) != 0 &&
	       fnmatch("*@(/|/etcfs-)" MOUNT_COPY_NAME "/files?(.other)", mount->root, FNM_EXTMATCH) == 0;
}
