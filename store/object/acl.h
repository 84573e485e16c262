/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Access control lists, acl(5): the part that a filesystem has to do when the kernel evaluates them (fuse_common.h:
 * FUSE_CAP_POSIX_ACL). They are stored with the xattrs, in the format of setxattr(2) (linux/posix_acl_xattr.h).
 *
 * Invariants: in an access list, the entries of the owner, of the mask and of others are the bits of the mode. A list
 * with only the entries of a mode is not stored; the mode has them.
 */
#pragma once

#include "base/arena.h"
#include "base/bytes.h"
#include "base/caller.h"
#include "base/err.h"
#include "store/object/attr.h"

#define ACL_ACCESS "system.posix_acl_access"
#define ACL_DEFAULT "system.posix_acl_default"

/* The name of one of the two lists. */
bool acl_is_name(const char *name);

enum { ACL_ENTRIES_MAX = 4096 }; /* a new directory has two lists, and both must fit beside its other xattrs */

/* Would the kernel take this list? For those that do not come from it. */
bool acl_is_valid(struct bytes list);
/* Sets the access list, and the mode with it. An empty list removes it. Memory: the arena. ERR_INVALID,
 * ERR_TOO_LARGE, ERR_CORRUPT. */
enum err acl_set_access(struct attr *attr, struct bytes list, struct arena *arena);
/* The same for the default list, which new objects in a directory get. */
enum err acl_set_default(struct attr *attr, struct bytes list, struct arena *arena);
/* Adapts the access list after a change of the mode. */
void acl_follow_mode(struct attr *attr, struct arena *arena);
/* Gives a new object the default list of its directory. Without one, the umask applies. */
void acl_inherit(struct attr *attr, const struct attr *parent, uint32_t umask, struct arena *arena);

/* Whether neither the mode nor an entry of the access list keeps any user from reading. */
bool acl_lets_all_read(const struct attr *attr);
/* The access check of acl(5), without root's privileges. `want`: bits of rwx. */
bool acl_permits(const struct attr *attr, unsigned want, const struct caller *caller);
