/* SPDX-License-Identifier: Apache-2.0 */
#include "store/subtree/permit.h"

#include <linux/limits.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cursor.h"
#include "store/object/access.h"
#include "store/object/xattr.h"

/* ---- what is there ---- */

/* ERR_NOT_FOUND. */
static enum err permit_attr(const struct permit *permit, struct bytes key, struct arena *arena, struct attr *ret_attr)
{
	struct kv_directory directory = {0};
	struct kv_record record;
	enum err err = kv_look(permit->plan->view, key, arena, &record);
	if (!tree_is_directory(key))
		return err == ERR_OK ? attr_of_file(&record, ret_attr) : err;
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return err;
	const struct kv_record *marker = err == ERR_OK ? &record : NULL;
	err = kv_directory(permit->plan->view, key, &directory);
	if (err == ERR_NOT_FOUND && key.size == 1) /* an empty store has a root, too */
		err = ERR_OK;
	return err == ERR_OK ? attr_of_directory(key, &directory, marker, ret_attr) : err;
}

/* ERR_PERMISSION has no reason yet. */
static enum err permit_directory(const struct permit *permit, struct bytes directory, unsigned want)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct attr attr;
	enum err err = permit_attr(permit, directory, &arena, &attr);
	if (err == ERR_OK && !access_owns_or_may(&attr, want, permit->user))
		return ERR_PERMISSION;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static bool permit_shows(const struct permit *permit, struct bytes directory, int64_t revision)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct kv_record marker;
	struct attr attr;
	bool has_changed = kv_look(permit->plan->view, directory, &arena, &marker) == ERR_OK
	                       ? marker.mod_revision > revision
	                       : kv_look_at(permit->plan->view, directory, revision, &arena, &marker) == ERR_OK;
	return !has_changed && permit_attr(permit, directory, &arena, &attr) == ERR_OK &&
	       access_owns_or_may(&attr, ACCESS_LIST, permit->user);
}

struct bytes permit_visible(const struct permit *permit, struct bytes key, int64_t revision)
{
	for (size_t size = permit->plan->path.size + 1; size < key.size && permit->user != NULL; size++) {
		struct bytes above = bytes_of(key.data, size);
		if (tree_is_directory(above) && !permit_shows(permit, above, revision))
			return above;
	}
	return key;
}

static enum err permit_say(struct permit *permit, enum err err, const char *deed, struct bytes key)
{
	if (err != ERR_PERMISSION)
		return err;
	permit->plan->refused_deed = deed;
	permit->plan->refused_key = key;
	return tree_fail(permit->plan, err, "permission denied: user %u may not %s %.*s", (unsigned)permit->user->uid,
	                 deed, (int)key.size, (const char *)key.data);
}

/* ---- names ---- */

static enum err permit_guard(struct permit *permit, struct bytes directory)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct kv_directory found = {0};
	struct kv_record marker = {0};
	enum err err = kv_directory(permit->plan->view, directory, &found);
	if (err == ERR_NOT_FOUND && directory.size > 1)
		return ERR_OK; /* the put of a new directory has its own guards */
	if (found.marker)
		err = kv_look(permit->plan->view, directory, &arena, &marker);
	tree_plan_guard(permit->plan, directory, KV_MOD, marker.mod_revision);
	if (directory.size > 1)
		tree_plan_guard(permit->plan, directory, KV_ID, (int64_t)found.id);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err permit_reach(struct permit *permit, struct bytes key)
{
	enum err err = ERR_OK;
	for (size_t size = 1; size < key.size && err == ERR_OK && permit->user != NULL; size++) {
		struct bytes above = bytes_of(key.data, size);
		if (!tree_is_directory(above) || bytes_have_prefix(tree_parent(permit->reached), above))
			continue;
		err = permit_say(permit, permit_directory(permit, above, ACCESS_SEARCH), "search", above);
		if (err == ERR_OK)
			err = permit_guard(permit, above);
		if (err == ERR_OK)
			err = tree_plan_check(permit->plan);
	}
	permit->reached = key;
	return err;
}

static enum err permit_unlink(const struct permit *permit, struct bytes key, unsigned want)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct attr parent, attr;
	enum err err = permit_attr(permit, tree_parent(key), &arena, &parent);
	if (err == ERR_OK)
		err = permit_attr(permit, key, &arena, &attr);
	if (err != ERR_OK)
		return err;
	bool may = parent.uid == permit->user->uid ||
	           (access_may_unlink(&parent, &attr, permit->user) && acl_permits(&parent, want, permit->user));
	return may ? ERR_OK : ERR_PERMISSION;
}

enum err permit_remove(struct permit *permit, struct bytes key)
{
	return permit->user != NULL ? permit_say(permit, permit_unlink(permit, key, ACCESS_ADD), "remove", key)
	                            : ERR_OK;
}

enum err permit_remove_below(struct permit *permit, struct bytes top, struct bytes key)
{
	enum err err = ERR_OK;
	for (size_t size = top.size + 1; size <= key.size && err == ERR_OK && permit->user != NULL; size++) {
		struct bytes name = bytes_of(key.data, size);
		if (size == key.size || (tree_is_directory(name) && !bytes_have_prefix(permit->emptied, name)))
			err = permit_say(permit, permit_unlink(permit, name, ACCESS_ADD | ACCESS_LIST),
			                 "remove the files in", tree_parent(name));
	}
	permit->emptied = key;
	return err;
}

enum err permit_add(struct permit *permit, struct bytes key)
{
	if (permit->user == NULL)
		return ERR_OK;
	return permit_say(permit, permit_directory(permit, tree_parent(key), ACCESS_ADD), "create", key);
}

enum err permit_link(struct permit *permit, struct bytes from)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct kv_record record;
	struct attr attr;
	if (permit->user == NULL)
		return ERR_OK;
	enum err err = permit_reach(permit, from);
	if (err == ERR_OK)
		err = kv_look(permit->plan->view, from, &arena, &record);
	if (err == ERR_OK)
		err = attr_of_file(&record, &attr);
	if (err != ERR_OK)
		return err;
	tree_plan_guard(permit->plan, from, KV_MOD, record.mod_revision);
	return permit_say(permit, attr.uid == permit->user->uid ? ERR_OK : ERR_PERMISSION, "link to", from);
}

enum err permit_link_new(struct permit *permit, const struct tree_want *want)
{
	bool permits = permit->user == NULL || want->attr->uid == permit->user->uid;
	return permit_say(permit, permits ? ERR_OK : ERR_PERMISSION, "link to", want->key);
}

/* ---- extended attributes ---- */

#define CAPABILITIES BYTES_LITERAL("security.capability")

static bool xattr_is_of_users(struct bytes name)
{
	return bytes_have_prefix(name, BYTES_LITERAL("user.")) || bytes_equal(name, BYTES_LITERAL(ACL_ACCESS)) ||
	       bytes_equal(name, BYTES_LITERAL(ACL_DEFAULT));
}

/* Reads the next one that a user may change, or the next other one. False: there is none. */
static bool xattrs_next(struct cursor *cursor, bool of_users, struct bytes *ret_name, struct bytes *ret_value)
{
	while (!cursor->bad && cursor->rest.size != 0) {
		*ret_name = cursor_sized(cursor);
		*ret_value = cursor_sized(cursor);
		if (!cursor->bad && xattr_is_of_users(*ret_name) == of_users)
			return true;
	}
	return false;
}

/* Those of `wanted` that a user may change, and all others of `before`. A change ends the capabilities of a program. */
static enum err xattrs_merge(struct bytes before, struct bytes wanted, struct arena *arena, struct bytes *ret_xattrs)
{
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, before.size + wanted.size);
	struct cursor cursors[] = {cursor_over(before), cursor_over(wanted)};
	struct bytes names[2], values[2];
	bool has[] = {xattrs_next(&cursors[0], false, &names[0], &values[0]),
	              xattrs_next(&cursors[1], true, &names[1], &values[1])};
	while (has[0] || has[1]) {
		size_t at = !has[0] || (has[1] && bytes_compare(names[1], names[0]) < 0);
		if (!bytes_equal(names[at], CAPABILITIES)) {
			buffer_put_sized(&buffer, names[at]);
			buffer_put_sized(&buffer, values[at]);
		}
		has[at] = xattrs_next(&cursors[at], at == 1, &names[at], &values[at]);
	}
	if (buffer.size > XATTR_BYTES_MAX)
		return ERR_TOO_LARGE;
	*ret_xattrs = arena_dup(arena, buffer_bytes(&buffer));
	return ERR_OK;
}

/* Compares only those that a user may change: the answer must not confirm a guess of the others. */
static bool xattrs_are_same(struct bytes left, struct bytes right)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	return xattrs_merge(BYTES_NONE, left, &arena, &left) == ERR_OK &&
	       xattrs_merge(BYTES_NONE, right, &arena, &right) == ERR_OK && bytes_equal(left, right);
}

/* Would setxattr(2) take it? The others may be sent back as they were, and trusted.* are ignored. */
static enum err xattr_check(uint32_t mode, struct bytes name, struct bytes value, struct bytes before)
{
	struct bytes old;
	if (name.size > XATTR_NAME_MAX || value.size > XATTR_SIZE_MAX || memchr(name.data, 0, name.size) != NULL ||
	    bytes_equal(name, BYTES_LITERAL("user.")))
		return ERR_INVALID;
	if (xattr_is_trusted(name))
		return ERR_OK;
	if (!xattr_is_of_users(name))
		return xattr_find(before, name, &old) == ERR_OK && bytes_equal(old, value) ? ERR_OK : ERR_PERMISSION;
	if (bytes_have_prefix(name, BYTES_LITERAL("user.")))
		return (S_ISREG(mode) || S_ISDIR(mode)) && !bytes_have_prefix(name, BYTES_LITERAL(XATTR_ETCFS))
		           ? ERR_OK
		           : ERR_PERMISSION;
	if (S_ISLNK(mode) || (!S_ISDIR(mode) && bytes_equal(name, BYTES_LITERAL(ACL_DEFAULT))))
		return ERR_PERMISSION;
	return acl_is_valid(value) ? ERR_OK : ERR_INVALID;
}

/* The mode follows the access list. */
static enum err permit_xattrs(struct permit *permit, struct bytes key, struct bytes before, struct attr *attr)
{
	struct arena *arena = permit->scratch;
	struct bytes list;
	enum err err = ERR_OK;
	for (struct cursor cursor = cursor_over(attr->xattrs); err == ERR_OK && cursor.rest.size != 0;) {
		struct bytes name = cursor_sized(&cursor), value = cursor_sized(&cursor);
		err = cursor.bad ? ERR_INVALID : xattr_check(attr->mode, name, value, before);
	}
	if (err == ERR_OK)
		err = xattrs_merge(before, attr->xattrs, arena, &attr->xattrs);
	if (err == ERR_OK && xattr_find(attr->xattrs, BYTES_LITERAL(ACL_ACCESS), &list) == ERR_OK)
		err = acl_set_access(attr, list, arena);
	if (err == ERR_OK && xattr_find(attr->xattrs, BYTES_LITERAL(ACL_DEFAULT), &list) == ERR_OK)
		err = acl_set_default(attr, list, arena);
	if (err == ERR_INVALID || err == ERR_TOO_LARGE)
		return tree_fail(permit->plan, err, "%.*s has extended attributes that the mount does not allow",
		                 (int)key.size, (const char *)key.data);
	return permit_say(permit, err, "set this attribute of", key);
}

/* ---- attributes ---- */

/* `given`: the group and the set-group-ID bit that the object may have even if the user is no member. */
static enum err permit_own(struct permit *permit, struct bytes key, const struct attr *given, struct attr *attr)
{
	bool is_member = caller_is_of_group(permit->user, attr->gid);
	if (attr->uid != permit->user->uid || (!is_member && attr->gid != given->gid))
		return permit_say(permit, ERR_PERMISSION, "change the owner or group of", key);
	if (!is_member && !(S_ISDIR(attr->mode) && (given->mode & S_ISGID))) /* chmod(2) */
		attr->mode &= ~(uint32_t)S_ISGID;
	if (S_ISLNK(attr->mode))
		attr->mode = S_IFLNK | 0777;
	attr->rdev = given->rdev;
	return permit_xattrs(permit, key, given->xattrs, attr);
}

/* inode(7): a set-group-ID directory gives its group to new files, and so to those in new directories. */
enum err permit_make(struct permit *permit, struct bytes key, struct attr *attr)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct attr above, given = {0};
	enum err err = ERR_NOT_FOUND;
	if (permit->user == NULL)
		return ERR_OK;
	if (S_ISCHR(attr->mode) || S_ISBLK(attr->mode))
		return permit_say(permit, ERR_PERMISSION, "create the device", key);
	for (struct bytes parent = tree_parent(key); err == ERR_NOT_FOUND; parent = tree_parent(parent))
		err = permit_attr(permit, parent, &arena, &above);
	if (err != ERR_OK)
		return err;
	given.mode = above.mode & S_ISGID;
	given.gid = given.mode != 0 ? above.gid : permit->user->gid;
	return permit_own(permit, key, &given, attr);
}

/* A file of somebody else stays exactly as it is, and must be readable: else the user could guess its content.
 * A directory of somebody else cannot move, because the user could put files into the new one. */
enum err permit_move(struct permit *permit, const struct tree_want *want, struct attr *attr)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct bytes from = want->moved_from;
	struct kv_record record;
	struct attr was;
	enum err err = permit_attr(permit, from, permit->scratch, &was);
	if (err != ERR_OK)
		return err;
	bool has_type = (was.mode & S_IFMT) == (attr->mode & S_IFMT) && was.rdev == attr->rdev;
	if (has_type && was.uid == permit->user->uid)
		return permit_own(permit, want->key, &was, attr);
	bool is_same = has_type && !S_ISDIR(was.mode) && acl_permits(&was, ACCESS_READ, permit->user) &&
	               attr_permits_same(&was, attr) && was.mode == attr->mode && was.mtime_ns == attr->mtime_ns &&
	               xattrs_are_same(was.xattrs, attr->xattrs) &&
	               kv_get(permit->plan->view, from, &arena, &record) == ERR_OK &&
	               bytes_equal(record.value, want->value);
	attr->atime_ns = was.atime_ns;
	attr->xattrs = was.xattrs;
	return permit_say(permit, is_same ? ERR_OK : ERR_PERMISSION, "both move and change", from);
}

/* Others may only write. That sets the time, and takes the privileges from a program. */
enum err permit_change(struct permit *permit, struct bytes key, struct attr *attr)
{
	struct attr now;
	if (permit->user == NULL)
		return ERR_OK;
	enum err err = permit_attr(permit, key, permit->scratch, &now);
	if (err != ERR_OK)
		return err;
	attr->rdev = now.rdev;
	if (now.uid == permit->user->uid)
		return permit_own(permit, key, &now, attr);
	if (S_ISLNK(now.mode) || !acl_permits(&now, ACCESS_WRITE, permit->user))
		return permit_say(permit, ERR_PERMISSION, "change", key);
	if (!attr_permits_same(&now, attr) || !xattrs_are_same(now.xattrs, attr->xattrs) ||
	    (attr->mode & ~now.mode) != 0)
		return permit_say(permit, ERR_PERMISSION, "change the attributes of", key);
	attr->mode = now.mode & ~(uint32_t)(S_ISREG(now.mode) ? S_ISUID | S_ISGID : 0);
	attr->atime_ns = now.atime_ns;
	attr->mtime_ns = permit->plan->now_ns;
	return xattrs_merge(now.xattrs, now.xattrs, permit->scratch, &attr->xattrs);
}
