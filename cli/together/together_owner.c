/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/together/together_owner.h"

#include <endian.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/proto.h"
#include "store/object/sync_attr.h"

#define LIST_ACCESS BYTES_LITERAL("system.posix_acl_access")
#define LIST_DEFAULT BYTES_LITERAL("system.posix_acl_default")

enum {
	LIST_HEAD_BYTES = sizeof(struct posix_acl_xattr_header),
	LIST_ENTRY_BYTES = sizeof(struct posix_acl_xattr_entry)
};

struct owner owner_of_process(struct arena *arena)
{
	int room = getgroups(0, NULL);
	gid_t *groups = arena_zero(arena, (size_t)room + 1, sizeof *groups);
	int count = getgroups(room, groups);
	return (struct owner){
	    .uid = geteuid(), .gid = getegid(), .groups = groups, .group_count = count > 0 ? (size_t)count : 0};
}

static bool owner_is_member(const struct owner *owner, uint32_t gid)
{
	for (size_t at = 0; at < owner->group_count; at++)
		if (owner->groups[at] == gid)
			return true;
	return gid == owner->gid;
}

/* ---- extended attributes ---- */

static const Etcfs__Control__Xattr *xattrs_find(const Etcfs__Control__ApplyFile *file, struct bytes name)
{
	for (size_t at = 0; at < file->n_xattrs; at++)
		if (bytes_equal(proto_bytes(file->xattrs[at]->name), name))
			return file->xattrs[at];
	return NULL;
}

static struct bytes xattrs_value(const Etcfs__Control__ApplyFile *file, struct bytes name)
{
	const Etcfs__Control__Xattr *xattr = xattrs_find(file, name);
	return xattr != NULL ? proto_bytes(xattr->value) : BYTES_NONE;
}

/* Makes another array, in the order of names: other files may share the old one. */
static void xattrs_set(Etcfs__Control__ApplyFile *file, struct bytes name, struct bytes value, struct arena *arena)
{
	Etcfs__Control__Xattr **list = arena_zero(arena, file->n_xattrs + 1, sizeof *list);
	size_t at = 0, count = 0;
	while (at < file->n_xattrs && bytes_compare(proto_bytes(file->xattrs[at]->name), name) < 0)
		list[count++] = file->xattrs[at++];
	list[count] = arena_take(arena, sizeof **list);
	*list[count++] = (Etcfs__Control__Xattr){
	    .base = PROTO_BASE(etcfs__control__xattr), .name = proto_data(name), .value = proto_data(value)};
	for (at += xattrs_find(file, name) != NULL; at < file->n_xattrs; at++)
		list[count++] = file->xattrs[at];
	file->xattrs = list;
	file->n_xattrs = count;
}

bool owner_same_attributes(const Etcfs__Control__ApplyFile *left, const Etcfs__Control__ApplyFile *right)
{
	bool same = left->mode == right->mode && left->uid == right->uid && left->gid == right->gid &&
	            left->device == right->device && left->n_xattrs == right->n_xattrs;
	for (size_t at = 0; same && at < left->n_xattrs; at++)
		same = bytes_equal(proto_bytes(left->xattrs[at]->name), proto_bytes(right->xattrs[at]->name)) &&
		       bytes_equal(proto_bytes(left->xattrs[at]->value), proto_bytes(right->xattrs[at]->value));
	return same;
}

/* ---- access control lists, in the format of linux/posix_acl_xattr.h ---- */

static struct posix_acl_xattr_entry list_entry(const void *bytes)
{
	struct posix_acl_xattr_entry entry;
	memcpy(&entry, bytes, sizeof entry);
	return (struct posix_acl_xattr_entry){.e_tag = le16toh(entry.e_tag), .e_id = le32toh(entry.e_id)};
}

static int list_order(const void *left, const void *right)
{
	struct posix_acl_xattr_entry a = list_entry(left), b = list_entry(right);
	return a.e_tag != b.e_tag ? a.e_tag - b.e_tag : (a.e_id > b.e_id) - (a.e_id < b.e_id);
}

static bool list_hides(const struct owner *owner, struct posix_acl_xattr_entry entry)
{
	return (entry.e_tag == ACL_USER && entry.e_id != owner->uid) ||
	       (entry.e_tag == ACL_GROUP && entry.e_id != owner->gid);
}

/* The file's list keeps its entries that the copy can show, and gets those of `hidden` that it cannot. A list without a
 * mask has no place for these. */
static void list_combine(const struct owner *owner, struct bytes name, struct bytes hidden, struct arena *arena,
                         Etcfs__Control__ApplyFile *file)
{
	struct bytes list = xattrs_value(file, name);
	if (list.size < LIST_HEAD_BYTES)
		return;
	uint8_t *combined = arena_take(arena, list.size + hidden.size);
	size_t size = LIST_HEAD_BYTES;
	bool has_mask = false;
	memcpy(combined, list.data, size);
	for (size_t at = LIST_HEAD_BYTES; at + LIST_ENTRY_BYTES <= list.size; at += LIST_ENTRY_BYTES) {
		has_mask = has_mask || list_entry(list.data + at).e_tag == ACL_MASK;
		memcpy(combined + size, list.data + at, LIST_ENTRY_BYTES);
		size += list_hides(owner, list_entry(list.data + at)) ? 0 : LIST_ENTRY_BYTES;
	}
	for (size_t at = LIST_HEAD_BYTES; has_mask && at + LIST_ENTRY_BYTES <= hidden.size; at += LIST_ENTRY_BYTES) {
		memcpy(combined + size, hidden.data + at, LIST_ENTRY_BYTES);
		size += list_hides(owner, list_entry(hidden.data + at)) ? LIST_ENTRY_BYTES : 0;
	}
	qsort(combined + LIST_HEAD_BYTES, (size - LIST_HEAD_BYTES) / LIST_ENTRY_BYTES, LIST_ENTRY_BYTES, list_order);
	xattrs_set(file, name, bytes_of(combined, size), arena);
}

/* ---- into the copy ---- */

bool owner_conceals(const struct owner *owner, const Etcfs__Control__ApplyFile *real)
{
	return real->leave || (owner->is_alone && (S_ISCHR(real->mode) || S_ISBLK(real->mode)));
}

Etcfs__Control__ApplyFile owner_show(const struct owner *owner, const Etcfs__Control__ApplyFile *real,
                                     struct arena *arena)
{
	Etcfs__Control__ApplyFile file = *real;
	if (owner_conceals(owner, real)) {
		file.mode = S_ISDIR(real->mode) ? S_IFDIR : S_IFREG;
		file.n_xattrs = 0;
	}
	if (!owner->is_alone)
		return file;
	file.uid = owner->uid;
	file.gid = owner->gid;
	list_combine(owner, LIST_ACCESS, BYTES_NONE, arena, &file);
	list_combine(owner, LIST_DEFAULT, BYTES_NONE, arena, &file);
	return file;
}

/* ---- out of the copy ---- */

void owner_restore(const struct owner *owner, const struct owner_file *origin, struct arena *arena,
                   Etcfs__Control__ApplyFile *file)
{
	const Etcfs__Control__ApplyFile *real = origin->real, *shown = origin->shown;
	file->uid = file->uid == shown->uid ? real->uid : file->uid;
	file->gid = file->gid == shown->gid ? real->gid : file->gid;
	file->mode = file->mode == shown->mode ? real->mode : file->mode;
	for (size_t at = 0; at < real->n_xattrs; at++) {
		struct bytes name = proto_bytes(real->xattrs[at]->name), value = proto_bytes(real->xattrs[at]->value);
		if (xattrs_find(shown, name) == NULL && xattrs_find(file, name) == NULL)
			xattrs_set(file, name, value, arena);
		else if (owner->is_alone && (bytes_equal(name, LIST_ACCESS) || bytes_equal(name, LIST_DEFAULT)))
			list_combine(owner, name, value, arena, file);
	}
}

void owner_pass_user_xattrs(const struct owner *owner, const Etcfs__Control__ApplyFile *from, struct arena *arena,
                            Etcfs__Control__ApplyFile *file)
{
	if (!owner->lacks_user_xattrs || (from->mode & S_IFMT) != (file->mode & S_IFMT))
		return;
	for (size_t at = 0; at < from->n_xattrs; at++)
		if (bytes_have_prefix(proto_bytes(from->xattrs[at]->name), BYTES_LITERAL("user.")))
			xattrs_set(file, proto_bytes(from->xattrs[at]->name), proto_bytes(from->xattrs[at]->value),
			           arena);
}

/* The attribute names the real owner of a synced file, and marks a template. */
static void owner_pass_sync_owner(const Etcfs__Control__ApplyFile *from, struct arena *arena,
                                  Etcfs__Control__ApplyFile *file)
{
	struct bytes name = BYTES_LITERAL(SYNC_ATTR_OWNER), value = xattrs_value(from, name);
	if (S_ISREG(file->mode) && S_ISREG(from->mode) && xattrs_find(file, name) == NULL && value.size != 0)
		xattrs_set(file, name, value, arena);
}

/* Editors and sed -i give the new file the mode, group and list of the one that it replaces. In the copy they could
 * pass on only the mode and a part of the list. Some also pass on user.* attributes, if they see them. */
void owner_inherit(const struct owner *owner, const Etcfs__Control__ApplyFile *parent,
                   const struct owner_file *replaced, struct arena *arena, Etcfs__Control__ApplyFile *file)
{
	if (replaced != NULL) {
		owner_pass_user_xattrs(owner, replaced->real, arena, file);
		owner_pass_sync_owner(replaced->real, arena, file);
	}
	if (!owner->is_alone)
		return;
	bool succeeds = replaced != NULL && replaced->shown->mode == file->mode &&
	                bytes_equal(xattrs_value(replaced->shown, LIST_ACCESS), xattrs_value(file, LIST_ACCESS));
	struct bytes inherited = xattrs_value(parent, LIST_DEFAULT);
	if (succeeds && owner_is_member(owner, replaced->real->gid))
		file->gid = replaced->real->gid;
	else if (parent->mode & S_ISGID)
		file->gid = parent->gid;
	list_combine(owner, LIST_ACCESS, succeeds ? xattrs_value(replaced->real, LIST_ACCESS) : inherited, arena, file);
	list_combine(owner, LIST_DEFAULT, inherited, arena, file);
}
