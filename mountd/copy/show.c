/* SPDX-License-Identifier: Apache-2.0 */
/* Shows the copy at the mount point while no daemon serves it. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/mount_table.h"
#include "mountd/copy/copy.h"
#include "mountd/copy/target.h"

enum { SHOW_LAYERS_MAX = 16 /* copies over each other, if somebody has bound the mount to itself */ };

static enum err show_failed(const char *directory, const char *call, int error)
{
	const char *remedy = error == ENOENT  ? "run etcfsd until it logs the event 'copied'"
	                     : error == EPERM ? "run as root"
	                                      : "check that this process is allowed to mount filesystems";
	log_error("copy_not_shown", "directory=%s call=%s error=\"%s\" remedy=\"%s\"", directory, call, strerror(error),
	          remedy);
	return error == ENOENT ? ERR_NOT_FOUND : ERR_MOUNT;
}

bool copy_exists(const char *directory)
{
	return target_has_copy(directory);
}

bool copy_has(const char *directory, const char *name)
{
	struct stat status;
	AUTO_FREE char *path = memory_format("%s/" TARGET_FILES "/%s", directory, name);
	return lstat(path, &status) == 0;
}

/* The mount is read-only before it becomes visible. It is private, or else what is mounted on it would also appear in
 * the directory of the copy. */
enum err copy_open_tree(const char *directory, int *ret_tree)
{
	AUTO_FREE char *files = memory_format("%s/" TARGET_FILES, directory);
	struct mount_attr attr = {.attr_set = MOUNT_ATTR_RDONLY | MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV,
	                          .propagation = MS_PRIVATE};
	int tree = open_tree(AT_FDCWD, files, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_SYMLINK_NOFOLLOW);
	if (tree < 0)
		return show_failed(directory, "open_tree", errno);
	enum err err = copy_exists(directory) ? ERR_OK : show_failed(directory, "open", ENOENT);
	if (err == ERR_OK && mount_setattr(tree, "", AT_EMPTY_PATH, &attr, sizeof attr) != 0)
		err = show_failed(directory, "mount_setattr", errno);
	if (err == ERR_OK)
		*ret_tree = tree;
	else
		close(tree);
	return err;
}

static bool show_is(const char *directory, const char *tree, const struct stat *shown)
{
	struct stat status;
	AUTO_FREE char *path = memory_format("%s/%s", directory, tree);
	return lstat(path, &status) == 0 && status.st_dev == shown->st_dev && status.st_ino == shown->st_ino;
}

/* A copy that was removed while it was shown has no links, and nothing can be mounted on it. */
bool copy_is_shown(const char *directory, const char *mount_point)
{
	struct stat shown;
	AUTO_FREE char *real = realpath(mount_point, NULL);
	if (real != NULL && mount_shows_copy(real))
		return true;
	return directory != NULL && stat(mount_point, &shown) == 0 &&
	       (shown.st_nlink == 0 || show_is(directory, TARGET_FILES, &shown) ||
	        show_is(directory, TARGET_OTHER, &shown));
}

void copy_hide(const char *directory, const char *mount_point)
{
	for (int layer = 0; layer < SHOW_LAYERS_MAX && copy_is_shown(directory, mount_point); layer++)
		if (umount2(mount_point, MNT_DETACH | UMOUNT_NOFOLLOW) != 0) {
			log_error("copy_not_hidden",
			          "mount=%s error=\"%s\" remedy=\"unmount it manually with 'umount -l'\"", mount_point,
			          strerror(errno));
			return;
		}
}
