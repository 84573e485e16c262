/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sets the metadata of a local file: owner, extended attributes, mode and times, in this order. No call gives anybody
 * more permissions than the metadata does:
 *
 * 1. The mode comes after the owner, because a new owner takes away the set-ID bits.
 * 2. It comes after the access control list, because without the list, it could open the file to its group.
 * 3. A file that did not get its owner gets no set-ID bits.
 * 4. A file that did not get its access control list is only for its owner.
 */
#pragma once

#include <sys/types.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/err.h"

#define METADATA_ACL_ACCESS "system.posix_acl_access"
#define METADATA_ACL_DEFAULT "system.posix_acl_default"

struct metadata_xattr {
	const char *name;
	struct bytes value;
};

struct metadata {
	uid_t uid;
	gid_t gid;
	mode_t mode;    /* with the type: a symbolic link has no permissions */
	int mode_flags; /* for fchmodat(): AT_SYMLINK_NOFOLLOW if somebody could replace the file by a link */
	int64_t accessed_ns, modified_ns;
	const char **stale; /* extended attributes to remove first, if the file has them */
	size_t stale_count;
	struct metadata_xattr *xattrs;
	size_t xattr_count;
};

enum metadata_step { METADATA_OWNER, METADATA_XATTR, METADATA_MODE, METADATA_TIMES };

struct metadata_failure {
	enum metadata_step step;
	const char *xattr; /* for METADATA_XATTR: its name */
	mode_t mode;       /* for METADATA_MODE: the permissions after rules 3 and 4 */
};

/* Decides whether to go on after a failed call. The reason is in errno. */
typedef bool metadata_goes_on(void *argument, struct metadata_failure failure);

/* `name` is in the open directory, or "." for that itself. With "", `directory` is the file itself, which nobody can
 * exchange for another one. False: goes_on() has said no, and errno is as it left it. */
[[nodiscard]] bool metadata_set(int directory, const char *name, const struct metadata *metadata,
                                metadata_goes_on *goes_on, void *argument);
/* Only the last step. False: see errno. */
[[nodiscard]] bool metadata_set_times(int directory, const char *name, int64_t accessed_ns, int64_t modified_ns);
/* A path for lsetxattr() and its kin. They have no form for a name in an open directory before Linux 6.13. */
const char *metadata_path(int directory, const char *name, struct arena *arena);
