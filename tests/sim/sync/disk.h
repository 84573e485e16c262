/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The filesystems of one machine, in memory.
 *
 * Durability is that of a journaling filesystem: any fsync() commits all earlier changes of names and attributes on
 * its volume, but only the contents of its own file. As POSIX allows, a new mode of an existing directory also needs an
 * fsync() of its own. Everything is written back after half a minute.
 */
#pragma once

#include <sys/stat.h>

#include "base/bytes.h"

enum { DISK_WATCHERS_MAX = 8, WATCHER_INODES_MAX = 64, WATCHER_QUEUE_BYTES = 4096 };
enum { VOLUME_ROOT, VOLUME_DATA, VOLUMES };

/* What a power cut can take back. Contents and entries are never modified, so copies can share them. */
struct image {
	mode_t mode;
	uid_t uid;
	gid_t gid;
	unsigned links;
	int64_t mtime_ns, ctime_ns;
	struct bytes content; /* a zero byte follows it */
	const struct link {
		const char *name;
		struct inode *inode;
	} * entries; /* sorted */
	size_t count;
	struct inode *parent; /* the directory whose watchers get the file's events */
};

struct inode {
	struct image now, durable;
	struct bytes flushed; /* the content that a commit makes durable */
	uint64_t number;
	struct volume *volume;
	struct inode *mounted; /* the root of the volume that hides this directory */
	unsigned writers;
	const void *flock_holder, *record_holder;
	bool is_dirty;
	struct inode *next_dirty;
};

struct volume {
	struct disk *disk;
	struct inode *root, *dirty;
	int64_t dirty_ns;
	bool is_full, is_read_only;
};

/* An instance of inotify. A watch descriptor is 1 + an index of `inodes`. */
struct watcher {
	struct inode *inodes[WATCHER_INODES_MAX];
	size_t count, size;
	uint32_t mask;
	char queue[WATCHER_QUEUE_BYTES];
};

struct disk {
	struct volume volumes[VOLUMES];
	struct watcher *watchers[DISK_WATCHERS_MAX];
	uint64_t inode_count;
	uint64_t changes; /* grows with each change outside sync's state directory */
	enum { EVENTS_ARRIVE, EVENTS_OVERFLOW, EVENTS_VANISH } events;
};

/* NULL: there is none. It crosses mount points. */
struct inode *inode_child(const struct inode *directory, const char *name);
struct inode *inode_create(struct inode *directory, const char *name, mode_t mode);
void inode_link(struct inode *directory, const char *name, struct inode *inode);
void inode_unlink(struct inode *directory, const char *name);
void inode_rename(struct inode *from, const char *old, struct inode *to, const char *new);
void inode_exchange(struct inode *from, const char *old, struct inode *to, const char *new);
void inode_truncate(struct inode *inode);
void inode_append(struct inode *inode, struct bytes content);
void inode_close_writer(struct inode *inode);
/* Call this before changing the mode, the owner or the mtime in the returned image. */
struct image *inode_change(struct inode *inode);
void inode_sync(struct inode *inode);
void inode_sync_volume(struct inode *inode);
const char *inode_text(const struct inode *inode); /* "" for NULL */
bool inode_is_state(const struct inode *inode);    /* it is sync's state directory, or a file in it */

void disk_init(struct disk *disk);
/* Makes `disk` a copy of the source's current files. */
void disk_copy(struct disk *disk, const struct disk *source);
void disk_write_back(struct disk *disk);
void disk_cut_power(struct disk *disk);
void disk_mount(struct disk *disk, const char *path);
void disk_unmount(struct disk *disk, const char *path);

/* For people and their tools, by absolute paths. Missing parents are created. */
struct inode *disk_find(const struct disk *disk, const char *path);
const char *disk_text(const struct disk *disk, const char *path);
struct inode *disk_make(struct disk *disk, const char *path, mode_t mode); /* unless it exists */
/* In place. A new file gets the mode. */
struct inode *disk_write(struct disk *disk, const char *path, const char *text, mode_t mode);
/* By renaming a temporary file, which gets the mode and the owner of the old one. */
struct inode *disk_replace(struct disk *disk, const char *path, const char *text);
void disk_move(struct disk *disk, const char *from, const char *to);
void disk_remove(struct disk *disk, const char *path); /* with everything below it */
