/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/old_mount/scan.h"

#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/cgroup.h"
#include "base/crc32c.h"
#include "base/directory.h"
#include "base/file.h"
#include "base/map.h"
#include "base/mount_table.h"
#include "base/quantity.h"

enum { SCAN_NAME_BYTES = 64 };

struct suspect {
	struct suspect *next;
	int mount_id;
	const char *path;
	bool is_copy, is_inherited;
};

/* What all processes with the same mount namespace and root directory see. */
struct view {
	const char *name;
	struct suspect *suspects;
};

struct scan {
	const struct scan_options *options;
	struct arena *arena;
	struct mount_table own;
	const struct mount_entry *host_roots[2]; /* Ours and init's, which differ if we run in a container. */
	dev_t copy_device;
	const char *copy_root; /* The copy's directory as a path within its filesystem, or NULL. */
	struct map views;      /* By the checksum of their name. */
	struct old_programs found;
};

/* ---- mounts ---- */

static void scan_locate_copy(struct scan *scan)
{
	const char *directory = scan->options->copy_directory;
	const struct mount_entry *disk = directory != NULL ? mount_table_resolve(&scan->own, directory) : NULL;
	if (disk == NULL)
		return;
	scan->copy_device = disk->device;
	scan->copy_root = arena_format(scan->arena, "%s%s", strcmp(disk->root, "/") == 0 ? "" : disk->root,
	                               mount_path_within(directory, disk->mount_point));
}

static bool scan_is_writable_copy(const struct scan *scan, const struct mount_entry *mount)
{
	if (scan->copy_root == NULL || mount->device != scan->copy_device || !mount->is_writable)
		return false;
	const char *rest = mount_path_within(mount->root, scan->copy_root);
	return rest != NULL &&
	       (mount_path_within(rest, "/files") != NULL || mount_path_within(rest, "/files.other") != NULL);
}

static bool scan_is_old(const struct scan *scan, const struct mount_entry *mount)
{
	return own_mounts_have(scan->options->dead, mount->device) || scan_is_writable_copy(scan, mount);
}

static bool mount_shows_same(const struct mount_entry *mount, const struct mount_entry *other)
{
	return other != NULL && mount->device == other->device && strcmp(mount->root, other->root) == 0;
}

static bool mount_has_child(const struct mount_table *table, const struct mount_entry *mount)
{
	for (size_t at = 0; at < table->count; at++)
		if (table->all[at].parent == mount->id)
			return true;
	return false;
}

/* True if the mount is below the host's root directory, in a place where the host has or had it. A sandbox that has
 * mounted something inside, as InaccessiblePaths= does, has not merely inherited it. */
static bool scan_is_inherited(const struct scan *scan, const struct mount_table *table, const struct mount_entry *mount)
{
	const struct mount_entry *above = mount;
	if (strcmp(mount->mount_point, scan->options->mount_point) == 0 && mount_has_child(table, mount))
		return false;
	for (int depth = 0; depth < MOUNT_TABLE_DEPTH_MAX; depth++) {
		above = mount_table_find(table, above->parent);
		if (above == NULL || scan_is_old(scan, above))
			return false;
		if (!mount_shows_same(above, scan->host_roots[0]) && !mount_shows_same(above, scan->host_roots[1]))
			continue;
		const char *path = mount_path_within(mount->mount_point, above->mount_point);
		return path != NULL && (strcmp(path, scan->options->mount_point) == 0 ||
		                        mount_shows_same(mount, mount_table_resolve(&scan->own, path)));
	}
	return false;
}

/* False: the process has gone. */
static bool scan_read_view(struct scan *scan, const char *process, struct view *view)
{
	AUTO_ARENA struct arena arena = {0};
	const struct mount_table table = mount_table_read(process, &arena);
	for (size_t at = 0, old = 0; at < table.count && old < SCAN_MOUNTS_MAX; at++) {
		const struct mount_entry *mount = &table.all[at];
		if (!scan_is_old(scan, mount))
			continue;
		old++;
		if (mount_table_resolve(&table, mount->mount_point) != mount)
			continue;
		struct suspect *suspect = arena_take(scan->arena, sizeof *suspect);
		*suspect = (struct suspect){
		    .next = view->suspects,
		    .mount_id = mount->id,
		    .path = arena_dup_string(scan->arena, bytes_of_string(mount->mount_point)),
		    .is_copy = scan_is_writable_copy(scan, mount),
		    .is_inherited =
		        mount_table_find(&scan->own, mount->id) != NULL || scan_is_inherited(scan, &table, mount),
		};
		view->suspects = suspect;
	}
	return table.count != 0;
}

/* ---- processes ---- */

/* Reading a link in /proc does not involve the filesystem that it points to. Returns "" after an error. */
static const char *process_link(const char *process, const char *name, struct arena *arena)
{
	char target[PATH_MAX];
	ssize_t size = readlink(arena_format(arena, "/proc/%s/%s", process, name), target, sizeof target);
	return arena_dup_string(arena, bytes_of(target, size > 0 ? (size_t)size : 0));
}

/* The links of a process that has called chroot(2) begin with its root directory, but its mount points do not. */
static bool process_link_is_within(const char *link, const char *root, const char *directory)
{
	const char *path = mount_path_within(link, root);
	return path != NULL && mount_path_within(path, directory) != NULL;
}

static bool process_uses(const char *process, const char *directory)
{
	AUTO_ARENA struct arena arena = {0};
	const char *root = process_link(process, "root", &arena);
	bool uses = process_link_is_within(process_link(process, "cwd", &arena), root, directory);
	AUTO_DIRECTORY DIR *descriptors = opendir(arena_format(&arena, "/proc/%s/fd", process));
	for (const char *name; !uses && (name = directory_next(descriptors)) != NULL;) {
		AUTO_ARENA struct arena scratch = {0};
		uses = process_link_is_within(process_link(process, arena_format(&scratch, "fd/%s", name), &scratch),
		                              root, directory);
	}
	return uses;
}

/* Returns NULL if the process has gone, or cannot be inspected. */
static const struct view *scan_find_view(struct scan *scan, const char *process)
{
	AUTO_ARENA struct arena arena = {0};
	const char *namespace = process_link(process, "ns/mnt", &arena);
	if (namespace[0] == '\0')
		return NULL;
	const char *name = arena_format(&arena, "%s%s", namespace, process_link(process, "root", &arena));
	uint64_t key = (uint64_t)crc32c(0, bytes_of_string(name)) + 1;
	struct view *view = map_find(&scan->views, key);
	if (view != NULL && strcmp(view->name, name) == 0)
		return view;
	view = arena_zero(scan->arena, 1, sizeof *view);
	view->name = arena_dup_string(scan->arena, bytes_of_string(name));
	if (!scan_read_view(scan, process, view))
		return NULL;
	map_set(&scan->views, key, view);
	return view;
}

static void scan_add_program(struct scan *scan, uint32_t pid, const struct suspect *suspect)
{
	AUTO_ARENA struct arena arena = {0};
	struct old_programs *found = &scan->found;
	char name[SCAN_NAME_BYTES] = "";
	const char *cgroup = cgroup_of_process(pid, &arena);
	for (size_t at = 0; at < found->count; at++)
		if (found->all[at].mount_id == suspect->mount_id && strcmp(found->all[at].cgroup, cgroup) == 0)
			return;
	if (found->count == SCAN_PROGRAMS_MAX ||
	    file_peek(arena_format(&arena, "/proc/%u/comm", pid), name, sizeof name) == 0)
		return;
	found->all = arena_more(scan->arena, found->all, found->count, sizeof *found->all);
	found->all[found->count++] = (struct old_program){
	    .pid = pid,
	    .mount_id = suspect->mount_id,
	    .name = arena_dup_string(scan->arena, bytes_of(name, strcspn(name, "\n"))),
	    .cgroup = arena_dup_string(scan->arena, bytes_of_string(cgroup)),
	    .path = suspect->path,
	    .has_copy = suspect->is_copy,
	};
}

static void scan_process(struct scan *scan, const char *process)
{
	uint64_t pid;
	const struct view *view = quantity_count(process, &pid) == ERR_OK ? scan_find_view(scan, process) : NULL;
	if (view == NULL)
		return;
	for (const struct suspect *suspect = view->suspects; suspect != NULL; suspect = suspect->next) {
		if (!suspect->is_inherited || process_uses(process, suspect->path))
			scan_add_program(scan, (uint32_t)pid, suspect);
	}
}

/* No restart of a program repairs a dead bind mount of the host itself. */
static void scan_host(struct scan *scan)
{
	struct old_programs *found = &scan->found;
	const struct view *view = scan_find_view(scan, "self");
	for (const struct suspect *suspect = view != NULL ? view->suspects : NULL; suspect != NULL;
	     suspect = suspect->next) {
		if (suspect->is_copy)
			continue;
		found->all = arena_more(scan->arena, found->all, found->count, sizeof *found->all);
		found->all[found->count++] = (struct old_program){
		    .mount_id = suspect->mount_id, .name = "", .cgroup = "", .path = suspect->path};
	}
}

struct old_programs scan_find_programs(const struct scan_options *options, struct arena *arena)
{
	AUTO_ARENA struct arena tables = {0};
	struct scan scan = {.options = options, .arena = arena, .own = mount_table_read("self", &tables)};
	const struct mount_table init = mount_table_read("1", &tables);
	scan.host_roots[0] = mount_table_resolve(&scan.own, "/");
	scan.host_roots[1] = mount_table_resolve(&init, "/");
	scan_locate_copy(&scan);
	scan_host(&scan);
	AUTO_DIRECTORY DIR *processes = opendir("/proc");
	for (const char *name; !atomic_load(options->is_stopping) && (name = directory_next(processes)) != NULL;)
		scan_process(&scan, name);
	map_fini(&scan.views);
	return scan.found;
}
