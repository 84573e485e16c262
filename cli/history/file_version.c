/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/file_version.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "base/proto.h"

#define ACL_NAME BYTES_LITERAL("system.posix_acl_access")

static const Etcfs__Control__TreeEntry no_entry = ETCFS__CONTROL__TREE_ENTRY__INIT;
const struct file_version file_version_absent = {.entry = &no_entry};

static Etcfs__Control__Xattr *xattr_of(const struct file_version *version, struct bytes name)
{
	for (size_t at = 0; at < version->entry->n_xattrs; at++)
		if (bytes_equal(proto_bytes(version->entry->xattrs[at]->name), name))
			return version->entry->xattrs[at];
	return NULL;
}

static bool xattr_is_same(const struct file_version *one, const struct file_version *other, struct bytes name)
{
	const Etcfs__Control__Xattr *left = xattr_of(one, name), *right = xattr_of(other, name);
	return left == NULL || right == NULL ? left == right
	                                     : bytes_equal(proto_bytes(left->value), proto_bytes(right->value));
}

static int xattr_order(const void *one, const void *other)
{
	const Etcfs__Control__Xattr *const *left = one, *const *right = other;
	return bytes_compare(proto_bytes((*left)->name), proto_bytes((*right)->name));
}

bool file_has_same_xattrs(const struct file_version *one, const struct file_version *other)
{
	for (size_t at = 0; at < one->entry->n_xattrs; at++)
		if (!xattr_is_same(one, other, proto_bytes(one->entry->xattrs[at]->name)))
			return false;
	return one->entry->n_xattrs == other->entry->n_xattrs;
}

bool file_has_same_acl(const struct file_version *one, const struct file_version *other)
{
	return xattr_is_same(one, other, ACL_NAME);
}

bool file_has_same_content(const struct file_version *one, const struct file_version *other)
{
	const Etcfs__Control__TreeEntry *left = one->entry, *right = other->entry;
	return (left->mode & S_IFMT) == (right->mode & S_IFMT) && !left->too_old && !right->too_old &&
	       left->details->device == right->details->device &&
	       bytes_equal(proto_bytes(left->details->digest), proto_bytes(right->details->digest));
}

/* The mode mirrors some entries of the access control list, so the two are only ever reverted together. */
static bool file_has_same_permissions(const struct file_version *one, const struct file_version *other)
{
	return (one->entry->mode & ALLPERMS) == (other->entry->mode & ALLPERMS) && file_has_same_acl(one, other);
}

static bool file_has_same_user(const struct file_version *one, const struct file_version *other)
{
	return one->entry->uid == other->entry->uid;
}

static bool file_has_same_group(const struct file_version *one, const struct file_version *other)
{
	return one->entry->gid == other->entry->gid;
}

static bool file_has_same_attributes(const struct file_version *one, const struct file_version *other)
{
	return one->entry->mode == other->entry->mode && file_has_same_user(one, other) &&
	       file_has_same_group(one, other) && file_has_same_xattrs(one, other);
}

bool file_is_same(const struct file_version *one, const struct file_version *other)
{
	if (!file_exists(one) || !file_exists(other))
		return file_is_absent(one) && file_is_absent(other);
	return one->entry == other->entry ||
	       (file_has_same_content(one, other) && file_has_same_attributes(one, other));
}

/* Returns the entry from which the undo takes one attribute, or NULL for a conflict. */
static const Etcfs__Control__TreeEntry *versions_choose(const struct file_versions *versions,
                                                        bool (*is_same)(const struct file_version *one,
                                                                        const struct file_version *other))
{
	if (is_same(&versions->before, &versions->after))
		return versions->now.entry;
	bool is_clean = is_same(&versions->now, &versions->after) || is_same(&versions->now, &versions->before);
	return is_clean ? versions->before.entry : NULL;
}

static bool versions_revert_xattrs(const struct file_versions *versions, struct arena *arena,
                                   Etcfs__Control__TreeEntry *result)
{
	const struct file_version *before = &versions->before, *after = &versions->after, *now = &versions->now;
	result->xattrs = arena_zero(arena, now->entry->n_xattrs + before->entry->n_xattrs + 1, sizeof(void *));
	for (size_t at = 0; at < now->entry->n_xattrs; at++) {
		struct bytes name = proto_bytes(now->entry->xattrs[at]->name);
		if (xattr_is_same(before, after, name))
			result->xattrs[result->n_xattrs++] = now->entry->xattrs[at];
		else if (!xattr_is_same(now, after, name) && !xattr_is_same(now, before, name))
			return false;
	}
	for (size_t at = 0; at < before->entry->n_xattrs; at++) {
		struct bytes name = proto_bytes(before->entry->xattrs[at]->name);
		if (xattr_is_same(before, after, name))
			continue;
		if (xattr_of(after, name) != NULL && xattr_of(now, name) == NULL)
			return false;
		result->xattrs[result->n_xattrs++] = before->entry->xattrs[at];
	}
	qsort(result->xattrs, result->n_xattrs, sizeof(void *), xattr_order);
	return true;
}

bool file_revert_attributes(const struct file_versions *versions, const struct file_version *content,
                            struct arena *arena, struct file_version *ret_version)
{
	const Etcfs__Control__TreeEntry *permissions = versions_choose(versions, file_has_same_permissions);
	const Etcfs__Control__TreeEntry *user = versions_choose(versions, file_has_same_user);
	const Etcfs__Control__TreeEntry *group = versions_choose(versions, file_has_same_group);
	Etcfs__Control__TreeEntry *entry = control_copy(&no_entry.base, arena);
	if (permissions == NULL || user == NULL || group == NULL || !versions_revert_xattrs(versions, arena, entry))
		return false;
	entry->mode = (content->entry->mode & S_IFMT) | (permissions->mode & ALLPERMS);
	entry->uid = user->uid;
	entry->gid = group->gid;
	entry->details = control_copy(&content->entry->details->base, arena);
	struct file_version result = *content;
	result.entry = entry;
	/* A chmod or chown closes a key to etcd's clients. They get it back only if all its attributes are reverted. */
	const struct file_version *model =
	    file_has_same_attributes(&result, &versions->now) ? &versions->now : &versions->before;
	bool is_like_model = file_has_same_attributes(&result, model);
	entry->details->bare = is_like_model && model->entry->details->bare;
	entry->details->open = is_like_model && model->entry->details->open;
	*ret_version = result;
	return true;
}
