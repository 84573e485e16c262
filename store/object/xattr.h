/* SPDX-License-Identifier: Apache-2.0 */
/* Extended attributes in the format of attr.xattrs: sized name, sized value, in the order of names. */
#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/err.h"
#include "base/limits.h"

enum { XATTR_BYTES_MAX = LIMIT_ATTR_BYTES - 1024 }; /* leaves room for the other attributes */

#define XATTR_ETCFS "user.etcfs." /* read-only; their values come from the store */
bool xattr_is_etcfs(const char *name);
/* user.* and trusted.*, except user.etcfs.*. */
bool xattr_is_kept(const char *name);

/* xattr(7): only root sees and changes trusted.*. */
static inline bool xattr_is_trusted(struct bytes name)
{
	return bytes_have_prefix(name, BYTES_LITERAL("trusted."));
}

/* ERR_NOT_FOUND, ERR_CORRUPT. */
enum err xattr_find(struct bytes xattrs, struct bytes name, struct bytes *ret_value);

enum xattr_mode {
	XATTR_SET,
	XATTR_MAKE,
	XATTR_CHANGE,
	XATTR_TAKE
}; /* MAKE: the name must be new. CHANGE, TAKE: it must exist. */
/* Sets or removes the attribute with this name. ERR_EXISTS, ERR_NOT_FOUND, ERR_TOO_LARGE, ERR_CORRUPT. */
enum err xattr_edit(struct bytes xattrs, struct bytes name, struct bytes value, enum xattr_mode mode,
                    struct arena *arena, struct bytes *ret_xattrs);
enum xattr_reader { XATTR_ANYBODY, XATTR_ROOT }; /* xattr(7): only root sees trusted.* */
/* The format of listxattr(2): each name with its zero. ERR_CORRUPT. */
enum err xattr_names(struct bytes xattrs, enum xattr_reader reader, struct arena *arena, struct bytes *ret_names);
