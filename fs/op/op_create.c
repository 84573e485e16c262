/* SPDX-License-Identifier: Apache-2.0 */
/*
 * CREATE: open(2) with O_CREAT, for a name that the kernel found free. With O_EXCL, the file is created in the cluster
 * before the answer. Without O_EXCL, the new file is staged, and committed with its first content, so that no other
 * node sees it empty.
 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "fs/call/call.h"
#include "fs/op/entry.h"
#include "fs/op/moved.h"
#include "fs/op/op.h"
#include "fs/op/op_file.h"
#include "fs/op/op_make.h"
#include "fs/op/space.h"
#include "fs/stage/stage.h"
#include "store/object/acl.h"
#include "store/object/sync_owner.h"
#include "store/object/top.h"

struct create_call {
	struct call call;
	struct make make;
};

static void create_reply(struct call *call)
{
	struct fs *fs = call->fs;
	struct fuse_entry_param param = reply_param(call, node_id(call->nodes[0]), call->name, &call->found);
	struct handle *handle = call->handle;
	handle->opener = call->thread;
	handle_claim(fs, handle, call->caller.uid);
	call->info.fh = handle->number;
	call->info.direct_io = handle->past_cache;
	call->handle = NULL;
	cache_opened(fs->cache, call->found.node, 0); /* its thread is writing files, not reading them */
	cache_drop_paged(fs->cache, call->found.node);
	node_count_lookup(fs->nodes, call->found.node);
	if (kernel_reply_create(call->req, &param, &call->info) == 0)
		return;
	node_forget(fs->nodes, param.ino, 1);
	handle_free(fs, handle);
}

static void create_finish(struct call *call, int error)
{
	if (error == 0)
		create_reply(call);
	else
		fuse_reply_err(call->req, error);
}

/* ---- a file that another program created after the kernel's lookup ---- */

/* Forgets the result of an earlier look at the name. */
static void create_forget(struct call *call)
{
	if (call->handle)
		handle_free(call->fs, call->handle);
	call->handle = NULL;
	node_unpin(call->fs->nodes, call->nodes[CALL_NODES_MAX - 1]);
	call->nodes[CALL_NODES_MAX - 1] = NULL;
}

/* The kernel checks no permission of a file that it believes to be new. */
static bool create_may_open(struct call *call, struct kv_view *view)
{
	struct fs *fs = call->fs;
	struct object object;
	struct caller caller;
	struct attr attr = {0};
	if (call->caller.uid == 0)
		return true;
	bool is_known = fs_object(fs, view, call->found.node, &call->scratch, &object) == VERDICT_GO &&
	                object_attr(&object, &attr) == ERR_OK;
	is_known = stage_attr(stage_of(fs, call->found.node), &attr, &call->scratch) || is_known;
	int access = call->info.flags & O_ACCMODE;
	unsigned want = (access != O_WRONLY ? R_OK : 0) | (access != O_RDONLY || call->info.flags & O_TRUNC ? W_OK : 0);
	return is_known && !call_is_canceled(call) && fs_caller(call->req, &call->scratch, &caller) &&
	       acl_permits(&attr, want, &caller);
}

/* Opens the file, as open(2) without O_EXCL does. ABSENT: there is none. If the object cannot be opened here, the
 * kernel walks the path again and decides itself. */
static enum verdict create_open(struct call *call, struct kv_view *view)
{
	enum verdict verdict = entry_find(call->fs, view, call->nodes[0], call->name, &call->scratch, &call->found);
	if (verdict != VERDICT_GO)
		return verdict == VERDICT_STALE ? VERDICT_ABSENT : verdict;
	if (call->nodes[CALL_NODES_MAX - 1] != call->found.node)
		create_forget(call);
	else
		node_unpin(call->fs->nodes, call->found.node); /* both looks pinned it */
	call->nodes[CALL_NODES_MAX - 1] = call->found.node;
	if (S_ISDIR(call->found.stat.st_mode))
		return VERDICT_IS_DIRECTORY;
	bool is_file = S_ISREG(call->found.stat.st_mode);
	if (is_file && create_may_open(call, view))
		return file_open(call, view, call->found.node);
	if (call_gone(call, 0) == VERDICT_STALE)
		return VERDICT_STALE;
	return is_file ? VERDICT_FORBIDDEN : VERDICT_EXISTS;
}

/* ---- at once ---- */

static enum verdict create_now_plan(struct call *call, struct kv_view *view, struct plan *plan)
{
	enum verdict verdict = make_plan(call, &CALL_AS(create_call, call)->make, view, plan);
	if (verdict != VERDICT_EXISTS || call->info.flags & O_EXCL || !call->fresh)
		return verdict;
	verdict = create_open(call, view);
	if (verdict == VERDICT_ABSENT) /* the name is reserved for a hidden directory */
		return VERDICT_EXISTS;
	return verdict == VERDICT_GO ? VERDICT_DONE : verdict;
}

/* Others may have removed the new file already: then the handle has its remains. */
static int create_open_made(struct call *call)
{
	create_forget(call);
	int error = entry_find_made(call, 0, call->name, call->nodes[MAKE_NODE]);
	if (error != 0)
		return error;
	call->handle = handle_new_file(call->fs, call->found.node, call->info.flags);
	stage_created_excl(call->handle, call->thread, call->info.flags);
	return stage_recover(call->handle->stage, &call->scratch) == VERDICT_GO ? 0 : ENOENT;
}

static void create_now_finish(struct call *call, int error)
{
	create_finish(call, error == 0 && call->revision != 0 ? create_open_made(call) : error);
}

static void create_now_end(struct call *call, int error)
{
	file_end(call, error);
	still_open_track(call, call->nodes[MAKE_NODE]);
}

static const struct call_kind create_now_kind = {.need = REQUEST_CHANGE,
                                                 .size = sizeof(struct create_call),
                                                 .commits_first = commit_first_names,
                                                 .plan = create_now_plan,
                                                 .finish = create_now_finish,
                                                 .end = create_now_end};

/* ---- staged ---- */

static enum verdict create_stage(struct call *call, struct kv_view *view, const struct object *directory,
                                 const struct dentry *dentry)
{
	struct fs *fs = call->fs;
	struct attr parent;
	if (object_attr(directory, &parent) != ERR_OK)
		return VERDICT_UNREADABLE;
	enum verdict allowed = plan_check_name(dentry, false);
	if (allowed != VERDICT_GO)
		return allowed;
	const struct make *make = &CALL_AS(create_call, call)->make;
	struct attr_new new = {.mode = make->mode,
	                       .uid = call->caller.uid,
	                       .gid = call->caller.gid,
	                       .umask = call->umask,
	                       .now_ns = fs_now_ns(fs)};
	struct attr attr = attr_of_new(&new, &parent, &call->scratch);
	sync_owner_pass_on(view, dentry->file_key, moved_id(call), &call->scratch, &attr);
	struct node_place place = {.parent = call->nodes[0],
	                           .segment = dentry->segment,
	                           .record_id = make->id,
	                           .view_revision = kv_view_revision(view)};
	struct call_found found = {.stat.st_ino = kv_id_inode(make->id)};
	struct kv_put put = {.key = dentry->file_key, .attr = attr_encode(&attr, &call->scratch)};
	if (call->caller.uid != 0 && top_is_reserved(put.key)) /* few programs would notice if only close() failed */
		return VERDICT_FORBIDDEN;
	enum verdict verdict = space_check(call, view, &put);
	if (verdict != VERDICT_GO)
		return verdict;
	if (node_stage(fs->nodes, &place, &found.node) != ERR_OK)
		return VERDICT_AGAIN;
	node_set_staging(fs->nodes, place.parent, (struct node_staging){new.now_ns, place.view_revision});
	create_forget(call);
	call->found = found;
	call->nodes[CALL_NODES_MAX - 1] = found.node;
	/* Creating is a change, too: close(2) saves the file, even if it was opened only for reading. */
	call->handle = handle_new_file(fs, found.node, (call->info.flags & ~O_ACCMODE) | O_RDWR);
	struct caller creator;
	bool has_groups = !call_is_canceled(call) && fs_caller(call->req, &call->scratch, &creator);
	stage_set_creator(call->handle->stage, has_groups ? &creator : &call->caller);
	stage_create(call->handle->stage, &attr, call->thread, call->info.flags);
	stage_stat(call->handle->stage, &call->found.stat);
	return VERDICT_GO;
}

static enum verdict create_look(struct call *call, struct kv_view *view)
{
	struct object directory;
	struct dentry dentry;
	enum verdict verdict = create_open(call, view);
	if (verdict != VERDICT_ABSENT)
		return verdict;
	verdict = call_directory(call, view, 0, &directory);
	if (verdict == VERDICT_GO)
		verdict = dentry_read(view, &directory, call->name, &call->scratch, &dentry);
	return verdict == VERDICT_GO ? create_stage(call, view, &directory, &dentry) : verdict;
}

static const struct call_kind create_kind = {.need = REQUEST_OPEN_FOR_WRITE,
                                             .is_leased = true,
                                             .size = sizeof(struct create_call),
                                             .look = create_look,
                                             .finish = create_finish,
                                             .end = file_end};

void op_create(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, struct fuse_file_info *info)
{
	struct fs *fs = fs_of(req);
	AUTO_ARENA struct arena names = {0};
	/* With an id from this node, a file has an identity before it is committed. A value next to a directory is
	 * created at once: its name may be valid only while that directory exists. */
	uint64_t id = replica_new_id(fs->replica);
	bool is_value = filename_parse(name, &names).kind == FILENAME_SHADOWED;
	bool now = info->flags & O_EXCL || is_value || replay_is_pending(fs->replay, parent, name);
	struct call *call = call_new(fs, req, now ? &create_now_kind : &create_kind);
	if (!call_take_node(call, 0, parent))
		return;
	call->name = arena_dup_string(&call->arena, bytes_of_string(name));
	enum note_kind open_kind = (info->flags & O_ACCMODE) != O_RDONLY ? NOTE_CREATE_WRITING : NOTE_CREATE_OPEN;
	CALL_AS(create_call, call)->make =
	    (struct make){.kind = now ? open_kind : NOTE_CREATE, .mode = S_IFREG | (mode & ~(mode_t)S_IFMT), .id = id};
	if (now)
		call->nodes[MAKE_NODE] = node_expect(fs->nodes, id, S_IFREG);
	call->info = *info;
	call_park(call, 0, parent);
	call_run(call);
}
