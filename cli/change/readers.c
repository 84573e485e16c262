/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/change/readers.h"

#include <endian.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <string.h>
#include <sys/stat.h>

#include "base/idmap.h"
#include "cli/change/plan.h"
#include "store/object/sync_attr.h"

enum { READERS_GROUP_SHIFT = 3 };

/* Each is a description such as "the group 33", so two lists can be compared as text. */
struct readers {
	const char **all;
	size_t count;
	struct arena *arena;
};

bool readers_is_locked_out(uint32_t id)
{
	return idmap_of_cluster.is_on ? id > IDMAP_NUMBER_FIRST && id <= IDMAP_NUMBER_FIRST + IDMAP_ID_MAX
	                              : idmap_is_hash(id);
}

static void readers_add_name(struct readers *readers, const char *kind, const char *name)
{
	if (strcmp(name, "root") == 0)
		return;
	readers->all = arena_more(readers->arena, readers->all, readers->count, sizeof name);
	readers->all[readers->count++] = arena_format(readers->arena, "the %s %s", kind, name);
}

static void readers_add_id(struct readers *readers, const char *kind, uint32_t id)
{
	if (id != 0 && !readers_is_locked_out(id))
		readers_add_name(readers, kind, arena_format(readers->arena, "%u", id));
}

/* With an ACL, the group bits of the mode are its mask. Returns whether the owning group has the right. */
static bool readers_add_acl(struct readers *readers, struct bytes acl, unsigned right)
{
	struct posix_acl_xattr_entry entry;
	bool has_group = acl.size == 0;
	for (size_t at = sizeof(struct posix_acl_xattr_header); at + sizeof entry <= acl.size; at += sizeof entry) {
		memcpy(&entry, acl.data + at, sizeof entry);
		unsigned tag = (le16toh(entry.e_perm) & right) != 0 ? le16toh(entry.e_tag) : 0;
		has_group |= tag == ACL_GROUP_OBJ;
		if (tag == ACL_USER || tag == ACL_GROUP)
			readers_add_id(readers, tag == ACL_USER ? "user" : "group", le32toh(entry.e_id));
	}
	return has_group;
}

/* An owner can change the mode, so the owner counts whatever the mode is. */
static struct readers readers_of(const Etcfs__Control__ApplyFile *file, unsigned right, struct arena *arena)
{
	struct readers readers = {.arena = arena};
	struct bytes synced = plan_find_xattr(file, BYTES_LITERAL(SYNC_ATTR_OWNER));
	if (bytes_have_prefix(synced, BYTES_LITERAL(SYNC_ATTR_TEMPLATE)))
		synced = bytes_from(synced, strlen(SYNC_ATTR_TEMPLATE));
	char *group = synced.size != 0 ? arena_dup_string(arena, synced) : NULL;
	const char *user = strsep(&group, ":");
	bool has_group =
	    (file->mode & (right << READERS_GROUP_SHIFT)) != 0 &&
	    readers_add_acl(&readers, plan_find_xattr(file, BYTES_LITERAL("system.posix_acl_access")), right);
	readers_add_id(&readers, "user", file->uid);
	if (user != NULL)
		readers_add_name(&readers, "user", user);
	if (has_group && group != NULL)
		readers_add_name(&readers, "group", group);
	else if (has_group)
		readers_add_id(&readers, "group", file->gid);
	return readers;
}

const char *readers_gained(const Etcfs__Control__ApplyFile *before, const Etcfs__Control__ApplyFile *after,
                           struct arena *arena)
{
	unsigned right = S_ISDIR(after->mode) ? S_IXOTH : S_IROTH;
	if (S_ISLNK(after->mode) || (before->mode & right) != 0)
		return NULL;
	if ((after->mode & right) != 0)
		return "all users";
	const struct readers old = readers_of(before, right, arena), new = readers_of(after, right, arena);
	for (size_t at = 0; at < new.count; at++) {
		bool is_known = false;
		for (size_t other = 0; other < old.count && !is_known; other++)
			is_known = strcmp(new.all[at], old.all[other]) == 0;
		if (!is_known)
			return new.all[at];
	}
	return NULL;
}
