/* SPDX-License-Identifier: Apache-2.0 */
#include "base/metadata.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/calendar.h"

const char *metadata_path(int directory, const char *name, struct arena *arena)
{
	return arena_format(arena, "/proc/self/fd/%d/%s", directory, name);
}

bool metadata_set_times(int directory, const char *name, int64_t accessed_ns, int64_t modified_ns)
{
	const struct timespec times[] = {calendar_timespec(accessed_ns), calendar_timespec(modified_ns)};
	return utimensat(directory, name, times, AT_SYMLINK_NOFOLLOW | (name[0] == '\0' ? AT_EMPTY_PATH : 0)) == 0;
}

/* fchmod(2) refuses a descriptor with O_PATH. */
static bool metadata_set_mode(int directory, const char *name, const char *path, mode_t mode, int flags)
{
	if (name[0] != '\0')
		return fchmodat(directory, name, mode, flags) == 0;
	return fchmod(directory, mode) == 0 || (errno == EBADF && chmod(path, mode) == 0);
}

bool metadata_set(int directory, const char *name, const struct metadata *metadata, metadata_goes_on *goes_on,
                  void *argument)
{
	AUTO_ARENA struct arena arena = {0};
	bool is_open = name[0] == '\0'; /* then its path is a link in /proc, which has to be followed */
	const char *path =
	    is_open ? arena_format(&arena, "/proc/self/fd/%d", directory) : metadata_path(directory, name, &arena);
	mode_t mode = metadata->mode & ALLPERMS;
	if (fchownat(directory, name, metadata->uid, metadata->gid, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH) != 0) {
		if (!goes_on(argument, (struct metadata_failure){.step = METADATA_OWNER}))
			return false;
		mode &= ~(mode_t)(S_ISUID | S_ISGID);
	}
	for (size_t at = 0; at < metadata->stale_count; at++)
		(is_open ? removexattr : lremovexattr)(path, metadata->stale[at]);
	for (size_t at = 0; at < metadata->xattr_count; at++) {
		const struct metadata_xattr *xattr = &metadata->xattrs[at];
		if ((is_open ? setxattr : lsetxattr)(path, xattr->name, xattr->value.data, xattr->value.size, 0) == 0)
			continue;
		if (!goes_on(argument, (struct metadata_failure){.step = METADATA_XATTR, .xattr = xattr->name}))
			return false;
		if (strcmp(xattr->name, METADATA_ACL_ACCESS) == 0)
			mode &= S_IRWXU;
	}
	if (!S_ISLNK(metadata->mode) && !metadata_set_mode(directory, name, path, mode, metadata->mode_flags) &&
	    !goes_on(argument, (struct metadata_failure){.step = METADATA_MODE, .mode = mode}))
		return false;
	return metadata_set_times(directory, name, metadata->accessed_ns, metadata->modified_ns) ||
	       goes_on(argument, (struct metadata_failure){.step = METADATA_TIMES});
}
