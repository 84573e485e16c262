/* SPDX-License-Identifier: Apache-2.0 */
/* Who may read a file or enter a directory, by its owner, group, mode and ACL. A synced file counts with the owner that
 * it has on the machines. The user and the group root are ignored. These functions do no I/O. */
#pragma once

#include "api/control/control.h"

struct permissions {
	uint32_t mode, uid, gid;
	Etcfs__Control__Xattr *const *xattrs;
	size_t xattr_count;
};
/* For an ApplyFile or a TreeEntry. */
#define PERMISSIONS_OF(file)                                                                                           \
	((struct permissions){(file)->mode, (file)->uid, (file)->gid, (file)->xattrs, (file)->n_xattrs})

/* Describes somebody whom `after` lets in and `before` does not, such as "all users". NULL if there is nobody. */
const char *readers_gained(const struct permissions *before, const struct permissions *after, struct arena *arena);
/* Whether a local id stands for an owner that was stored before a conversion, and so grants nothing (base/idmap.h). */
bool readers_is_locked_out(uint32_t id);
