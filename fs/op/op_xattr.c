/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Extended attributes. user.* and trusted.* are stored with the file. user.etcfs.* are facts from the store, and
 * read-only except for user.etcfs.ttl (op_ttl.c). Access control lists are in op_acl.c; security.* has no values.
 */
#include <errno.h>
#include <inttypes.h>
#include <sys/xattr.h>

#include "fs/call/call.h"
#include "fs/op/op.h"
#include "fs/op/op_lock.h"
#include "fs/op/op_ttl.h"
#include "fs/stage/stage.h"
#include "store/object/xattr.h"

/* ---- reading ---- */

static enum verdict xattr_object(struct call *call, struct kv_view *view, struct object *object)
{
	struct attr attr = {0};
	enum verdict verdict = fs_object(call->fs, view, call->nodes[0], &call->scratch, object);
	struct stage *orphan = verdict == VERDICT_STALE ? remains_find(call->fs, call->nodes[0]) : NULL;
	if (!orphan || !stage_attr(orphan, &attr, &call->scratch))
		return verdict;
	*object = (struct object){.record.attr = attr_encode(&attr, &call->scratch)};
	return VERDICT_GO;
}

static enum verdict getxattr_look(struct call *call, struct kv_view *view)
{
	struct object object;
	enum verdict verdict = xattr_object(call, view, &object);
	return verdict == VERDICT_GO
	           ? object_xattr(&object, call->name, &call->scratch, &CALL_AS(xattr_call, call)->answer)
	           : verdict;
}

static enum verdict listxattr_look(struct call *call, struct kv_view *view)
{
	struct object object;
	enum verdict verdict = xattr_object(call, view, &object);
	return verdict == VERDICT_GO
	           ? object_xattr_names(&object, call->caller.uid, &call->scratch, &CALL_AS(xattr_call, call)->answer)
	           : verdict;
}

static const struct call_kind getxattr_kind = {.need = REQUEST_READ,
                                               .is_leased = true,
                                               .size = sizeof(struct xattr_call),
                                               .commits_first = commit_first_node_to_read,
                                               .look = getxattr_look,
                                               .finish = reply_found_xattr};
static const struct call_kind listxattr_kind = {.need = REQUEST_READ,
                                                .is_leased = true,
                                                .size = sizeof(struct xattr_call),
                                                .commits_first = commit_first_node_to_read,
                                                .look = listxattr_look,
                                                .finish = reply_found_xattr};

static void lock_resume(struct call *call, int error)
{
	if (error != 0)
		call_finish(call, EIO);
	else
		call_work(call);
}

static enum verdict replay_pending_look(struct call *call, struct kv_view *view)
{
	bool is_pending = replay_is_pending_above(call->fs->replay, call->nodes[0], &call->scratch);
	CALL_AS(xattr_call, call)->answer = bytes_of_string(is_pending ? "1" : "0");
	return VERDICT_GO;
}

/* The attributes that come from the locks and the replay of this node. All others come from the store. */
static const struct {
	const char *name;
	struct call_kind kind;
} xattr_of_node[] = {
    {XATTR_ETCFS "lock_token",
     {.need = REQUEST_NO_BARRIER,
      .size = sizeof(struct xattr_call),
      .look = op_lock_token,
      .finish = reply_found_xattr}},
    {XATTR_ETCFS "lock_left",
     {.need = REQUEST_NO_BARRIER,
      .size = sizeof(struct xattr_call),
      .look = op_lock_left,
      .finish = reply_found_xattr}},
    {XATTR_ETCFS "events_pending",
     {.need = REQUEST_NO_BARRIER,
      .size = sizeof(struct xattr_call),
      .look = replay_pending_look,
      .finish = reply_found_xattr}},
};

static const struct call_kind *getxattr_kind_of(const char *name)
{
	for (size_t i = 0; i < sizeof xattr_of_node / sizeof *xattr_of_node; i++)
		if (strcmp(name, xattr_of_node[i].name) == 0)
			return &xattr_of_node[i].kind;
	return &getxattr_kind;
}

/* The error for an attribute that no file has. ls(1) asks each file for its SELinux label until it gets EOPNOTSUPP. The
 * kernel asks for others itself, such as security.capability, and expects ENODATA. */
static int xattr_absence(const char *name)
{
	bool is_security = bytes_have_prefix(bytes_of_string(name), BYTES_LITERAL("security."));
	return is_security && strcmp(name, "security.selinux") != 0 ? ENODATA : EOPNOTSUPP;
}

void op_getxattr(fuse_req_t req, fuse_ino_t id, const char *name, size_t size)
{
	if (op_acl_get(req, id, name, size))
		return;
	if (!xattr_is_kept(name) && !xattr_is_etcfs(name)) {
		fuse_reply_err(req, xattr_absence(name));
		return;
	}
	if (folder_is(id) && xattr_is_etcfs(name)) { /* the answer would be the key of the folder's directory */
		fuse_reply_err(req, ENODATA);
		return;
	}
	if (strcmp(name, OP_TTL_NAME) == 0) {
		op_ttl_get(req, id, size);
		return;
	}
	struct call *call = call_new(fs_of(req), req, getxattr_kind_of(name));
	if (call->kind != &getxattr_kind)
		call->resume = lock_resume;
	call->name = arena_dup_string(&call->arena, bytes_of_string(name));
	CALL_AS(xattr_call, call)->size = size;
	call_start(call, id);
}

void op_listxattr(fuse_req_t req, fuse_ino_t id, size_t size)
{
	struct call *call = call_new(fs_of(req), req, &listxattr_kind);
	CALL_AS(xattr_call, call)->size = size;
	call_start(call, id);
}

/* ---- changing ---- */

struct setxattr_call {
	struct call call;
	struct bytes value;
	enum xattr_mode mode;
};

static enum verdict setxattr_edit(struct call *call, struct attr *attr)
{
	const struct setxattr_call *asked = CALL_AS(setxattr_call, call);
	enum err err = xattr_edit(attr->xattrs, bytes_of_string(call->name), asked->value, asked->mode, &call->scratch,
	                          &attr->xattrs);
	return err == ERR_OK          ? VERDICT_GO
	       : err == ERR_EXISTS    ? VERDICT_EXISTS
	       : err == ERR_NOT_FOUND ? VERDICT_NO_ATTRIBUTE
	       : err == ERR_TOO_LARGE ? VERDICT_NO_SPACE
	                              : VERDICT_UNREADABLE;
}

/* Changes an orphan, and only once: a plan that proposes nothing runs again after a barrier, unless one came before
 * it. */
static enum verdict setxattr_orphan(struct call *call, struct stage *orphan)
{
	struct attr attr = {0};
	if (!call->fresh || !stage_attr(orphan, &attr, &call->scratch))
		return VERDICT_STALE;
	enum verdict verdict = setxattr_edit(call, &attr);
	if (verdict == VERDICT_GO)
		stage_keep_attr(orphan, &attr);
	return verdict == VERDICT_GO ? VERDICT_DONE : verdict;
}

static enum verdict setxattr_plan(struct call *call, struct kv_view *view, struct plan *plan)
{
	struct object object;
	struct attr attr;
	enum verdict verdict = fs_object(call->fs, view, call->nodes[0], &call->scratch, &object);
	struct stage *orphan = verdict == VERDICT_STALE ? remains_find(call->fs, call->nodes[0]) : NULL;
	if (orphan)
		return setxattr_orphan(call, orphan);
	if (verdict == VERDICT_GO)
		verdict = object_attr(&object, &attr) == ERR_OK ? setxattr_edit(call, &attr) : VERDICT_UNREADABLE;
	if (verdict != VERDICT_GO)
		return verdict;
	attr.ctime_ns = fs_now_ns(call->fs);
	if (object.is_directory)
		attr.tree_revision = object.directory.changed_revision;
	return still_open_mark(call, plan_attr(plan, &object, &attr));
}

static const struct call_kind setxattr_kind = {.need = REQUEST_CHANGE,
                                               .size = sizeof(struct setxattr_call),
                                               .commits_first = commit_first_node,
                                               .plan = setxattr_plan,
                                               .end = still_open_end};

struct setxattr {
	const char *name;
	struct bytes value;
	enum xattr_mode mode;
};

static void setxattr_run(fuse_req_t req, fuse_ino_t id, const struct setxattr *asked)
{
	if (folder_is(id)) { /* see op_setattr() */
		fuse_reply_err(req, 0);
		return;
	}
	if (op_acl_set(req, id, asked->name, asked->value))
		return;
	if (strcmp(asked->name, "user.") == 0 || strcmp(asked->name, "trusted.") == 0) {
		fuse_reply_err(req, EINVAL);
		return;
	}
	if (strcmp(asked->name, OP_TTL_NAME) == 0) {
		if (asked->mode == XATTR_TAKE)
			op_ttl_clear(req, id);
		else
			op_ttl_set(req, id, asked->value);
		return;
	}
	if (!xattr_is_kept(asked->name)) {
		fuse_reply_err(req, xattr_is_etcfs(asked->name) ? EPERM : EOPNOTSUPP);
		return;
	}
	struct call *call = call_new(fs_of(req), req, &setxattr_kind);
	call->name = arena_dup_string(&call->arena, bytes_of_string(asked->name));
	CALL_AS(setxattr_call, call)->value = arena_dup(&call->arena, asked->value);
	CALL_AS(setxattr_call, call)->mode = asked->mode;
	call_start(call, id);
}

void op_setxattr(fuse_req_t req, fuse_ino_t id, const char *name, const char *value, size_t size, int flags)
{
	enum xattr_mode mode = flags == XATTR_CREATE ? XATTR_MAKE : flags == XATTR_REPLACE ? XATTR_CHANGE : XATTR_SET;
	setxattr_run(req, id, &(struct setxattr){name, bytes_of(value, size), mode});
}

void op_removexattr(fuse_req_t req, fuse_ino_t id, const char *name)
{
	setxattr_run(req, id, &(struct setxattr){name, BYTES_NONE, XATTR_TAKE});
}
