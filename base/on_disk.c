/* SPDX-License-Identifier: Apache-2.0 */
#include "base/on_disk.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/mount_table.h"

/* True if the table of mounts cannot be read. */
static bool device_is_fuse(const struct statx *status)
{
	AUTO_ARENA struct arena arena = {0};
	const struct mount_table mounts = mount_table_read("self", &arena);
	for (size_t at = 0; at < mounts.count; at++)
		if (mounts.all[at].device == makedev(status->stx_dev_major, status->stx_dev_minor))
			return strncmp(mounts.all[at].type, "fuse", strlen("fuse")) == 0;
	return mounts.count == 0;
}

/* With these flags FUSE answers from its cache. Its devices have the major number 0. */
bool path_is_on_disk(const char *path)
{
	struct statx status;
	return statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW | AT_STATX_DONT_SYNC, STATX_TYPE, &status) == 0 &&
	       !S_ISLNK(status.stx_mode) && (status.stx_dev_major != 0 || !device_is_fuse(&status));
}
