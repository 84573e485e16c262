/* SPDX-License-Identifier: Apache-2.0 */
/* The spare files are named 0, 1, 2 and so on, and the spare directories d0, d1, d2 and so on. */
#include "sync/machine/spare.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/file.h"
#include "base/problem.h"

#define SPARE_DIRECTORY_MARK 'd'
#define SPARE_PADDING ".padding:"

/* The bytes that can be overwritten without a new block. A restore from a backup may have made the file sparse.
 * Returns -1 if the file is missing, or if a backup with hard links shares it. */
static off_t spare_capacity(int directory, const char *name)
{
	struct stat facts;
	bool is_usable =
	    fstatat(directory, name, &facts, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(facts.st_mode) && facts.st_nlink == 1;
	return is_usable ? MIN(facts.st_blocks * S_BLKSIZE, roundup(facts.st_size, facts.st_blksize)) : -1;
}

/* A command such as `etcfs sync` may still be reading a replaced file that has become a spare. fcntl(2): a write lease
 * is refused while the file is open elsewhere. */
static int spare_open_unused(int directory, const char *name, int flags)
{
	int fd = openat(directory, name, O_WRONLY | O_NOFOLLOW | O_CLOEXEC | flags, 0600);
	if (fd < 0)
		return -1;
	if (fcntl(fd, F_SETLEASE, F_WRLCK) != 0 && errno == EAGAIN) {
		close(fd);
		return -1;
	}
	fcntl(fd, F_SETLEASE, F_UNLCK);
	return fd;
}

/* ---- keeping ---- */

static void spare_keep_files(int directory, const struct spare_plan *plan, uint64_t room, struct arena *arena)
{
	off_t capacities[SPARE_FILES_MAX];
	uint64_t held = 0;
	for (size_t at = 0; at < plan->file_count; at++) {
		capacities[at] = spare_capacity(directory, arena_format(arena, "%zu", at));
		held += (uint64_t)MAX(capacities[at], 0);
	}
	for (size_t at = 0; at < plan->file_count; at++) {
		if (capacities[at] >= plan->sizes[at])
			continue;
		uint64_t missing = (uint64_t)(plan->sizes[at] - MAX(capacities[at], 0));
		if (held + 2 * missing > room)
			continue;
		const char *name = arena_format(arena, "%zu", at);
		if (capacities[at] < 0)
			unlinkat(directory, name, 0);
		AUTO_FD int fd = spare_open_unused(directory, name, O_CREAT);
		if (fd < 0 || fallocate(fd, 0, 0, plan->sizes[at]) != 0)
			return;
		held += missing;
		room -= missing;
	}
}

void spare_keep(const char *spares, const struct spare_plan *plan, uint64_t room)
{
	AUTO_ARENA struct arena arena = {0};
	AUTO_DIRECTORY DIR *directory = opendir(spares);
	if (directory == NULL)
		return;
	size_t directory_count = 0;
	for (const char *name; (name = directory_next(directory)) != NULL;) {
		if (name[0] == SPARE_DIRECTORY_MARK)
			directory_count++;
		else if (strtoul(name, NULL, 10) >= plan->file_count)
			unlinkat(dirfd(directory), name, 0);
	}
	for (size_t at = 0; at < plan->directory_count && directory_count < plan->directory_count; at++)
		directory_count +=
		    mkdirat(dirfd(directory), arena_format(&arena, "%c%zu", SPARE_DIRECTORY_MARK, at), 0700) == 0;
	spare_keep_files(dirfd(directory), plan, room, &arena);
}

/* XFS stores a small directory in its inode, and needs a new block when the names outgrow it. Two empty files with the
 * longest possible names make it allocate that block now, which leaves room for about a hundred more. */
void spare_keep_names(const char *directory)
{
	AUTO_ARENA struct arena arena = {0};
	for (int at = 0; at < 2; at++)
		mknod(arena_format(&arena, "%s/" SPARE_PADDING "%0*d", directory, NAME_MAX - (int)strlen(SPARE_PADDING),
		                   at),
		      S_IFREG | 0600, 0);
}

bool spare_is_used_up(const char *spares, size_t file_count)
{
	AUTO_DIRECTORY DIR *directory = opendir(spares);
	size_t files = 0, directories = 0;
	if (directory == NULL)
		return false;
	for (const char *name; (name = directory_next(directory)) != NULL;) {
		directories += name[0] == SPARE_DIRECTORY_MARK;
		files += spare_capacity(dirfd(directory), name) > 0;
	}
	return directories == 0 || files < file_count;
}

/* ---- using ---- */

/* It chooses the smallest spare that is large enough, because truncating it frees the remaining blocks. */
int spare_open(const char *spares, size_t size, struct arena *arena, const char **ret_path)
{
	AUTO_DIRECTORY DIR *directory = spares != NULL ? opendir(spares) : NULL;
	off_t best_capacity = 0;
	int best = -1;
	for (const char *name; directory != NULL && (name = directory_next(directory)) != NULL;) {
		off_t capacity = spare_capacity(dirfd(directory), name);
		bool is_better = capacity >= (off_t)size && (best < 0 || capacity < best_capacity);
		int fd = is_better ? spare_open_unused(dirfd(directory), name, 0) : -1;
		if (fd < 0)
			continue;
		file_close_pointer(&best);
		best = fd;
		best_capacity = capacity;
		*ret_path = arena_format(arena, "%s/%s", spares, name);
	}
	errno = ENOSPC;
	if (best < 0 || ftruncate(best, (off_t)size) == 0)
		return best;
	file_close_pointer(&best);
	return -1;
}

bool spare_write(const char *spares, const char *path, struct bytes content)
{
	AUTO_ARENA struct arena arena = {0};
	const char *spare = NULL;
	AUTO_FD int fd = spare_open(spares, content.size, &arena, &spare);
	return fd >= 0 && file_write_all(fd, content) == ERR_OK && rename(spare, path) == 0;
}

bool spare_make_directory(const char *spares, int directory, const char *name)
{
	if (mkdirat(directory, name, 0700) == 0)
		return true;
	if (errno != ENOSPC || spares == NULL)
		return false;
	AUTO_DIRECTORY DIR *all = opendir(spares);
	for (const char *spare; all != NULL && (spare = directory_next(all)) != NULL;)
		if (spare[0] == SPARE_DIRECTORY_MARK && renameat(dirfd(all), spare, directory, name) == 0)
			return true;
	errno = ENOSPC;
	return false;
}

/* Both directories are synced before the replaced file can be overwritten. Otherwise a power cut could bring it back
 * under its former name, with half of a later content. */
enum err spare_replace(const char *spares, const char *path, struct bytes content)
{
	AUTO_ARENA struct arena arena = {0};
	const char *spare = NULL;
	enum err err = file_replace(path, content, 0600);
	AUTO_FD int fd = err == ERR_NO_SPACE ? spare_open(spares, content.size, &arena, &spare) : -1;
	if (fd < 0 || file_write_all(fd, content) != ERR_OK || fsync(fd) != 0)
		return err;
	if (renameat2(AT_FDCWD, spare, AT_FDCWD, path, RENAME_EXCHANGE) != 0 && rename(spare, path) != 0)
		return err;
	TRY(file_sync_directory(dirname(arena_format(&arena, "%s", path))));
	return file_sync_directory(spares);
}
