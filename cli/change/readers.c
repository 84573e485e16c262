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

/* Each name is a description such as "the group 33", so two lists can be compared as text. */
struct names {
	const char **all;
	size_t count;
};

struct readers {
	struct arena *arena;
	unsigned right; /* the bit for others: to read a file, or to enter a directory */
	bool is_public, has_groups;
	struct names allowed;
	struct names excepted; /* These are kept out although others, or a group of theirs, are let in. */
};

bool readers_is_locked_out(uint32_t id)
{
	return idmap_of_cluster.is_on ? id > IDMAP_NUMBER_FIRST && id <= IDMAP_NUMBER_FIRST + IDMAP_ID_MAX
	                              : idmap_is_hash(id) || idmap_is_fixed(id);
}

/* Returns the first name that `others` lacks, or NULL. */
static const char *names_find_extra(const struct names *names, const struct names *others)
{
	for (size_t at = 0; at < names->count; at++) {
		bool is_known = false;
		for (size_t other = 0; other < others->count && !is_known; other++)
			is_known = strcmp(names->all[at], others->all[other]) == 0;
		if (!is_known)
			return names->all[at];
	}
	return NULL;
}

static const char *readers_name_id(const struct readers *readers, uint32_t id)
{
	return id == 0 || readers_is_locked_out(id) ? "root" : arena_format(readers->arena, "%u", id);
}

/* An entry without the right overrides that of others. For a user, it also overrides the groups, so add those first. */
static void readers_add(struct readers *readers, enum idmap_kind kind, const char *name, unsigned rights)
{
	bool is_allowed = (rights & readers->right) != 0;
	struct names *names = is_allowed ? &readers->allowed : &readers->excepted;
	if (strcmp(name, "root") == 0 ||
	    !(is_allowed || readers->is_public || (kind == IDMAP_USER && readers->has_groups)))
		return;
	readers->has_groups |= is_allowed && kind == IDMAP_GROUP;
	names->all = arena_more(readers->arena, names->all, names->count, sizeof name);
	names->all[names->count++] =
	    arena_format(readers->arena, "the %s %s", kind == IDMAP_USER ? "user" : "group", name);
}

/* With an ACL, the group bits of the mode are its mask. Its users come before its groups, so we read it backwards. */
static void readers_add_acl(struct readers *readers, struct bytes acl, const char *group, unsigned mask)
{
	struct posix_acl_xattr_entry entry;
	if (acl.size == 0)
		readers_add(readers, IDMAP_GROUP, group, mask);
	for (size_t end = acl.size; end >= sizeof(struct posix_acl_xattr_header) + sizeof entry; end -= sizeof entry) {
		memcpy(&entry, acl.data + end - sizeof entry, sizeof entry);
		unsigned tag = le16toh(entry.e_tag), rights = le16toh(entry.e_perm) & mask;
		if (tag == ACL_GROUP_OBJ)
			readers_add(readers, IDMAP_GROUP, group, rights);
		else if (tag == ACL_USER || tag == ACL_GROUP)
			readers_add(readers, tag == ACL_USER ? IDMAP_USER : IDMAP_GROUP,
			            readers_name_id(readers, le32toh(entry.e_id)), rights);
	}
}

/* An owner can change the mode, so the owner counts whatever the mode is. */
static struct readers readers_of(const struct permissions *file, struct arena *arena)
{
	const Etcfs__Control__ApplyFile attributes = {.xattrs = (Etcfs__Control__Xattr **)file->xattrs,
	                                              .n_xattrs = file->xattr_count};
	struct readers readers = {.arena = arena, .right = S_ISDIR(file->mode) ? S_IXOTH : S_IROTH};
	readers.is_public = (file->mode & readers.right) != 0;
	struct bytes synced = plan_find_xattr(&attributes, BYTES_LITERAL(SYNC_ATTR_OWNER));
	if (bytes_have_prefix(synced, BYTES_LITERAL(SYNC_ATTR_TEMPLATE)))
		synced = bytes_from(synced, strlen(SYNC_ATTR_TEMPLATE));
	char *group = synced.size != 0 ? arena_dup_string(arena, synced) : NULL;
	const char *user = strsep(&group, ":");
	readers_add_acl(&readers, plan_find_xattr(&attributes, BYTES_LITERAL("system.posix_acl_access")),
	                group ?: readers_name_id(&readers, file->gid), file->mode >> READERS_GROUP_SHIFT);
	readers_add(&readers, IDMAP_USER, readers_name_id(&readers, file->uid), S_IRWXO);
	readers_add(&readers, IDMAP_USER, user ?: "root", S_IRWXO);
	return readers;
}

const char *readers_gained(const struct permissions *before, const struct permissions *after, struct arena *arena)
{
	if (S_ISLNK(before->mode) || S_ISLNK(after->mode))
		return NULL;
	const struct readers old = readers_of(before, arena), new = readers_of(after, arena);
	if (!old.is_public && new.is_public)
		return "all users";
	const char *extra = old.is_public ? NULL : names_find_extra(&new.allowed, &old.allowed);
	if (extra == NULL && (new.is_public || new.has_groups))
		return names_find_extra(&old.excepted, &new.excepted);
	/* An owner or a named user can be somebody who was kept out by name, or as a member of a group. */
	return extra == NULL && old.excepted.count != 0 ? names_find_extra(&new.allowed, &old.allowed) : extra;
}
