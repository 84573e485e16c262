/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/copy/trouble.h"

#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/path.h"

static const char *trouble_remedy(int error)
{
	switch (error) {
	case ENOSPC:
	case EDQUOT:
		return "free up space on that disk";
	case EROFS:
		return "remount its filesystem read-write";
	case ENOENT:
		return "create its parent directory, or mount its disk";
	case ENOTDIR:
		return "set --copy-to to a directory, not to a file or a symbolic link";
	case EPERM:
		return "if it is immutable, run 'chattr -i' on it";
	case EBUSY:
	case EXDEV:
		return "unmount the filesystem that is mounted inside the copy";
	default:
		return "check the directory and its disk";
	}
}

/* A name, a link's target, a size, an owner or a device number that this filesystem cannot store. */
static bool trouble_is_refusal(int error)
{
	return error == ENAMETOOLONG || error == EINVAL || error == EILSEQ || error == EMLINK || error == EFBIG ||
	       error == EOVERFLOW || error == EOPNOTSUPP;
}

enum err trouble_at(struct trouble *trouble, const char *call, int directory, const char *name)
{
	int error = errno;
	char link[32], folder[PATH_MAX];
	snprintf(link, sizeof link, "/proc/self/fd/%d", directory);
	ssize_t size = directory >= 0 ? readlink(link, folder, sizeof folder - 1) : 0;
	folder[size > 0 ? size : 0] = '\0';
	snprintf(trouble->text, sizeof trouble->text, "%s %.300s%s%.100s: %s", call, folder, size > 0 ? "/" : "", name,
	         path_strerror(error));
	snprintf(trouble->summary, sizeof trouble->summary, "%s", path_strerror(error));
	trouble->remedy = trouble_remedy(error);
	trouble->refusal = trouble_is_refusal(error) ? error : 0;
	return err_from_errno(error);
}

enum err trouble_set(struct trouble *trouble, enum err err, const char *text, const char *remedy)
{
	snprintf(trouble->text, sizeof trouble->text, "%s", text);
	snprintf(trouble->summary, sizeof trouble->summary, "%s", text);
	trouble->remedy = remedy;
	trouble->refusal = 0;
	return err;
}
