/* SPDX-License-Identifier: Apache-2.0 */
/* Requests that create an object at once: mknod, mkdir, symlink, and CREATE with O_EXCL (see op_create.c). */
#include "fs/op/op_make.h"

#include "fs/op/entry.h"
#include "fs/call/call.h"
#include "fs/stage/stage.h"
#include "fs/op/moved.h"
#include "fs/op/new_owner.h"
#include "fs/op/op.h"
#include "store/object/sync_owner.h"

void make_set_owner(struct make *make, const struct call *call)
{
	const struct fuse_ctx *context = fuse_req_ctx(call->req);
	struct new_owner owner = {.fs = call->fs, .req = call->req};
	make->uid = new_owner_translate(&owner, IDMAP_USER, context->uid);
	make->gid = new_owner_translate(&owner, IDMAP_GROUP, context->gid);
}

enum verdict make_plan(struct call *call, const struct make *make, struct kv_view *view, struct plan *plan)
{
	struct object directory;
	struct dentry dentry;
	struct attr parent;
	enum verdict verdict = call_directory(call, view, 0, &directory);
	if (verdict == VERDICT_GO)
		verdict = dentry_read(view, &directory, call->name, &call->scratch, &dentry);
	if (verdict != VERDICT_GO)
		return verdict;
	if (object_attr(&directory, &parent) != ERR_OK)
		return VERDICT_UNREADABLE;
	struct attr_new new = {.mode = make->mode,
	                       .uid = make->uid,
	                       .gid = make->gid,
	                       .rdev = make->rdev,
	                       .umask = call->umask,
	                       .now_ns = fs_now_ns(call->fs)};
	struct attr attr = attr_of_new(&new, &parent, &call->scratch);
	sync_owner_pass_on(view, dentry.file_key, moved_id(call), &call->scratch, &attr);
	struct plan_make object = {
	    .kind = make->kind, .id = make->id, .value = make->value, .attr = attr_encode(&attr, &call->scratch)};
	return plan_make(plan, &dentry, &object);
}

struct make_call {
	struct call call;
	struct make make;
};

/* Creates a folder, which only this mount has, without the cluster. */
static enum verdict make_folder(struct call *call, struct kv_view *view, struct bytes beginning)
{
	struct folder_place place = {call->nodes[0], beginning};
	struct node *node;
	if (!call->fresh) /* the call comes again after a barrier */
		return VERDICT_DONE;
	enum verdict verdict = folder_find(call->fs, view, &place, &call->scratch, &node);
	if (verdict == VERDICT_GO)
		node_unpin(call->fs->nodes, node);
	if (verdict != VERDICT_ABSENT)
		return verdict == VERDICT_GO ? VERDICT_EXISTS : verdict;
	call->nodes[1] = folder_make(call->fs, &place);
	return VERDICT_DONE;
}

static enum verdict make_any_plan(struct call *call, struct kv_view *view, struct plan *plan)
{
	struct filename_meaning meaning = filename_parse(call->name, &call->scratch);
	if (meaning.kind == FILENAME_FOLDER && CALL_AS(make_call, call)->make.kind == NOTE_MKDIR)
		return make_folder(call, view, meaning.segment);
	return make_plan(call, &CALL_AS(make_call, call)->make, view, plan);
}

/* Others have removed or moved the new directory already, and its id is unknown. The caller gets one that is gone. */
static int make_find_vanished(struct call *call)
{
	struct fs *fs = call->fs;
	node_unpin(fs->nodes, call->nodes[CALL_NODES_MAX - 1]);
	call->nodes[CALL_NODES_MAX - 1] = call->found.node =
	    node_expect(fs->nodes, replica_new_id(fs->replica), S_IFDIR);
	return verdict_errno(entry_stat_now(fs, call->found.node, &call->scratch, &call->found.stat));
}

static void make_finish(struct call *call, int error)
{
	bool is_made = error == 0 && call->revision != 0;
	if (error == 0)
		error = entry_find_made(call, 0, call->name, call->nodes[MAKE_NODE]);
	if (is_made && CALL_AS(make_call, call)->make.kind == NOTE_MKDIR &&
	    (error != 0 || !S_ISDIR(call->found.stat.st_mode)))
		error = make_find_vanished(call);
	if (error == 0)
		reply_entry(call, node_id(call->nodes[0]), call->name);
	else
		fuse_reply_err(call->req, error);
}

static const struct call_kind make_kind = {.need = REQUEST_CHANGE,
                                           .size = sizeof(struct make_call),
                                           .commits_first = commit_first_names,
                                           .plan = make_any_plan,
                                           .finish = make_finish};

static void make(fuse_req_t req, fuse_ino_t parent, const char *name, const struct make *asked)
{
	struct fs *fs = fs_of(req);
	struct call *call = call_new(fs, req, &make_kind);
	if (!call_take_node(call, 0, parent))
		return;
	call->name = arena_dup_string(&call->arena, bytes_of_string(name));
	struct make *make = &CALL_AS(make_call, call)->make;
	*make = *asked;
	make_set_owner(make, call);
	/* The store gives a directory its id. */
	make->id = asked->kind == NOTE_MKDIR ? 0 : replica_new_id(fs->replica);
	if (make->id != 0)
		call->nodes[MAKE_NODE] = node_expect(fs->nodes, make->id, make->mode);
	if (asked->value.data)
		make->value = arena_dup(&call->arena, asked->value);
	call_park(call, 0, parent);
	call_run(call);
}

void op_mknod(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, dev_t rdev)
{
	make(req, parent, name, &(struct make){.kind = NOTE_MKNOD, .mode = mode, .rdev = rdev});
}

void op_mkdir(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode)
{
	make(req, parent, name, &(struct make){.kind = NOTE_MKDIR, .mode = S_IFDIR | mode});
}

void op_symlink(fuse_req_t req, const char *target, fuse_ino_t parent, const char *name)
{
	make(req, parent, name,
	     &(struct make){.kind = NOTE_SYMLINK, .mode = S_IFLNK | 0777, .value = bytes_of_string(target)});
}
