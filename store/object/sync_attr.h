/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The extended attributes that etcfs sync keeps on keys. They are trusted.*, so only root can set them.
 *
 * A synced key is stored as root:root with the mode of its file, and an attribute names the real owner and group. The
 * group permissions are meant for that group and not for group 0. So if they grant more than others have, the decoded
 * attributes show SYNC_ATTR_GID, a group without members. The stored group stays 0, which older releases require.
 */
#pragma once

#include "store/object/attr.h"

#define SYNC_ATTR_OWNER "trusted.etcfs.owner" /* "user:group" */
#define SYNC_ATTR_ROOT "root:root"
/* Before "user:group", it marks a template. Version 0.3 finds no such user, so it holds the file. */
#define SYNC_ATTR_TEMPLATE "etcfs-0.4-template:"
#define SYNC_ATTR_LITERAL "trusted.etcfs.literal"  /* the content has tags, but they are meant as text */
#define SYNC_ATTR_REMOVAL "trusted.etcfs.removed." /* the prefix of sync_attr_removal() */

enum { SYNC_ATTR_GID = 65535 /* rarely assigned, because it is -1 as a 16-bit id; see also base/idmap.c */ };

/* False: the key names no owner, or is not root's. */
bool sync_attr_find_owner(const struct attr *attr, struct bytes *ret_owner);

/* Convert attr.gid after decoding, and before encoding. */
uint32_t sync_attr_shown_gid(const struct attr *attr);
uint32_t sync_attr_stored_gid(const struct attr *attr);

/* The name of the attribute "CLUSTER:REVISION", which says that the files that the synced path had at that revision
 * were removed on purpose. It is on the path's directory, or on the one above if the path itself was removed. */
const char *sync_attr_removal(struct bytes path, struct arena *arena);
