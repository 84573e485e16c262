/* SPDX-License-Identifier: Apache-2.0 */
/* What a file keeps of its present attributes when an old version replaces it. */
#include "base/problem.h"
#include "store/object/acl.h"
#include "store/object/xattr.h"
#include "store/subtree/match.h"

struct acl_search {
	const struct tree_plan *plan;
	bool has_name, is_locked_out;
};

static uint32_t acl_note_name(void *search, enum idmap_kind kind, uint32_t id)
{
	((struct acl_search *)search)->has_name |= idmap_is_hash(id);
	return id;
}

static uint32_t acl_note_lockout(void *argument, enum idmap_kind kind, uint32_t id)
{
	struct acl_search *search = argument;
	search->is_locked_out |= search->plan->locks_out(kind, id, search->has_name);
	return id;
}

/* Returns whether the old list would lock somebody out, and the present one would not. */
static bool acl_is_worse(const struct tree_making *making, struct bytes name, struct bytes present, struct bytes old)
{
	struct acl_search now = {.plan = making->plan};
	idmap_xattr(acl_note_name, &now, name, present, making->arena);
	struct acl_search then = now;
	idmap_xattr(acl_note_lockout, &now, name, present, making->arena);
	idmap_xattr(acl_note_lockout, &then, name, old, making->arena);
	return then.is_locked_out && !now.is_locked_out;
}

static bool id_is_worse(const struct tree_plan *plan, enum idmap_kind kind, uint32_t present, uint32_t old)
{
	bool has_name = idmap_is_hash(present);
	return plan->locks_out(kind, old, has_name) && !plan->locks_out(kind, present, has_name);
}

/* The mode mirrors three entries of the access list, so a list that stays has to follow the old mode. */
static enum err going_back_keep_owners(const struct tree_making *making, const struct attr *now, struct attr *attr)
{
	const struct bytes names[] = {BYTES_LITERAL(ACL_ACCESS), BYTES_LITERAL(ACL_DEFAULT)};
	const struct attr old = *attr;
	if (id_is_worse(making->plan, IDMAP_USER, now->uid, old.uid))
		attr->uid = now->uid;
	if (id_is_worse(making->plan, IDMAP_GROUP, now->gid, old.gid))
		attr->gid = now->gid;
	bool keeps = attr->uid != old.uid || attr->gid != old.gid;
	for (size_t at = 0; at < sizeof names / sizeof *names; at++) {
		struct bytes present, list;
		if (xattr_find(now->xattrs, names[at], &present) != ERR_OK ||
		    xattr_find(old.xattrs, names[at], &list) != ERR_OK ||
		    !acl_is_worse(making, names[at], present, list))
			continue;
		TRY(xattr_edit(attr->xattrs, names[at], present, XATTR_CHANGE, making->arena, &attr->xattrs));
		acl_follow_mode(attr, making->arena);
		keeps = true;
	}
	making->plan->kept_owners += keeps;
	return ERR_OK;
}

/* BIND and other programs load a file only if it is newer than the one that they have. A key without an attr shows the
 * time of its last change anyway. */
enum err tree_go_back(const struct tree_making *making, struct kv_record *wanted)
{
	struct attr now, attr;
	if (making->now == NULL || wanted->attr.size == 0)
		return ERR_OK;
	TRY(tree_attr(making->now, &now));
	TRY(tree_attr(wanted, &attr));
	bool is_same = (now.mode & S_IFMT) == (attr.mode & S_IFMT) && bytes_equal(making->now->value, wanted->value);
	if (!tree_is_directory(wanted->key))
		attr.mtime_ns = is_same ? now.mtime_ns : making->plan->now_ns;
	if (making->plan->locks_out != NULL)
		TRY(going_back_keep_owners(making, &now, &attr));
	wanted->attr = attr_encode(&attr, making->arena);
	wanted->attr_is_older = false;
	return ERR_OK;
}
