/* SPDX-License-Identifier: Apache-2.0 */
#include "base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/crc32c.h"
#include "base/directory.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/path.h"

enum {
	FILE_TREE_DEPTH_MAX = 1000, /* each directory takes a descriptor */
	FILE_READ_BYTES = 256 << 10,
	FILE_PROC_BYTES_MAX = 4096,
	FILE_FULL_SAY_S = 60,
};

void file_close_pointer(int *fd)
{
	int error = errno;
	if (*fd >= 0)
		close(*fd);
	errno = error;
}

/* Callers repeat a failed save, some of them several times a second. So a full disk is logged at once, and then once
 * a minute. */
static bool file_may_complain(int error)
{
	static atomic_uint_fast64_t said_ns;
	uint64_t now_ns = clock_steady_ns(), before_ns = atomic_load(&said_ns);
	if (error != ENOSPC && error != EDQUOT)
		return true;
	return (before_ns == 0 || now_ns - before_ns >= FILE_FULL_SAY_S * CLOCK_NS_PER_S) &&
	       atomic_compare_exchange_strong(&said_ns, &before_ns, now_ns);
}

static enum err file_failed(const char *what, const char *path)
{
	int error = errno;
	if (!file_may_complain(error))
		return err_from_errno(error);
	log_error("file_failed", "call=%s path=%s error=\"%s\"", what, path, strerror(error));
	return err_from_errno(error);
}

static enum err file_read_fd(int fd, const char *path, size_t size_max, struct arena *arena, struct bytes *ret_content)
{
	struct stat status;
	if (fstat(fd, &status) != 0)
		return file_failed("fstat", path);
	if (status.st_size < 0 || (size_t)status.st_size > size_max)
		return ERR_TOO_LARGE;
	size_t size = (size_t)status.st_size, done = 0;
	if (size == 0) /* files of /proc say so, and have content */
		size = size_max < FILE_PROC_BYTES_MAX ? size_max : FILE_PROC_BYTES_MAX;
	uint8_t *data = arena_take(arena, size + 1);
	while (done < size) {
		ssize_t got = pread(fd, data + done, size - done, (off_t)done);
		if (got < 0 && errno != EINTR)
			return file_failed("pread", path);
		if (got == 0)
			break; /* the file has become shorter since fstat() */
		done += got > 0 ? (size_t)got : 0;
	}
	*ret_content = bytes_of(data, done);
	return ERR_OK;
}

enum err file_read(const char *path, size_t size_max, struct arena *arena, struct bytes *ret_content)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return errno == ENOENT ? ERR_NOT_FOUND : file_failed("open", path);
	enum err err = file_read_fd(fd, path, size_max, arena, ret_content);
	close(fd);
	return err;
}

size_t file_peek(const char *path, char *data, size_t size)
{
	AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t got = fd >= 0 ? read(fd, data, size - 1) : 0;
	size = got > 0 ? (size_t)got : 0;
	data[size] = '\0';
	return size;
}

pid_t file_find_locker(const char *path)
{
	struct flock lock = {.l_type = F_RDLCK};
	AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || fcntl(fd, F_GETLK, &lock) != 0 || lock.l_type == F_UNLCK)
		return -1;
	return lock.l_pid > 0 ? lock.l_pid : 0;
}

static enum err file_checksum_fd(int fd, const char *path, uint64_t *ret_size, uint32_t *ret_checksum)
{
	AUTO_FREE uint8_t *data = memory_new_array(FILE_READ_BYTES, 1);
	uint64_t size = 0;
	uint32_t checksum = 0;
	for (;;) {
		ssize_t got = pread(fd, data, FILE_READ_BYTES, (off_t)size);
		if (got < 0 && errno == EINTR)
			continue;
		if (got < 0)
			return file_failed("pread", path);
		if (got == 0)
			break;
		checksum = crc32c(checksum, bytes_of(data, (size_t)got));
		size += (uint64_t)got;
	}
	*ret_size = size;
	*ret_checksum = checksum;
	return ERR_OK;
}

enum err file_checksum(const char *path, uint64_t *ret_size, uint32_t *ret_checksum)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return errno == ENOENT ? ERR_NOT_FOUND : file_failed("open", path);
	enum err err = file_checksum_fd(fd, path, ret_size, ret_checksum);
	close(fd);
	return err;
}

enum err file_read_some(int fd, uint8_t *data, size_t size, size_t *ret_size)
{
	size_t done = 0;
	for (ssize_t got = -1; done < size && got != 0;) {
		got = read(fd, data + done, size - done);
		if (got < 0 && errno != EINTR)
			return err_from_errno(errno);
		done += got > 0 ? (size_t)got : 0;
	}
	*ret_size = done;
	return ERR_OK;
}

enum err file_write_all(int fd, struct bytes content)
{
	size_t done = 0;
	while (done < content.size) {
		ssize_t written = write(fd, content.data + done, content.size - done);
		if (written < 0 && errno != EINTR)
			return err_from_errno(errno);
		done += written > 0 ? (size_t)written : 0;
	}
	return ERR_OK;
}

static enum err file_write_temporary(const char *path, struct bytes content, unsigned mode)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode);
	if (fd < 0)
		return file_failed("open", path);
	enum err err = file_write_all(fd, content);
	if (err != ERR_OK)
		err = file_failed("write", path);
	else if (fsync(fd) != 0)
		err = file_failed("fsync", path);
	close(fd);
	return err;
}

int file_create(const char *path, struct bytes content, unsigned mode)
{
	AUTO_PLACE struct path_place place;
	if (!path_find_name(AT_FDCWD, path, &place))
		return errno;
	unlinkat(place.directory, place.name, 0);
	int fd = path_place_open(&place, O_WRONLY | O_CREAT | O_EXCL, 0600);
	if (fd < 0)
		return errno;
	errno = 0;
	bool good = file_write_all(fd, content) == ERR_OK && fchmod(fd, mode) == 0 && fsync(fd) == 0;
	int error = good ? 0 : errno;
	close(fd);
	return error;
}

static char *file_parent(const char *path)
{
	const char *slash = strrchr(path, '/');
	if (slash == NULL)
		return memory_dup_string(".");
	return slash == path ? memory_dup_string("/") : memory_format("%.*s", (int)(slash - path), path);
}

enum err file_replace(const char *path, struct bytes content, unsigned mode)
{
	AUTO_FREE char *temporary = memory_format("%s.new", path);
	AUTO_FREE char *parent = file_parent(path);
	enum err err = file_write_temporary(temporary, content, mode);
	if (err != ERR_OK)
		return err;
	if (rename(temporary, path) != 0)
		return file_failed("rename", path);
	return file_sync_directory(parent);
}

enum err file_sync_directory(const char *path)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return file_failed("open", path);
	enum err err = fsync(fd) != 0 ? file_failed("fsync", path) : ERR_OK;
	close(fd);
	return err;
}

int file_sync_directory_if_possible(int directory, const char *path)
{
	int fd = openat(directory, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int error = fd < 0 || fsync(fd) != 0 ? errno : 0;
	if (fd >= 0)
		close(fd);
	return error == EINVAL || error == EOPNOTSUPP || error == ENOSYS || error == EACCES ? 0 : error;
}

enum err file_make_directory(const char *path, unsigned mode)
{
	struct stat status;
	if (mkdir(path, mode) == 0)
		return ERR_OK;
	if (errno == EEXIST && stat(path, &status) == 0 && S_ISDIR(status.st_mode))
		return ERR_OK;
	return file_failed("mkdir", path);
}

/* Another user may have one of the directories open, and replace a name in it by a link meanwhile. */
static bool file_remove_at(int above, const char *name, unsigned depth)
{
	if (unlinkat(above, name, 0) == 0 || errno == ENOENT)
		return true;
	if (errno != EISDIR)
		return false;
	errno = ENAMETOOLONG;
	int fd =
	    depth < FILE_TREE_DEPTH_MAX ? openat(above, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC) : -1;
	AUTO_DIRECTORY DIR *directory = fd >= 0 ? fdopendir(fd) : NULL;
	for (const char *child; (child = directory_next(directory)) != NULL;)
		if (!file_remove_at(fd, child, depth + 1))
			return false;
	return unlinkat(above, name, AT_REMOVEDIR) == 0;
}

enum err file_remove_tree(const char *path)
{
	struct stat status;
	if (lstat(path, &status) != 0)
		return errno == ENOENT ? ERR_OK : file_failed("lstat", path);
	return file_remove_at(AT_FDCWD, path, 0) ? ERR_OK : file_failed("remove", path);
}

uint64_t file_room(const char *directory)
{
	struct statvfs status;
	bool known = statvfs(directory, &status) == 0 && status.f_blocks != 0;
	if (!known)
		return UINT64_MAX;
	/* While a program writes to a full XFS, the count of free blocks can be negative for a moment. */
	return status.f_bavail <= status.f_blocks ? (uint64_t)status.f_bavail * status.f_frsize : 0;
}
