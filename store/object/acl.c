/* SPDX-License-Identifier: Apache-2.0 */
#include "store/object/acl.h"

#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cursor.h"
#include "store/object/xattr.h"

enum {
	ACL_HEAD_BYTES = 4,
	ACL_ENTRY_BYTES = 8, /* struct posix_acl_xattr_entry */
	ACL_BYTES_MAX = ACL_HEAD_BYTES + ACL_ENTRIES_MAX * ACL_ENTRY_BYTES,
	ACL_MODE_ENTRIES = 3, /* owner, group and others: a longer list has entries that a mode does not have */
	PERMISSIONS = 07,
};

struct acl_entry {
	uint16_t tag, permissions;
	uint32_t id;
};

struct acl {
	struct acl_entry *entries;
	size_t count;
	struct acl_entry *owner, *group, *mask, *other; /* entries of the list; mask: NULL without one */
};

/* ---- the format of xattrs ---- */

/* NULL: there is none. */
static struct acl_entry *acl_entry_of(const struct acl *acl, uint16_t tag)
{
	for (size_t i = 0; i < acl->count; i++)
		if (acl->entries[i].tag == tag)
			return &acl->entries[i];
	return NULL;
}

/* The kernel has already validated the list (fs/posix_acl.c: posix_acl_valid). */
static enum err acl_decode(struct bytes list, struct arena *arena, struct acl *ret_acl)
{
	struct acl acl;
	struct cursor cursor = cursor_over(list);
	if (list.size > ACL_BYTES_MAX)
		return ERR_TOO_LARGE;
	if (cursor_u32(&cursor) != POSIX_ACL_XATTR_VERSION || cursor.rest.size % ACL_ENTRY_BYTES != 0)
		return ERR_INVALID;
	acl.count = cursor.rest.size / ACL_ENTRY_BYTES;
	acl.entries = arena_zero(arena, acl.count, sizeof *acl.entries);
	for (size_t i = 0; i < acl.count; i++) {
		uint32_t tag_and_permissions = cursor_u32(&cursor);
		acl.entries[i] = (struct acl_entry){.tag = (uint16_t)tag_and_permissions,
		                                    .permissions = tag_and_permissions >> 16 & PERMISSIONS,
		                                    .id = cursor_u32(&cursor)};
	}
	acl.owner = acl_entry_of(&acl, ACL_USER_OBJ);
	acl.group = acl_entry_of(&acl, ACL_GROUP_OBJ);
	acl.mask = acl_entry_of(&acl, ACL_MASK);
	acl.other = acl_entry_of(&acl, ACL_OTHER);
	if (!acl.owner || !acl.group || !acl.other)
		return ERR_INVALID;
	*ret_acl = acl;
	return ERR_OK;
}

static struct bytes acl_encode(const struct acl *acl, struct arena *arena)
{
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, ACL_BYTES_MAX);
	buffer_put_u32(&buffer, POSIX_ACL_XATTR_VERSION);
	for (size_t i = 0; i < acl->count; i++) {
		buffer_put_u32(&buffer, acl->entries[i].tag | (uint32_t)acl->entries[i].permissions << 16);
		buffer_put_u32(&buffer, acl->entries[i].id);
	}
	return arena_dup(arena, buffer_bytes(&buffer));
}

/* acl(5), "Valid ACLs", in the order of tags that the kernel needs. Each tag is one bit. */
bool acl_is_valid(struct bytes list)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct acl acl;
	bool is_valid = acl_decode(list, &arena, &acl) == ERR_OK;
	for (size_t i = 0; is_valid && i < acl.count; i++) {
		unsigned tag = acl.entries[i].tag, before = i > 0 ? acl.entries[i - 1].tag : 0;
		if (tag == ACL_USER || tag == ACL_GROUP)
			is_valid = tag >= before && acl.mask != NULL && acl.entries[i].id != (uint32_t)ACL_UNDEFINED_ID;
		else
			is_valid = tag > before && tag <= ACL_OTHER && (tag & (tag - 1)) == 0;
	}
	return is_valid;
}

/* ---- a list and a mode ---- */

static uint32_t acl_mode(const struct acl *acl)
{
	const struct acl_entry *group = acl->mask ? acl->mask : acl->group;
	return (uint32_t)(acl->owner->permissions << 6 | group->permissions << 3 | acl->other->permissions);
}

static void acl_take_mode(struct acl *acl, uint32_t mode)
{
	acl->owner->permissions = mode >> 6 & PERMISSIONS;
	(acl->mask ? acl->mask : acl->group)->permissions = mode >> 3 & PERMISSIONS;
	acl->other->permissions = mode & PERMISSIONS;
}

/* False: there is no list, or it cannot be read. Only a reader of the xattr itself gets that error. */
static bool acl_find(const struct attr *attr, const char *name, struct arena *arena, struct acl *ret_acl)
{
	struct bytes list;
	return xattr_find(attr->xattrs, bytes_of_string(name), &list) == ERR_OK &&
	       acl_decode(list, arena, ret_acl) == ERR_OK;
}

static enum err acl_put(struct attr *attr, const char *name, const struct acl *acl, struct arena *arena)
{
	return xattr_edit(attr->xattrs, bytes_of_string(name), acl_encode(acl, arena), XATTR_SET, arena, &attr->xattrs);
}

static enum err acl_take(struct attr *attr, const char *name, struct arena *arena)
{
	enum err err = xattr_edit(attr->xattrs, bytes_of_string(name), BYTES_NONE, XATTR_TAKE, arena, &attr->xattrs);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err acl_set_access(struct attr *attr, struct bytes list, struct arena *arena)
{
	struct acl acl;
	if (list.size == 0)
		return acl_take(attr, ACL_ACCESS, arena);
	enum err err = acl_decode(list, arena, &acl);
	if (err == ERR_OK)
		err = acl.count == ACL_MODE_ENTRIES ? acl_take(attr, ACL_ACCESS, arena)
		                                    : acl_put(attr, ACL_ACCESS, &acl, arena);
	if (err == ERR_OK)
		attr->mode = (attr->mode & ~0777u) | acl_mode(&acl);
	return err;
}

enum err acl_set_default(struct attr *attr, struct bytes list, struct arena *arena)
{
	struct acl acl;
	if (list.size == 0)
		return acl_take(attr, ACL_DEFAULT, arena);
	enum err err = acl_decode(list, arena, &acl);
	return err == ERR_OK ? acl_put(attr, ACL_DEFAULT, &acl, arena) : err;
}

void acl_follow_mode(struct attr *attr, struct arena *arena)
{
	struct acl acl;
	if (!acl_find(attr, ACL_ACCESS, arena, &acl) || acl_mode(&acl) == (attr->mode & 0777))
		return;
	acl_take_mode(&acl, attr->mode);
	enum err err = acl_put(attr, ACL_ACCESS, &acl, arena);
	check(err == ERR_OK || err == ERR_CORRUPT); /* it replaces a list of the same size */
}

void acl_inherit(struct attr *attr, const struct attr *parent, uint32_t umask, struct arena *arena)
{
	struct acl acl;
	if (S_ISLNK(attr->mode))
		return;
	if (!acl_find(parent, ACL_DEFAULT, arena, &acl)) {
		attr->mode &= ~(umask & 0777);
		return;
	}
	if (S_ISDIR(attr->mode))
		check(acl_put(attr, ACL_DEFAULT, &acl, arena) == ERR_OK);
	attr->mode &= acl_mode(&acl) | ~0777u;
	acl_take_mode(&acl, attr->mode);
	if (acl.count != ACL_MODE_ENTRIES)
		check(acl_put(attr, ACL_ACCESS, &acl, arena) == ERR_OK);
}

/* ---- permissions ---- */

bool acl_lets_all_read(const struct attr *attr)
{
	const uint32_t readable = S_IRUSR | S_IRGRP | S_IROTH;
	AUTO_ARENA struct arena arena = {0};
	struct acl acl;
	bool lets = (attr->mode & readable) == readable;
	if (acl_find(attr, ACL_ACCESS, &arena, &acl))
		for (size_t i = 0; i < acl.count; i++)
			lets = lets && (acl.entries[i].permissions & ACL_READ) != 0;
	return lets;
}

/* acl(5): an entry that names the user decides alone. Otherwise, if there are entries for the caller's groups, one
 * of them must allow everything. */
static bool acl_list_permits(const struct acl *acl, const struct attr *attr, unsigned want, const struct caller *caller)
{
	unsigned mask = acl->mask ? acl->mask->permissions : PERMISSIONS;
	bool is_of_group = false;
	for (size_t i = 0; i < acl->count; i++) {
		const struct acl_entry *entry = &acl->entries[i];
		bool allows = (entry->permissions & mask & want) == want;
		if (entry->tag == ACL_USER && caller_is_user(caller, entry->id))
			return allows;
		uint32_t gid = entry->tag == ACL_GROUP_OBJ ? attr->gid : entry->id;
		bool applies =
		    (entry->tag == ACL_GROUP_OBJ || entry->tag == ACL_GROUP) && caller_is_of_group(caller, gid);
		if (applies && allows)
			return true;
		is_of_group |= applies;
	}
	return !is_of_group && (acl->other->permissions & want) == want;
}

bool acl_permits(const struct attr *attr, unsigned want, const struct caller *caller)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct acl acl;
	if (caller_is_user(caller, attr->uid))
		return (attr->mode >> 6 & want) == want;
	if (acl_find(attr, ACL_ACCESS, &arena, &acl))
		return acl_list_permits(&acl, attr, want, caller);
	unsigned shift = caller_is_of_group(caller, attr->gid) ? 3 : 0;
	return (attr->mode >> shift & want) == want;
}

bool acl_is_name(const char *name)
{
	return strcmp(name, ACL_ACCESS) == 0 || strcmp(name, ACL_DEFAULT) == 0;
}
