/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/sync/disk.h"

#include <limits.h>
#include <string.h>
#include <sys/inotify.h>

#include "base/check.h"
#include "tests/sim/sync/world.h"

#define DISK_WRITEBACK_NS (30 * SECONDS)
#define DISK_EMPTY BYTES_LITERAL("")

/* ---- inotify ---- */

static void watcher_put(struct watcher *watcher, int descriptor, uint32_t mask, const char *name)
{
	struct inotify_event event = {.wd = descriptor, .mask = mask};
	event.len = name[0] != '\0' ? (uint32_t)(strlen(name) / sizeof event + 1) * (uint32_t)sizeof event : 0;
	if (watcher->size + 2 * sizeof event + event.len > sizeof watcher->queue)
		event = (struct inotify_event){.wd = -1, .mask = IN_Q_OVERFLOW};
	if (watcher->size + sizeof event > sizeof watcher->queue)
		return;
	char *end = mempcpy(watcher->queue + watcher->size, &event, sizeof event);
	memcpy(memset(end, 0, event.len), name, event.len != 0 ? strlen(name) + 1 : 0);
	watcher->size += sizeof event + event.len;
}

static void watcher_notify(struct watcher *watcher, const struct inode *directory, uint32_t mask, const char *name)
{
	const struct disk *disk = directory->volume->disk;
	for (size_t at = 0; at < watcher->count; at++) {
		if (watcher->inodes[at] != directory || (mask & (watcher->mask | IN_IGNORED | IN_UNMOUNT)) == 0)
			continue;
		if (disk->events == EVENTS_OVERFLOW && mask != IN_IGNORED)
			watcher_put(watcher, -1, IN_Q_OVERFLOW, "");
		else if (disk->events == EVENTS_ARRIVE || mask == IN_IGNORED)
			watcher_put(watcher, (int)at + 1, mask, name);
		if (mask == IN_IGNORED)
			watcher->inodes[at] = NULL;
	}
}

static void inode_notify(const struct inode *directory, uint32_t mask, const char *name)
{
	struct disk *disk = directory->volume->disk;
	disk->changes += !inode_is_state(directory);
	for (size_t at = 0; at < DISK_WATCHERS_MAX; at++)
		if (disk->watchers[at] != NULL)
			watcher_notify(disk->watchers[at], directory, mask, name);
}

static uint32_t inode_event(const struct inode *inode, uint32_t mask)
{
	return mask | (S_ISDIR(inode->now.mode) ? IN_ISDIR : 0);
}

static void inode_notify_parent(const struct inode *inode, uint32_t mask)
{
	const struct inode *parent = inode->now.parent;
	for (size_t at = 0; parent != NULL && at < parent->now.count; at++)
		if (parent->now.entries[at].inode == inode)
			inode_notify(parent, inode_event(inode, mask), parent->now.entries[at].name);
	if (S_ISDIR(inode->now.mode))
		inode_notify(inode, inode_event(inode, mask), "");
}

/* ---- durability ---- */

static void volume_commit(struct volume *volume)
{
	for (struct inode **link = &volume->dirty, *inode; (inode = *link) != NULL;) {
		mode_t mode = S_ISDIR(inode->durable.mode) ? inode->durable.mode : inode->now.mode;
		inode->durable = inode->now;
		inode->durable.content = inode->flushed;
		inode->durable.mode = mode;
		inode->is_dirty = inode->flushed.data != inode->now.content.data || mode != inode->now.mode;
		if (inode->is_dirty)
			link = &inode->next_dirty;
		else
			*link = inode->next_dirty;
	}
}

static void inode_flush(struct inode *inode)
{
	inode->flushed = inode->now.content;
	inode->durable.mode = inode->now.mode;
}

static void volume_flush(struct volume *volume)
{
	for (struct inode *inode = volume->dirty; inode != NULL; inode = inode->next_dirty)
		inode_flush(inode);
	volume_commit(volume);
}

static struct image *inode_dirty(struct inode *inode)
{
	struct volume *volume = inode->volume;
	if (world.now_ns > volume->dirty_ns + DISK_WRITEBACK_NS)
		volume_flush(volume);
	if (volume->dirty == NULL)
		volume->dirty_ns = world.now_ns;
	if (!inode->is_dirty) {
		inode->next_dirty = volume->dirty;
		volume->dirty = inode;
	}
	inode->is_dirty = true;
	inode->now.ctime_ns = world_wall_ns();
	return &inode->now;
}

void inode_sync(struct inode *inode)
{
	inode_flush(inode);
	volume_commit(inode->volume);
}

void inode_sync_volume(struct inode *inode)
{
	volume_flush(inode->volume);
}

void disk_write_back(struct disk *disk)
{
	for (size_t at = 0; at < VOLUMES; at++)
		volume_flush(&disk->volumes[at]);
}

/* Each volume loses all that was not synced, or only the contents, or nothing. */
void disk_cut_power(struct disk *disk)
{
	for (struct volume *volume = disk->volumes; volume < disk->volumes + VOLUMES; volume++) {
		unsigned luck = world_below(5);
		if (luck == 0 || world.now_ns > volume->dirty_ns + DISK_WRITEBACK_NS)
			volume_flush(volume);
		else if (luck <= 2)
			volume_commit(volume);
		for (struct inode *inode = volume->dirty; inode != NULL; inode = inode->next_dirty) {
			inode->now = inode->durable;
			inode->flushed = inode->now.content;
			inode->is_dirty = false;
		}
		volume->dirty = NULL;
	}
	disk->changes++;
}

/* ---- inodes ---- */

static struct inode *inode_new(struct volume *volume, mode_t mode)
{
	struct inode *inode = arena_zero(&world.arena, 1, sizeof *inode);
	inode->volume = volume;
	inode->number = ++volume->disk->inode_count;
	inode->now = (struct image){.mode = mode, .mtime_ns = world_wall_ns(), .content = DISK_EMPTY};
	inode->flushed = inode->now.content;
	inode_dirty(inode);
	return inode;
}

struct inode *inode_child(const struct inode *directory, const char *name)
{
	for (size_t at = 0; at < directory->now.count; at++) {
		const struct link *link = &directory->now.entries[at];
		if (link->name[0] == name[0] && strcmp(link->name, name) == 0)
			return link->inode->mounted != NULL ? link->inode->mounted : link->inode;
	}
	return NULL;
}

/* NULL removes the name. */
static void inode_set_entry(struct inode *directory, const char *name, struct inode *inode)
{
	struct image *image = inode_dirty(directory);
	struct link *entries = arena_take(&world.arena, (image->count + 1) * sizeof *entries);
	size_t count = 0, at = 0;
	while (at < image->count && strcmp(image->entries[at].name, name) < 0)
		entries[count++] = image->entries[at++];
	if (at < image->count && strcmp(image->entries[at].name, name) == 0)
		inode_dirty(image->entries[at++].inode)->links--;
	if (inode != NULL) {
		entries[count++] = (struct link){arena_dup_string(&world.arena, bytes_of_string(name)), inode};
		inode_dirty(inode)->links++;
	}
	while (at < image->count)
		entries[count++] = image->entries[at++];
	image->entries = entries;
	image->count = count;
	image->mtime_ns = world_wall_ns();
}

void inode_link(struct inode *directory, const char *name, struct inode *inode)
{
	inode_set_entry(directory, name, inode);
	inode_notify(directory, inode_event(inode, IN_CREATE), name);
}

struct inode *inode_create(struct inode *directory, const char *name, mode_t mode)
{
	struct inode *inode = inode_new(directory->volume, mode);
	inode->now.parent = directory;
	inode_link(directory, name, inode);
	return inode;
}

void inode_unlink(struct inode *directory, const char *name)
{
	const struct inode *inode = inode_child(directory, name);
	inode_set_entry(directory, name, NULL);
	if (S_ISDIR(inode->now.mode)) {
		inode_notify(inode, IN_DELETE_SELF, "");
		inode_notify(inode, IN_IGNORED, "");
	}
	inode_notify(directory, inode_event(inode, IN_DELETE), name);
}

static void inode_arrive(struct inode *inode, struct inode *from, const char *old, struct inode *to, const char *new)
{
	inode_set_entry(to, new, inode);
	inode->now.parent = to;
	inode_notify(from, inode_event(inode, IN_MOVED_FROM), old);
	inode_notify(to, inode_event(inode, IN_MOVED_TO), new);
}

void inode_rename(struct inode *from, const char *old, struct inode *to, const char *new)
{
	struct inode *inode = inode_child(from, old);
	inode_set_entry(from, old, NULL);
	inode_arrive(inode, from, old, to, new);
}

void inode_exchange(struct inode *from, const char *old, struct inode *to, const char *new)
{
	struct inode *first = inode_child(from, old), *second = inode_child(to, new);
	inode_arrive(first, from, old, to, new);
	inode_arrive(second, to, new, from, old);
}

void inode_truncate(struct inode *inode)
{
	inode_dirty(inode)->mtime_ns = world_wall_ns();
	inode->flushed = inode->now.content = DISK_EMPTY;
	inode_notify_parent(inode, IN_MODIFY);
}

void inode_append(struct inode *inode, struct bytes content)
{
	struct image *image = inode_dirty(inode);
	size_t size = image->content.size + content.size;
	uint8_t *data = arena_take(&world.arena, size + 1);
	*(char *)mempcpy(mempcpy(data, image->content.data, image->content.size), content.data, content.size) = '\0';
	image->content = bytes_of(data, size);
	image->mtime_ns = world_wall_ns();
	inode_notify_parent(inode, IN_MODIFY);
}

void inode_close_writer(struct inode *inode)
{
	inode->writers--;
	inode_notify_parent(inode, IN_CLOSE_WRITE);
}

struct image *inode_change(struct inode *inode)
{
	inode_notify_parent(inode, IN_ATTRIB);
	return inode_dirty(inode);
}

const char *inode_text(const struct inode *inode)
{
	return inode != NULL ? (const char *)inode->now.content.data : "";
}

/* disk_init() creates the state directory's parents first, so /var/lib has a known number. */
enum { DISK_VAR_LIB = VOLUMES + 2 };

bool inode_is_state(const struct inode *inode)
{
	while (inode->now.parent != NULL && inode->now.parent->number != DISK_VAR_LIB)
		inode = inode->now.parent;
	return inode->now.parent != NULL && inode == inode_child(inode->now.parent, "etcfs-sync");
}

/* ---- whole disks ---- */

void disk_init(struct disk *disk)
{
	*disk = (struct disk){.changes = disk->changes + 1};
	for (struct volume *volume = disk->volumes; volume < disk->volumes + VOLUMES; volume++) {
		volume->disk = disk;
		volume->root = inode_new(volume, S_IFDIR | 0755);
	}
	check(disk_make(disk, "/var/lib", S_IFDIR | 0755)->number == DISK_VAR_LIB);
}

static void inode_copy(struct inode *copy, const struct inode *source)
{
	for (size_t at = 0; at < source->now.count; at++) {
		const struct link *link = &source->now.entries[at];
		inode_copy(inode_child(copy, link->name) ?: inode_create(copy, link->name, link->inode->now.mode),
		           link->inode);
	}
	struct image *image = inode_dirty(copy), old = *image;
	*image = source->now;
	image->entries = old.entries;
	image->parent = old.parent;
	image->links = old.links;
}

void disk_copy(struct disk *disk, const struct disk *source)
{
	disk_init(disk);
	for (size_t at = 0; at < VOLUMES; at++)
		inode_copy(disk->volumes[at].root, source->volumes[at].root);
	disk_write_back(disk);
}

void disk_mount(struct disk *disk, const char *path)
{
	disk_make(disk, path, S_IFDIR | 0755)->mounted = disk->volumes[VOLUME_DATA].root;
	disk->changes++;
}

void disk_unmount(struct disk *disk, const char *path)
{
	const struct image *root = &disk->volumes[VOLUME_ROOT].root->now;
	for (size_t at = 0; at < root->count; at++)
		if (strcmp(root->entries[at].name, path + 1) == 0)
			root->entries[at].inode->mounted = NULL;
	for (size_t at = 0; at < (size_t)DISK_WATCHERS_MAX * WATCHER_INODES_MAX; at++) {
		const struct watcher *watcher = disk->watchers[at / WATCHER_INODES_MAX];
		const struct inode *inode = watcher != NULL ? watcher->inodes[at % WATCHER_INODES_MAX] : NULL;
		if (inode != NULL && inode->volume == &disk->volumes[VOLUME_DATA]) {
			inode_notify(inode, IN_UNMOUNT, "");
			inode_notify(inode, IN_IGNORED, "");
		}
	}
	disk->changes++;
}

/* ---- paths ---- */

struct inode *disk_find(const struct disk *disk, const char *path)
{
	char copy[PATH_MAX], *rest = memcpy(copy, path, strlen(path) + 1);
	struct inode *inode = disk->volumes[VOLUME_ROOT].root;
	for (const char *name; inode != NULL && (name = strsep(&rest, "/")) != NULL;)
		inode = name[0] != '\0' ? inode_child(inode, name) : inode;
	return inode;
}

const char *disk_text(const struct disk *disk, const char *path)
{
	return inode_text(disk_find(disk, path));
}

static const char *path_leaf(const char *path)
{
	return strrchr(path, '/') + 1;
}

static struct inode *disk_parent(struct disk *disk, const char *path)
{
	return disk_make(disk, arena_dup_string(&world.arena, bytes_of(path, (size_t)(path_leaf(path) - 1 - path))),
	                 S_IFDIR | 0755);
}

struct inode *disk_make(struct disk *disk, const char *path, mode_t mode)
{
	return disk_find(disk, path) ?: inode_create(disk_parent(disk, path), path_leaf(path), mode);
}

struct inode *disk_write(struct disk *disk, const char *path, const char *text, mode_t mode)
{
	struct inode *inode = disk_make(disk, path, S_IFREG | mode);
	world.now_ns += MS / 100;
	inode->writers++;
	inode_truncate(inode);
	inode_append(inode, bytes_of_string(text));
	inode_close_writer(inode);
	return inode;
}

struct inode *disk_replace(struct disk *disk, const char *path, const char *text)
{
	const struct image *old = &disk_find(disk, path)->now;
	const char *draft = FORMAT("%s.sedXy12", path);
	struct inode *inode = disk_write(disk, draft, text, old->mode);
	inode->now.uid = old->uid;
	inode->now.gid = old->gid;
	disk_move(disk, draft, path);
	return inode;
}

void disk_move(struct disk *disk, const char *from, const char *to)
{
	inode_rename(disk_parent(disk, from), path_leaf(from), disk_parent(disk, to), path_leaf(to));
}

void disk_remove(struct disk *disk, const char *path)
{
	const struct inode *inode = disk_find(disk, path);
	while (inode != NULL && inode->now.count != 0)
		disk_remove(disk, FORMAT("%s/%s", path, inode->now.entries[0].name));
	if (inode != NULL)
		inode_unlink(disk_parent(disk, path), path_leaf(path));
}
