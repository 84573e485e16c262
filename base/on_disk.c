/* SPDX-License-Identifier: Apache-2.0 */
#include "base/on_disk.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/memory.h"

/* proc(5), mountinfo: the third field is the device, and the type follows a dash. True if that cannot be read. */
static bool device_is_fuse(const struct statx *status)
{
	char device[32];
	AUTO_FREE char *line = NULL;
	size_t room = 0;
	FILE *mounts = fopen("/proc/self/mountinfo", "re");
	bool is_fuse = mounts == NULL;
	snprintf(device, sizeof device, " %u:%u ", status->stx_dev_major, status->stx_dev_minor);
	while (!is_fuse && getline(&line, &room, mounts) > 0)
		is_fuse = strstr(line, device) != NULL && strstr(line, " - fuse") != NULL;
	if (mounts != NULL)
		fclose(mounts);
	return is_fuse;
}

/* With these flags FUSE answers from its cache. Its devices have the major number 0. */
bool path_is_on_disk(const char *path)
{
	struct statx status;
	return statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW | AT_STATX_DONT_SYNC, STATX_TYPE, &status) == 0 &&
	       !S_ISLNK(status.stx_mode) && (status.stx_dev_major != 0 || !device_is_fuse(&status));
}
