/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/copy/target.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/calendar.h"
#include "base/file.h"
#include "base/path.h"
#include "mountd/copy/inode.h"
#include "mountd/copy/update.h"

#define TARGET_MARK "revision"
#define TARGET_NEXT "revision.next"

#define TARGET_STOPPED "stopped"

enum {
	TARGET_MARK_BYTES = 1024,
	TARGET_MARK_NUMBERS = 7, /* without the boot, which may be unknown */
	TARGET_BOOT_BYTES = 48,
};

/* ---- the mark ---- */

static ino_t target_inode(const struct target *target, const char *name)
{
	struct stat status;
	return fstatat(target->directory, name, &status, AT_SYMLINK_NOFOLLOW) == 0 ? status.st_ino : 0;
}

static void boot_read(char *ret_boot, size_t size)
{
	int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
	ssize_t got = fd >= 0 ? read(fd, ret_boot, size - 1) : 0;
	if (fd >= 0)
		close(fd);
	ret_boot[got > 0 ? got : 0] = '\0';
	ret_boot[strcspn(ret_boot, "\n")] = '\0';
}

/* A crash may have left any kind of file under the temporary name, even another name of a file in a tree. */
static enum err mark_replace(const struct target *target, const char *name, struct bytes text, struct trouble *trouble)
{
	enum err err = inode_remove(&(struct spot){target->directory, UPDATE_TEMPORARY}, trouble);
	if (err != ERR_OK)
		return err;
	int fd = openat(target->directory, UPDATE_TEMPORARY, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
	if (fd < 0)
		return trouble_at(trouble, "open", target->directory, UPDATE_TEMPORARY);
	if (file_write_all(fd, text) != ERR_OK || fsync(fd) != 0 ||
	    renameat(target->directory, UPDATE_TEMPORARY, target->directory, name) != 0)
		err = trouble_at(trouble, "write", target->directory, name);
	close(fd);
	return err;
}

/* If the copy has filled the disk itself, only an update can free space, and it may have to begin with the mark. The
 * text is smaller than a sector, so a power cut does not tear it. */
static bool mark_overwrite(const struct target *target, const char *name, struct bytes text)
{
	int fd = openat(target->directory, name, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return false;
	bool done = file_write_all(fd, text) == ERR_OK && ftruncate(fd, (off_t)text.size) == 0 && fsync(fd) == 0;
	close(fd);
	return done;
}

/* The lines can be read by a shell. A person reads the time. */
static enum err mark_write(const struct target *target, const char *name, const struct target_mark *mark,
                           struct trouble *trouble)
{
	char text[TARGET_MARK_BYTES], boot[TARGET_BOOT_BYTES];
	boot_read(boot, sizeof boot);
	int size = snprintf(text, sizeof text,
	                    "revision=%" PRId64 "\ncopied=%s\ncluster=%" PRIx64 "\nroot=%" PRIx32
	                    "\ninode=%ju\nother_revision=%" PRId64 "\nother_inode=%ju\ntime_ns=%" PRId64 "\nboot=%s\n",
	                    mark->revision, calendar_rfc3339(mark->time_ns, 0).text, mark->cluster, mark->root,
	                    (uintmax_t)mark->inode, mark->other_revision, (uintmax_t)mark->other_inode, mark->time_ns,
	                    mark->is_stopped ? TARGET_STOPPED : boot);
	enum err err = mark_replace(target, name, bytes_of(text, (size_t)size), trouble);
	if (err == ERR_NO_SPACE && mark_overwrite(target, name, bytes_of(text, (size_t)size)))
		return ERR_OK;
	return err;
}

/* False: there is none, or somebody else has written it. */
static bool mark_read(const struct target *target, const char *name, struct target_mark *ret_mark)
{
	char text[TARGET_MARK_BYTES] = "", boot[TARGET_BOOT_BYTES], its_boot[TARGET_BOOT_BYTES] = "";
	struct target_mark mark = {0};
	uintmax_t inode = 0, other_inode = 0;
	int fd = openat(target->directory, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	ssize_t size = fd >= 0 ? read(fd, text, sizeof text - 1) : 0;
	if (fd >= 0)
		close(fd);
	if (size <= 0 ||
	    sscanf(text,
	           "revision=%" SCNd64 "\ncopied=%*s\ncluster=%" SCNx64 "\nroot=%" SCNx32
	           "\ninode=%ju\nother_revision=%" SCNd64 "\nother_inode=%ju\ntime_ns=%" SCNd64 "\nboot=%47s",
	           &mark.revision, &mark.cluster, &mark.root, &inode, &mark.other_revision, &other_inode, &mark.time_ns,
	           its_boot) < TARGET_MARK_NUMBERS)
		return false;
	boot_read(boot, sizeof boot);
	mark.inode = (ino_t)inode;
	mark.other_inode = (ino_t)other_inode;
	mark.is_stopped = strcmp(its_boot, TARGET_STOPPED) == 0;
	if (!mark.is_stopped && (boot[0] == '\0' || strcmp(its_boot, boot) != 0))
		mark.other_revision = TARGET_UNKNOWN;
	*ret_mark = mark;
	return true;
}

/* ---- opening ---- */

/* These may exist before the first mark: the directories that systemd creates for a bind mount in /etc/fstab, and the
 * remains of target_begin() after a crash or on a full disk. */
static bool entry_is_harmless(const struct target *target, const FTSENT *entry)
{
	struct target_mark mark;
	bool is_directory = entry->fts_info == FTS_D || entry->fts_info == FTS_DP;
	if (entry->fts_level != 1)
		return is_directory;
	if (strcmp(entry->fts_name, UPDATE_TEMPORARY) == 0)
		return is_directory || (entry->fts_info == FTS_F &&
		                        (entry->fts_statp->st_size == 0 || mark_read(target, UPDATE_TEMPORARY, &mark)));
	return is_directory &&
	       (strcmp(entry->fts_name, TARGET_FILES) == 0 || strcmp(entry->fts_name, TARGET_OTHER) == 0);
}

/* For a directory without a mark: would a copy destroy nothing of somebody else? With both trees, it is a copy whose
 * mark was lost. */
static bool target_is_free(const struct target *target)
{
	if (target_inode(target, TARGET_FILES) != 0 && target_inode(target, TARGET_OTHER) != 0)
		return true;
	FTS *walk = fts_open((char *const[]){(char *)target->path, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
	bool is_free = walk != NULL;
	for (FTSENT *entry; is_free && (entry = fts_read(walk)) != NULL;) {
		if (entry->fts_level == 1 && strcmp(entry->fts_name, "lost+found") == 0)
			fts_set(walk, entry, FTS_SKIP);
		else
			is_free = entry_is_harmless(target, entry);
	}
	if (walk != NULL)
		fts_close(walk);
	return is_free;
}

/* Exchanges two names to see whether the filesystem can do that. The next mark removes them. */
static enum err target_try_exchange(const struct target *target, struct trouble *trouble)
{
	const char *const left = UPDATE_TEMPORARY "/left", *const right = UPDATE_TEMPORARY "/right";
	int directory = target->directory;
	enum err err = inode_remove(&(struct spot){directory, UPDATE_TEMPORARY}, trouble);
	if (err != ERR_OK)
		return err;
	if (mkdirat(directory, UPDATE_TEMPORARY, 0) != 0 || mkdirat(directory, left, 0) != 0 ||
	    mkdirat(directory, right, 0) != 0)
		return trouble_at(trouble, "mkdir", directory, UPDATE_TEMPORARY);
	if (renameat2(directory, left, directory, right, RENAME_EXCHANGE) != 0)
		return trouble_set(trouble, ERR_UNSUPPORTED,
		                   "the directory's filesystem does not support atomic exchange (RENAME_EXCHANGE)",
		                   "set --copy-to to a directory on ext4, xfs, btrfs or tmpfs, or to an empty value");
	return ERR_OK;
}

/* The mark comes first, so that the next start recognises an unfinished copy. */
static enum err target_begin(struct target *target, struct trouble *trouble)
{
	if (!target_is_free(target))
		return trouble_set(trouble, ERR_EXISTS,
		                   "the directory is not empty, and does not contain an etcfs copy",
		                   "choose an empty directory with --copy-to");
	enum err err = target_try_exchange(target, trouble);
	if (err == ERR_OK)
		err = mark_write(target, TARGET_MARK, &target->mark, trouble);
	if (err == ERR_OK && fsync(target->directory) != 0)
		err = trouble_at(trouble, "fsync", target->directory, ".");
	return err;
}

/* Finishes an exchange that a crash has interrupted, or begins a copy. */
static enum err target_settle(struct target *target, struct trouble *trouble)
{
	struct target_mark next;
	ino_t files = target_inode(target, TARGET_FILES);
	bool has_next = mark_read(target, TARGET_NEXT, &next) && files != 0 && next.inode == files;
	if (has_next && renameat(target->directory, TARGET_NEXT, target->directory, TARGET_MARK) != 0)
		return trouble_at(trouble, "rename", target->directory, TARGET_NEXT);
	if (!mark_read(target, TARGET_MARK, &target->mark))
		return target_begin(target, trouble);
	unlinkat(target->directory, TARGET_NEXT, 0);
	if (target->mark.inode != files)
		target->mark = (struct target_mark){.other_revision = TARGET_UNKNOWN}; /* somebody has replaced it */
	if (target->mark.other_inode != target_inode(target, TARGET_OTHER))
		target->mark.other_revision = TARGET_UNKNOWN;
	return ERR_OK;
}

static enum err target_check(struct target *target, struct trouble *trouble)
{
	struct stat status;
	if (fstat(target->directory, &status) != 0)
		return trouble_at(trouble, "stat", target->directory, ".");
	if (status.st_uid != 0 || (status.st_mode & (S_IWGRP | S_IWOTH)) != 0)
		return trouble_set(
		    trouble, ERR_PERMISSION, "users other than root can write to the directory",
		    "run 'chown root' and 'chmod 700' on the directory, or choose another one with --copy-to");
	if (flock(target->directory, LOCK_EX | LOCK_NB) != 0)
		return trouble_set(trouble, ERR_LOCKED, "another etcfsd is using this directory for its local copy",
		                   "give each daemon its own --copy-to directory");
	enum err err = target_settle(target, trouble);
	if (err == ERR_OK && (status.st_mode & 07777) != S_IRWXU && fchmod(target->directory, S_IRWXU) != 0)
		err = trouble_at(trouble, "chmod", target->directory, ".");
	return err;
}

enum err target_open(struct target *target, const char *path, struct trouble *trouble)
{
	*target = (struct target){.path = path, .directory = -1, .mark.other_revision = TARGET_UNKNOWN};
	if (!path_make_directory(path, S_IRWXU) && errno != EEXIST)
		return trouble_at(trouble, "mkdir", -1, path);
	target->directory = path_open(AT_FDCWD, path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0);
	if (target->directory < 0)
		return trouble_at(trouble, "open", -1, path);
	enum err err = target_check(target, trouble);
	if (err != ERR_OK)
		target_close(target);
	return err;
}

void target_close(struct target *target)
{
	if (target->directory >= 0)
		close(target->directory);
	target->directory = -1;
}

bool target_is_there(const struct target *target)
{
	struct stat open, now;
	return target->directory >= 0 && fstat(target->directory, &open) == 0 && stat(target->path, &now) == 0 &&
	       open.st_dev == now.st_dev && open.st_ino == now.st_ino &&
	       target_inode(target, TARGET_FILES) == target->mark.inode &&
	       target_inode(target, TARGET_OTHER) == target->mark.other_inode && target_inode(target, TARGET_MARK) != 0;
}

bool target_has_copy(const char *path)
{
	struct target target = {.directory = path_open(AT_FDCWD, path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0)};
	ino_t files = target_inode(&target, TARGET_FILES);
	/* Not by inode: these change when a backup of the machine is restored. */
	bool has = files != 0 && mark_read(&target, TARGET_MARK, &target.mark) && target.mark.revision != 0;
	target_close(&target);
	return has;
}

/* ---- trees ---- */

enum err target_open_other(const struct target *target, int *ret_tree, struct trouble *trouble)
{
	struct stat status;
	if (fstatat(target->directory, TARGET_OTHER, &status, AT_SYMLINK_NOFOLLOW) == 0 && !S_ISDIR(status.st_mode))
		unlinkat(target->directory, TARGET_OTHER, 0);
	if (mkdirat(target->directory, TARGET_OTHER, 0) != 0 && errno != EEXIST)
		return trouble_at(trouble, "mkdir", target->directory, TARGET_OTHER);
	int tree = openat(target->directory, TARGET_OTHER, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (tree < 0)
		return trouble_at(trouble, "open", target->directory, TARGET_OTHER);
	*ret_tree = tree;
	return ERR_OK;
}

enum err target_exchange(struct target *target, const struct target_mark *mark, struct trouble *trouble)
{
	struct target_mark next = *mark;
	int directory = target->directory;
	next.inode = target_inode(target, TARGET_OTHER);
	next.other_inode = target_inode(target, TARGET_FILES);
	unsigned how = target_inode(target, TARGET_FILES) != 0 ? RENAME_EXCHANGE : RENAME_NOREPLACE;
	enum err err = mark_write(target, TARGET_NEXT, &next, trouble);
	if (err == ERR_OK && fsync(directory) != 0)
		err = trouble_at(trouble, "fsync", directory, ".");
	if (err == ERR_OK && renameat2(directory, TARGET_OTHER, directory, TARGET_FILES, how) != 0)
		err = trouble_at(trouble, "exchange", directory, TARGET_FILES);
	if (err != ERR_OK)
		return err;
	target->mark = next;
	if (renameat(directory, TARGET_NEXT, directory, TARGET_MARK) != 0)
		return trouble_at(trouble, "rename", directory, TARGET_NEXT);
	return fsync(directory) == 0 ? ERR_OK : trouble_at(trouble, "fsync", directory, ".");
}

enum err target_pass(struct target *target, const struct target_mark *mark, struct trouble *trouble)
{
	struct target_mark next = *mark;
	next.inode = target_inode(target, TARGET_FILES);
	next.other_inode = target_inode(target, TARGET_OTHER);
	enum err err = mark_write(target, TARGET_MARK, &next, trouble);
	if (err == ERR_OK && fsync(target->directory) != 0)
		err = trouble_at(trouble, "fsync", target->directory, ".");
	if (err == ERR_OK)
		target->mark = next;
	return err;
}
