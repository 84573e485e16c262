/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/audit/logfile.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/file.h"
#include "base/lineage.h"
#include "base/memory.h"
#include "base/path.h"
#include "mountd/audit/line.h"

enum { LOGFILE_PIECE_BYTES = 64 << 10, LOGFILE_MODE = 0600 };

/* Where the line begins that has the byte before `end`: after the newline before it. */
static enum err logfile_line_begin(int fd, off_t end, off_t *ret_begin)
{
	AUTO_FREE char *piece = memory_new(LOGFILE_PIECE_BYTES);
	while (end > 0) {
		off_t begin = end > LOGFILE_PIECE_BYTES ? end - LOGFILE_PIECE_BYTES : 0;
		ssize_t size = pread(fd, piece, (size_t)(end - begin), begin);
		if (size != end - begin)
			return size < 0 ? err_from_errno(errno) : ERR_IO;
		const char *newline = memrchr(piece, '\n', (size_t)size);
		if (newline != NULL) {
			*ret_begin = begin + (newline - piece) + 1;
			return ERR_OK;
		}
		end = begin;
	}
	*ret_begin = 0;
	return ERR_OK;
}

static enum err logfile_mark_at(int fd, off_t at, struct line_mark *ret_mark)
{
	char beginning[LINE_MARK_BYTES];
	ssize_t size = pread(fd, beginning, sizeof beginning, at);
	if (size < 0)
		return err_from_errno(errno);
	*ret_mark = line_mark(bytes_of(beginning, (size_t)size));
	return ERR_OK;
}

/* *ret_end: the size of the whole lines. *ret_mark: of the last one; revision 0: there is none, or it is of
 * something else. */
static enum err logfile_look(int fd, off_t *ret_end, struct line_mark *ret_mark)
{
	struct stat status;
	off_t last = 0;
	if (fstat(fd, &status) != 0)
		return err_from_errno(errno);
	if (!S_ISREG(status.st_mode))
		return ERR_INVALID;
	enum err err = logfile_line_begin(fd, status.st_size, ret_end);
	if (err == ERR_OK && *ret_end > 0)
		err = logfile_line_begin(fd, *ret_end - 1, &last);
	return err == ERR_OK ? logfile_mark_at(fd, last, ret_mark) : err;
}

/* A file that was rotated, or 0. */
static int64_t logfile_rotated_revision(int folder, const char *name, uint64_t cluster)
{
	off_t end;
	struct line_mark mark = {0};
	int fd = openat(folder, name, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOFOLLOW);
	if (fd < 0)
		return 0;
	bool good = logfile_look(fd, &end, &mark) == ERR_OK && lineage_includes(cluster, mark.cluster);
	close(fd);
	return good ? mark.revision : 0;
}

static int64_t logfile_newest_rotated(const char *path, uint64_t cluster)
{
	const char *slash = strrchr(path, '/'), *name = slash != NULL ? slash + 1 : path;
	AUTO_FREE char *parent = slash != NULL ? memory_format("%.*s/", (int)(slash - path), path) : memory_format(".");
	size_t size = strlen(name);
	int64_t newest = 0;
	AUTO_DIRECTORY DIR *folder = opendir(parent);
	for (const char *other; (other = directory_next(folder)) != NULL;) {
		if (strncmp(other, name, size) != 0 || other[size] == '\0')
			continue;
		int64_t revision = logfile_rotated_revision(dirfd(folder), other, cluster);
		newest = revision > newest ? revision : newest;
	}
	return newest;
}

/* A file that is something else must not be changed. */
static enum err logfile_mend(int fd, off_t end, int64_t revision)
{
	struct stat status;
	if (fstat(fd, &status) != 0)
		return err_from_errno(errno);
	if (status.st_size != 0 && revision == 0)
		return ERR_INVALID;
	if ((status.st_mode & 07777) != LOGFILE_MODE && fchmod(fd, LOGFILE_MODE) != 0)
		return err_from_errno(errno);
	return status.st_size == end || ftruncate(fd, end) == 0 ? ERR_OK : err_from_errno(errno);
}

enum err logfile_open(const char *path, uint64_t cluster, int *ret_fd, int64_t *ret_revision)
{
	off_t end;
	struct line_mark mark = {0};
	int fd = path_open(AT_FDCWD, path, O_RDWR | O_APPEND | O_CREAT | O_NONBLOCK | O_NOCTTY, LOGFILE_MODE);
	if (fd < 0)
		return err_from_errno(errno);
	enum err err = logfile_look(fd, &end, &mark);
	if (err == ERR_OK)
		err = logfile_mend(fd, end, mark.revision);
	if (err != ERR_OK) {
		close(fd);
		return err;
	}
	*ret_fd = fd;
	if (end == 0)
		*ret_revision = logfile_newest_rotated(path, cluster);
	else
		*ret_revision = lineage_includes(cluster, mark.cluster) ? mark.revision : 0;
	return ERR_OK;
}

enum err logfile_append(int fd, struct bytes lines)
{
	struct stat status;
	if (fstat(fd, &status) != 0)
		return err_from_errno(errno);
	enum err err = file_write_all(fd, lines);
	if (err != ERR_OK && ftruncate(fd, status.st_size) != 0)
		return ERR_IO; /* the next open removes the rest of a line */
	return err;
}
