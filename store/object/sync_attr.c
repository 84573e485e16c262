/* SPDX-License-Identifier: Apache-2.0 */
#include "store/object/sync_attr.h"

#include <inttypes.h>

#include "base/crc32c.h"
#include "store/object/xattr.h"

bool sync_attr_find_owner(const struct attr *attr, struct bytes *ret_owner)
{
	return attr->uid == 0 && xattr_find(attr->xattrs, BYTES_LITERAL(SYNC_ATTR_OWNER), ret_owner) == ERR_OK;
}

uint32_t sync_attr_shown_gid(const struct attr *attr)
{
	struct bytes owner, root = BYTES_LITERAL(":root");
	bool favours_group = ((attr->mode >> 3) & ~attr->mode & S_IRWXO) != 0;
	if (attr->gid != 0 || !favours_group || !sync_attr_find_owner(attr, &owner))
		return attr->gid;
	return owner.size >= root.size && bytes_equal(bytes_from(owner, owner.size - root.size), root) ? 0
	                                                                                               : SYNC_ATTR_GID;
}

uint32_t sync_attr_stored_gid(const struct attr *attr)
{
	struct bytes owner;
	return attr->gid == SYNC_ATTR_GID && sync_attr_find_owner(attr, &owner) ? 0 : attr->gid;
}

/* A path can be longer than the name of an attribute. */
const char *sync_attr_removal(struct bytes path, struct arena *arena)
{
	return arena_format(arena, SYNC_ATTR_REMOVAL "%08" PRIx32, crc32c(0, path));
}
