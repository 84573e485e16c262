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

/* Whether the file that last had the name, before it was deleted, had other content. */
static enum err going_back_follows_other(const struct tree_making *making, const struct kv_record *wanted,
                                         bool *ret_follows)
{
	struct kv_view *view = making->plan->view;
	struct kv_record last;
	int64_t deleted;
	TRY(kv_last_change(view, (struct kv_range){.start = wanted->key}, kv_view_revision(view), &deleted));
	enum err err = deleted > 1 ? kv_get_at(view, wanted->key, deleted - 1, making->arena, &last) : ERR_NOT_FOUND;
	*ret_follows = err == ERR_OK && !bytes_equal(last.value, wanted->value);
	return err == ERR_NOT_FOUND || err == ERR_COMPACTED ? ERR_OK : err;
}

/* BIND and other programs load a file only if it is newer than the one that they have, even if that one has been
 * deleted since. A key without an attr shows the time of its last change anyway. */
enum err tree_go_back(const struct tree_making *making, struct kv_record *wanted)
{
	const struct kv_record *present = making->now;
	bool is_file = !tree_is_directory(wanted->key), is_replaced = false;
	struct attr now, attr;
	if (wanted->attr.size == 0)
		return ERR_OK;
	TRY(tree_attr(wanted, &attr));
	if (present == NULL && is_file)
		TRY(going_back_follows_other(making, wanted, &is_replaced));
	if (present != NULL) {
		TRY(tree_attr(present, &now));
		is_replaced =
		    (now.mode & S_IFMT) != (attr.mode & S_IFMT) || !bytes_equal(present->value, wanted->value);
		attr.mtime_ns = is_file ? now.mtime_ns : attr.mtime_ns;
	}
	if (is_replaced)
		attr.mtime_ns = making->plan->now_ns;
	if (present != NULL && making->plan->locks_out != NULL)
		TRY(going_back_keep_owners(making, &now, &attr));
	wanted->attr = attr_encode(&attr, making->arena);
	wanted->attr_is_older = false;
	return ERR_OK;
}
