/* SPDX-License-Identifier: Apache-2.0 */
/* The system calls on files, for the current process. No symbolic link is followed: in the model, they all dangle. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>

#include "base/calendar.h"
#include "base/check.h"
#include "base/memory.h"
#include "tests/sim/sync/process.h"

enum { CALLS_BLOCKS = 1 << 20, CALLS_BLOCK_BYTES = 4096 };

static int fail(int error)
{
	errno = error;
	return -1;
}

static struct open_file *file_at(int fd)
{
	bool is_file = fd >= FD_FIRST_FILE && fd < FD_FIRST_FILE + PROCESS_FILES_MAX;
	return is_file && current->files[fd - FD_FIRST_FILE].inode != NULL ? &current->files[fd - FD_FIRST_FILE] : NULL;
}

/* The last name of a path. */
struct spot {
	int error; /* of the way to it */
	struct inode *directory, *inode;
	char leaf[NAME_MAX + 1];
};

static void spot_find(int fd, const char *path, struct spot *spot)
{
	bool is_relative = path[0] != '/' && fd != AT_FDCWD;
	spot->error = is_relative && file_at(fd) == NULL ? EBADF : 0;
	spot->directory = spot->inode = spot->error != 0 ? NULL
	                                : is_relative    ? file_at(fd)->inode
	                                                 : current->machine->disk.volumes[VOLUME_ROOT].root;
	for (size_t size; spot->error == 0 && (size = strcspn(path += strspn(path, "/"), "/")) != 0; path += size) {
		spot->directory = spot->inode;
		*(char *)mempcpy(spot->leaf, path, MIN(size, NAME_MAX)) = '\0';
		spot->error = spot->inode == NULL ? ENOENT : !S_ISDIR(spot->inode->now.mode) ? ENOTDIR : 0;
		if (spot->error != 0)
			spot->inode = NULL;
		else if (strcmp(spot->leaf, ".") != 0)
			spot->inode = inode_child(spot->inode, spot->leaf);
	}
}

/* NULL: see errno. */
static struct inode *inode_at(int fd, const char *path)
{
	struct spot spot;
	spot_find(fd, path, &spot);
	if (spot.inode == NULL)
		errno = spot.error != 0 ? spot.error : ENOENT;
	return spot.inode;
}

/* A call that would fail anyway is no effect. Otherwise the path may lead elsewhere after an ambush. Returns 0 or an
 * errno. */
static int spot_prepare_new(int fd, const char *path, struct spot *spot)
{
	spot_find(fd, path, spot);
	if (spot->error == 0 && spot->inode == NULL) {
		process_effect();
		spot_find(fd, path, spot);
	}
	if (spot->error != 0 || spot->inode != NULL)
		return spot->error != 0 ? spot->error : EEXIST;
	if (spot->directory->now.links == 0 && spot->directory->now.parent != NULL)
		return ENOENT;
	return spot->directory->volume->is_read_only ? EROFS : 0;
}

static struct inode *inode_to_change(int fd, const char *path)
{
	if (inode_at(fd, path) != NULL)
		process_effect();
	struct inode *inode = inode_at(fd, path);
	if (inode == NULL || !inode->volume->is_read_only)
		return inode;
	errno = EROFS;
	return NULL;
}

/* Only visible changes take time, so a version of sync that saves its state more often keeps the same pace. */
static int spot_changed(const struct spot *spot)
{
	world.now_ns += inode_is_state(spot->directory) ? 0 : MS / 1000;
	return 0;
}

/* ---- descriptors ---- */

static int open_inode(struct inode *inode, int flags)
{
	bool writes = (flags & O_ACCMODE) != O_RDONLY;
	if ((flags & O_DIRECTORY) != 0 && !S_ISDIR(inode->now.mode))
		return fail(ENOTDIR);
	if (S_ISLNK(inode->now.mode) && (flags & O_PATH) == 0)
		return fail((flags & O_NOFOLLOW) != 0 ? ELOOP : ENOENT);
	if (writes && inode->volume->is_read_only)
		return fail(EROFS);
	if ((flags & O_TRUNC) != 0)
		inode_truncate(inode);
	int at = 0;
	while (current->files[at].inode != NULL)
		check(++at < PROCESS_FILES_MAX);
	writes &= S_ISREG(inode->now.mode); /* O_TMPFILE only probes the disk */
	current->files[at] = (struct open_file){.inode = inode, .writes = writes};
	inode->writers += writes;
	return FD_FIRST_FILE + at;
}

WRAP(int, openat64, int fd, const char *path, int flags, ...)
{
	struct spot spot;
	va_list arguments;
	if ((flags & O_CREAT) == 0) {
		struct inode *inode = inode_at(fd, path);
		return inode != NULL ? open_inode(inode, flags) : -1;
	}
	va_start(arguments, flags);
	mode_t mode = S_IFREG | (va_arg(arguments, mode_t) & ~current->umask);
	va_end(arguments);
	int error = spot_prepare_new(fd, path, &spot);
	if (error != 0 && (error != EEXIST || (flags & O_EXCL) != 0))
		return fail(error);
	return open_inode(spot.inode ?: inode_create(spot.directory, spot.leaf, mode), flags);
}

WRAP(int, open64, const char *path, int flags, ...)
{
	va_list arguments;
	va_start(arguments, flags);
	mode_t mode = (flags & O_CREAT) != 0 ? va_arg(arguments, mode_t) : 0;
	va_end(arguments);
	/* A single entry has nobody to take turns with. Further effects would change the seeds in bugs.sh. */
	if (!world.setup.has_entries && strcmp(path, INSTALLATIONS_FILE) == 0)
		return fail(ENOENT);
	return wrap_openat64(AT_FDCWD, path, flags, mode);
}

WRAP(long, syscall, long number, ...)
{
	va_list arguments;
	check(number == SYS_openat2);
	va_start(arguments, number);
	int fd = va_arg(arguments, int);
	const char *path = va_arg(arguments, const char *);
	const struct open_how *how = va_arg(arguments, const struct open_how *);
	va_end(arguments);
	return wrap_openat64(fd, path, (int)how->flags, (mode_t)how->mode);
}

WRAP(int, close, int fd)
{
	if (file_at(fd) == NULL)
		return fail(EBADF);
	process_close(current, file_at(fd));
	return 0;
}

WRAP(ssize_t, pread64, int fd, void *data, size_t size, off_t offset)
{
	const struct image *image = &file_at(fd)->inode->now;
	struct bytes rest = bytes_from(image->content, MIN((size_t)offset, image->content.size));
	memcpy(data, rest.data, MIN(size, rest.size));
	return S_ISDIR(image->mode) ? fail(EISDIR) : (ssize_t)MIN(size, rest.size);
}

WRAP(ssize_t, read, int fd, void *data, size_t size)
{
	struct watcher *watcher = &current->watcher;
	if (fd != FD_INOTIFY) {
		ssize_t count = wrap_pread64(fd, data, size, (off_t)file_at(fd)->offset);
		file_at(fd)->offset += (size_t)MAX(count, 0);
		return count;
	}
	check(size >= watcher->size);
	size = watcher->size;
	watcher->size = 0;
	memcpy(data, watcher->queue, size);
	return size != 0 ? (ssize_t)size : fail(EAGAIN);
}

WRAP(ssize_t, write, int fd, const void *data, size_t size)
{
	check(file_at(fd) != NULL && file_at(fd)->writes);
	process_effect();
	struct inode *inode = file_at(fd)->inode;
	if (inode->volume->is_read_only || inode->volume->is_full)
		return fail(inode->volume->is_read_only ? EROFS : ENOSPC);
	inode_append(inode, bytes_of(data, size));
	return (ssize_t)size;
}

WRAP(int, fsync, int fd)
{
	process_effect();
	inode_sync(file_at(fd)->inode);
	return 0;
}

WRAP(int, syncfs, int fd)
{
	process_effect();
	inode_sync_volume(file_at(fd)->inode);
	return 0;
}

WRAP(int, flock, int fd, int operation)
{
	struct open_file *file = file_at(fd);
	while (operation != LOCK_UN && file->inode->flock_holder != NULL && file->inode->flock_holder != file) {
		if ((operation & LOCK_NB) != 0)
			return fail(EWOULDBLOCK);
		process_wait_for_lock(file->inode);
	}
	if (operation != LOCK_UN || file->inode->flock_holder == file)
		file->inode->flock_holder = operation != LOCK_UN ? file : NULL;
	return 0;
}

WRAP(int, fcntl64, int fd, int command, ...)
{
	struct inode *inode = file_at(fd)->inode;
	bool is_locked = inode->record_holder != NULL && inode->record_holder != current;
	va_list arguments;
	va_start(arguments, command);
	int lease = command == F_SETLEASE ? va_arg(arguments, int) : F_UNLCK;
	struct flock *lock = command == F_GETLK || command == F_SETLK ? va_arg(arguments, struct flock *) : NULL;
	va_end(arguments);
	if (command == F_SETLEASE)
		return lease == F_RDLCK && inode->writers != 0 ? fail(EAGAIN) : 0;
	check(lock != NULL);
	if (command == F_GETLK)
		*lock = (struct flock){.l_type = is_locked ? F_WRLCK : F_UNLCK, .l_pid = 1};
	else if (is_locked)
		return fail(EAGAIN);
	else
		inode->record_holder = current;
	return 0;
}

/* ---- attributes ---- */

WRAP(int, fstatat64, int fd, const char *path, struct stat *facts, int flags)
{
	const struct inode *inode = inode_at(fd, path);
	if (inode == NULL)
		return -1;
	if (S_ISLNK(inode->now.mode) && (flags & AT_SYMLINK_NOFOLLOW) == 0)
		return fail(ENOENT);
	*facts = (struct stat){.st_dev = (dev_t)(inode->volume - inode->volume->disk->volumes) + 1,
	                       .st_ino = inode->number,
	                       .st_mode = inode->now.mode,
	                       .st_nlink = inode->now.links,
	                       .st_uid = inode->now.uid,
	                       .st_gid = inode->now.gid,
	                       .st_size = (off_t)inode->now.content.size,
	                       .st_mtim = calendar_timespec(inode->now.mtime_ns),
	                       .st_ctim = calendar_timespec(inode->now.ctime_ns)};
	facts->st_atim = facts->st_mtim;
	return 0;
}

WRAP(int, statx, int fd, const char *path, int flags, unsigned mask, struct statx *ret_facts)
{
	struct stat facts;
	if (wrap_fstatat64(fd, path, &facts, flags) != 0)
		return -1;
	*ret_facts = (struct statx){.stx_mode = (uint16_t)facts.st_mode,
	                            .stx_uid = facts.st_uid,
	                            .stx_ino = facts.st_ino,
	                            .stx_mnt_id = facts.st_dev,
	                            .stx_dev_minor = (uint32_t)facts.st_dev,
	                            .stx_attributes = facts.st_ino <= VOLUMES ? STATX_ATTR_MOUNT_ROOT : 0};
	return 0;
}

WRAP(int, statvfs64, const char *path, struct statvfs *ret_facts)
{
	const struct inode *inode = inode_at(AT_FDCWD, path);
	if (inode == NULL)
		return -1;
	fsblkcnt_t unused = inode->volume->is_full ? 0 : CALLS_BLOCKS / 2;
	*ret_facts = (struct statvfs){
	    .f_frsize = CALLS_BLOCK_BYTES, .f_blocks = CALLS_BLOCKS, .f_bfree = unused, .f_bavail = unused};
	return 0;
}

WRAP(int, statfs64, const char *path, struct statfs *ret_facts)
{
	*ret_facts = (struct statfs){0};
	return inode_at(AT_FDCWD, path) != NULL ? 0 : -1;
}

WRAP(ssize_t, readlinkat, int fd, const char *path, char *target, size_t size)
{
	const struct inode *inode = inode_at(fd, path);
	if (inode == NULL || !S_ISLNK(inode->now.mode))
		return inode != NULL ? fail(EINVAL) : -1;
	memcpy(target, inode->now.content.data, MIN(size, inode->now.content.size));
	return (ssize_t)MIN(size, inode->now.content.size);
}

WRAP(int, fchmodat, int fd, const char *path, mode_t mode, int flags)
{
	struct inode *inode = inode_to_change(fd, path);
	if (inode != NULL)
		inode_change(inode)->mode = (inode->now.mode & S_IFMT) | (mode & ALLPERMS);
	return inode != NULL ? 0 : -1;
}

WRAP(int, fchownat, int fd, const char *path, uid_t uid, gid_t gid, int flags)
{
	struct inode *inode = inode_to_change(fd, path);
	if (inode == NULL)
		return -1;
	inode_change(inode)->uid = uid;
	inode->now.gid = gid;
	return 0;
}

WRAP(int, utimensat, int fd, const char *path, const struct timespec *times, int flags)
{
	struct inode *inode = inode_to_change(fd, path);
	if (inode != NULL)
		inode_change(inode)->mtime_ns =
		    times != NULL ? times[1].tv_sec * SECONDS + times[1].tv_nsec : world_wall_ns();
	return inode != NULL ? 0 : -1;
}

/* ---- names ---- */

WRAP(int, mknodat, int fd, const char *path, mode_t mode, dev_t device)
{
	struct spot spot;
	int error = spot_prepare_new(fd, path, &spot);
	if (error != 0 || (S_ISDIR(mode) && spot.directory->volume->is_full))
		return fail(error != 0 ? error : ENOSPC);
	inode_create(spot.directory, spot.leaf, S_ISLNK(mode) ? mode : mode & ~current->umask);
	return 0;
}

WRAP(int, symlinkat, const char *target, int fd, const char *path)
{
	if (wrap_mknodat(fd, path, S_IFLNK | ACCESSPERMS, 0) != 0)
		return -1;
	struct inode *inode = inode_at(fd, path);
	inode_append(inode, bytes_of_string(target));
	inode->flushed = inode->now.content;
	return 0;
}

WRAP(int, linkat, int from_fd, const char *from, int to_fd, const char *to, int flags)
{
	struct spot spot;
	int error = spot_prepare_new(to_fd, to, &spot);
	struct inode *inode = inode_at(from_fd, from);
	if (inode == NULL)
		return -1;
	if (error != 0 || inode->volume != spot.directory->volume || S_ISDIR(inode->now.mode))
		return fail(error != 0 ? error : S_ISDIR(inode->now.mode) ? EPERM : EXDEV);
	inode_link(spot.directory, spot.leaf, inode);
	return spot_changed(&spot);
}

WRAP(int, unlinkat, int fd, const char *path, int flags)
{
	struct spot spot;
	if (inode_to_change(fd, path) == NULL)
		return -1;
	spot_find(fd, path, &spot);
	check(spot.inode != NULL);
	if (S_ISDIR(spot.inode->now.mode) != (flags == AT_REMOVEDIR))
		return fail(flags == AT_REMOVEDIR ? ENOTDIR : EISDIR);
	if (spot.inode->now.count != 0)
		return fail(ENOTEMPTY);
	inode_unlink(spot.directory, spot.leaf);
	return 0;
}

WRAP(int, renameat2, int from_fd, const char *from, int to_fd, const char *to, unsigned flags)
{
	struct spot old, new;
	if (flags != 0)
		process_attract_ambush();
	if (inode_to_change(from_fd, from) == NULL)
		return -1;
	spot_find(from_fd, from, &old);
	spot_find(to_fd, to, &new);
	if (new.error != 0 || old.directory->volume != new.directory->volume)
		return fail(new.error != 0 ? new.error : EXDEV);
	if (new.inode == NULL &&
	    (flags == RENAME_EXCHANGE || (new.directory->now.links == 0 && new.directory->now.parent != NULL)))
		return fail(ENOENT);
	if (new.inode != NULL && flags != RENAME_EXCHANGE &&
	    (flags == RENAME_NOREPLACE || S_ISDIR(new.inode->now.mode)))
		return fail(flags == RENAME_NOREPLACE ? EEXIST : EISDIR);
	(flags == RENAME_EXCHANGE ? inode_exchange : inode_rename)(old.directory, old.leaf, new.directory, new.leaf);
	return spot_changed(&new);
}

/* ---- directories ---- */

struct directory_stream {
	int fd;
	struct image image;
	struct dirent entry;
};

WRAP(void *, fdopendir, int fd)
{
	struct directory_stream *stream = memory_new(sizeof *stream);
	stream->fd = fd;
	stream->image = file_at(fd)->inode->now;
	return stream;
}

WRAP(struct dirent *, readdir64, struct directory_stream *stream)
{
	if (stream->image.count == 0)
		return NULL;
	const char *name = stream->image.entries++->name;
	stream->image.count--;
	stream->entry.d_ino = 1;
	memcpy(stream->entry.d_name, name, strlen(name) + 1);
	return &stream->entry;
}

WRAP(int, closedir, struct directory_stream *stream)
{
	int fd = stream->fd;
	free(stream);
	return wrap_close(fd);
}

WRAP(int, inotify_init1, int flags)
{
	struct watcher **watchers = current->machine->disk.watchers;
	size_t at = 0;
	while (watchers[at] != NULL)
		check(++at < DISK_WATCHERS_MAX);
	watchers[at] = &current->watcher;
	return FD_INOTIFY;
}

WRAP(int, inotify_add_watch, int fd, const char *path, uint32_t mask)
{
	struct watcher *watcher = &current->watcher;
	struct inode *inode = inode_at(AT_FDCWD, path);
	size_t at = 0;
	if (inode == NULL || !S_ISDIR(inode->now.mode))
		return inode != NULL ? fail(ENOTDIR) : -1;
	while (at < watcher->count && watcher->inodes[at] != inode)
		check(++at < WATCHER_INODES_MAX);
	watcher->count = MAX(watcher->count, at + 1);
	watcher->inodes[at] = inode;
	watcher->mask = mask;
	return (int)at + 1;
}
