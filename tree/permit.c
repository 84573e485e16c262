/* SPDX-License-Identifier: Apache-2.0 */
#include "tree/permit.h"

#include <string.h>

#include "base/cursor.h"
#include "object/acl.h"
#include "object/xattr.h"

enum { MAY_SEARCH = 1, MAY_WRITE = 2, MAY_READ = 4 };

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

static bool permit_has(const struct permit *permit, const struct attr *attr, unsigned want)
{
	return attr->uid == permit->user->uid || acl_permits(attr, want, permit->user);
}

/* ERR_PERMISSION has no reason yet. */
static enum err permit_directory(const struct permit *permit, struct bytes directory, unsigned want)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct attr attr;
	enum err err = permit_attr(permit, directory, &arena, &attr);
	if (err == ERR_OK && !permit_has(permit, &attr, want))
		return ERR_PERMISSION;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static bool permit_shows(const struct permit *permit, struct bytes directory, int64_t revision)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct kv_record marker;
	struct attr attr;
	if (kv_look(permit->plan->view, directory, &arena, &marker) == ERR_OK && marker.mod_revision > revision)
		return false;
	return permit_attr(permit, directory, &arena, &attr) == ERR_OK &&
	       permit_has(permit, &attr, MAY_READ | MAY_SEARCH);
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
		err = permit_say(permit, permit_directory(permit, above, MAY_SEARCH), "search", above);
		if (err == ERR_OK)
			err = permit_guard(permit, above);
	}
	permit->reached = key;
	return err;
}

/* inode(7): with the sticky bit, only the owners of the file and of the directory may remove it. */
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
	bool sticks = (parent.mode & S_ISVTX) && parent.uid != permit->user->uid && attr.uid != permit->user->uid;
	return permit_has(permit, &parent, want) && !sticks ? ERR_OK : ERR_PERMISSION;
}

enum err permit_remove(struct permit *permit, struct bytes key)
{
	return permit->user != NULL
	           ? permit_say(permit, permit_unlink(permit, key, MAY_WRITE | MAY_SEARCH), "remove", key)
	           : ERR_OK;
}

enum err permit_remove_below(struct permit *permit, struct bytes top, struct bytes key)
{
	enum err err = ERR_OK;
	for (size_t size = top.size + 1; size <= key.size && err == ERR_OK && permit->user != NULL; size++) {
		struct bytes name = bytes_of(key.data, size);
		if (size == key.size || tree_is_directory(name))
			err = permit_say(permit, permit_unlink(permit, name, MAY_READ | MAY_WRITE | MAY_SEARCH),
			                 "remove the files in", tree_parent(name));
	}
	return err;
}

enum err permit_add(struct permit *permit, struct bytes key)
{
	if (permit->user == NULL)
		return ERR_OK;
	return permit_say(permit, permit_directory(permit, tree_parent(key), MAY_WRITE | MAY_SEARCH), "create", key);
}

enum err permit_link(struct permit *permit, struct bytes from)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct attr attr;
	if (permit->user == NULL)
		return ERR_OK;
	enum err err = permit_reach(permit, from);
	if (err == ERR_OK)
		err = permit_attr(permit, from, &arena, &attr);
	if (err == ERR_OK && attr.uid != permit->user->uid)
		return permit_say(permit, ERR_PERMISSION, "link to", from);
	return err;
}

/* ---- attributes ---- */

/* Only root has trusted.*: these stay as they were. The lists are checked, and the mode follows the access list. */
static enum err permit_xattrs(struct permit *permit, struct bytes before, struct attr *attr)
{
	struct arena *arena = permit->plan->arena;
	const struct bytes sources[] = {before, attr->xattrs};
	enum err err = ERR_OK;
	attr->xattrs = BYTES_NONE;
	for (size_t at = 0; at < sizeof sources / sizeof *sources; at++) {
		for (struct cursor cursor = cursor_over(sources[at]); err == ERR_OK && cursor.rest.size != 0;) {
			struct bytes name = cursor_sized(&cursor), value = cursor_sized(&cursor);
			const char *text = arena_dup_string(arena, name);
			if (cursor.bad || strlen(text) != name.size)
				return ERR_INVALID;
			if (bytes_have_prefix(name, BYTES_LITERAL("trusted.")) != (at == 0))
				continue;
			if (strcmp(text, ACL_ACCESS) == 0)
				err = acl_set_access(attr, value, arena);
			else if (strcmp(text, ACL_DEFAULT) == 0 && S_ISDIR(attr->mode))
				err = acl_set_default(attr, value, arena);
			else if (xattr_is_kept(text))
				err = xattr_edit(attr->xattrs, name, value, XATTR_SET, arena, &attr->xattrs);
			else
				err = ERR_PERMISSION;
		}
	}
	return err;
}

/* `given`: the group and the set-group-ID bit that the object may have even if the user is no member. */
static enum err permit_own(struct permit *permit, struct bytes key, const struct attr *given, struct attr *attr)
{
	bool is_member = caller_is_of_group(permit->user, attr->gid);
	if (attr->uid != permit->user->uid || (!is_member && attr->gid != given->gid))
		return permit_say(permit, ERR_PERMISSION, "give another owner or group to", key);
	if (!is_member && !(S_ISDIR(attr->mode) && (given->mode & S_ISGID))) /* chmod(2) */
		attr->mode &= ~(uint32_t)S_ISGID;
	return permit_say(permit, permit_xattrs(permit, given->xattrs, attr), "set this attribute of", key);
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
	enum err err = permit_attr(permit, from, permit->plan->arena, &was);
	if (err != ERR_OK)
		return err;
	bool has_type = (was.mode & S_IFMT) == (attr->mode & S_IFMT) && was.rdev == attr->rdev;
	if (has_type && was.uid == permit->user->uid)
		return permit_own(permit, want->key, &was, attr);
	bool is_same = has_type && !S_ISDIR(was.mode) && acl_permits(&was, MAY_READ, permit->user) &&
	               attr_permits_same(&was, attr) && was.mode == attr->mode && was.mtime_ns == attr->mtime_ns &&
	               bytes_equal(was.xattrs, attr->xattrs) &&
	               kv_get(permit->plan->view, from, &arena, &record) == ERR_OK &&
	               bytes_equal(record.value, want->value);
	attr->atime_ns = was.atime_ns;
	return permit_say(permit, is_same ? ERR_OK : ERR_PERMISSION, "both move and change", from);
}

/* Others may only write. That sets the time, and takes the privileges from a program. */
enum err permit_change(struct permit *permit, struct bytes key, struct attr *attr)
{
	struct attr now;
	if (permit->user == NULL)
		return ERR_OK;
	enum err err = permit_attr(permit, key, permit->plan->arena, &now);
	if (err != ERR_OK)
		return err;
	attr->rdev = now.rdev;
	if (now.uid == permit->user->uid)
		return permit_own(permit, key, &now, attr);
	if (S_ISLNK(now.mode) || !acl_permits(&now, MAY_WRITE, permit->user))
		return permit_say(permit, ERR_PERMISSION, "change", key);
	if (!attr_permits_same(&now, attr) || !bytes_equal(now.xattrs, attr->xattrs) || (attr->mode & ~now.mode) != 0)
		return permit_say(permit, ERR_PERMISSION, "change the attributes of", key);
	attr->mode = now.mode & ~(uint32_t)(S_ISREG(now.mode) ? S_ISUID | S_ISGID : 0);
	attr->atime_ns = now.atime_ns;
	attr->mtime_ns = permit->plan->now_ns;
	return ERR_OK;
}
