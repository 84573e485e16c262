/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/op/stand_in.h"

#include <string.h>

#include "base/clock.h"
#include "base/idmap.h"
#include "fs/stage/stage.h"

static uint64_t place_hash(uint64_t directory, const char *name)
{
	return hash_bytes(HASH_START ^ directory, bytes_of_string(name)) | 1;
}

static bool file_was_written_by_caller(struct call *call, const struct object *file)
{
	struct node *inode = node_find_record(call->fs->nodes, file->record.id);
	struct stage *stage = inode != NULL ? node_get_stage(call->fs->nodes, inode) : NULL;
	bool is_own = stage != NULL && stage_writer(stage) == call->thread;
	node_unpin(call->fs->nodes, inode);
	return is_own;
}

/* A copy of a key with a time to live would never expire. A copy of a key that any etcd client could write would look
 * like a file of its owner, which sync trusts. */
bool stand_in_may_follow(struct call *call, const struct object *file)
{
	struct attr attr;
	const struct kv_record *record = &file->record;
	if (record->value.size == 0 || record->lease != 0 || record->is_open || object_attr(file, &attr) != ERR_OK ||
	    !S_ISREG(attr.mode))
		return false;
	if (call->new_name == NULL)
		return !file_was_written_by_caller(call, file);
	/* After a rename, the stand-in is a second file of that owner, which other users must not be able to create. An
	 * editor moves its own last save aside, but only to a backup name. */
	bool is_owner = idmap_local(&idmap_of_cluster, IDMAP_USER, call->caller.uid) ==
	                idmap_local(&idmap_of_cluster, IDMAP_USER, attr.uid);
	return (call->caller.uid == 0 || is_owner) &&
	       (call->new_name[strlen(call->new_name) - 1] == '~' || !file_was_written_by_caller(call, file));
}

void stand_in_note_removal(const struct call *call)
{
	struct fs *fs = call->fs;
	last_nodes_set(&fs->last_removed_name, call->thread, place_hash(node_id(call->nodes[0]), call->name));
	last_nodes_set(&fs->last_removed_revision, call->thread, (uint64_t)call->revision);
}

int64_t stand_in_take_removal(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct fs *fs = fs_of(req);
	int32_t thread = fuse_req_ctx(req)->pid;
	if (!last_nodes_is(&fs->last_removed_name, thread, place_hash(parent, name)))
		return 0;
	last_nodes_forget(&fs->last_removed_name, thread);
	const struct last_nodes_thread removal = last_nodes_get(&fs->last_removed_revision, thread);
	bool is_recent = clock_steady_ns() - removal.set_ns <= STAND_IN_MS * CLOCK_NS_PER_MS;
	return is_recent ? (int64_t)removal.node : 0;
}

static enum err stand_in_read(const struct stand_in *stand_in, struct kv_view *view, struct bytes key,
                              struct arena *arena, struct kv_record *ret_record)
{
	int64_t changed;
	TRY(kv_last_change(view, (struct kv_range){.start = key}, kv_view_revision(view), &changed));
	return changed == stand_in->removed_revision ? kv_get_at(view, key, changed - 1, arena, ret_record)
	                                             : ERR_NOT_FOUND;
}

enum verdict stand_in_plan(struct call *call, const struct stand_in *stand_in, struct kv_view *view, struct plan *plan)
{
	struct object directory;
	struct dentry dentry;
	struct kv_record old;
	struct attr attr;
	if (fs_object(call->fs, view, call->nodes[0], &call->scratch, &directory) != VERDICT_GO ||
	    dentry_read(view, &directory, call->name, &call->scratch, &dentry) != VERDICT_GO ||
	    stand_in_read(stand_in, view, dentry.file_key, &call->scratch, &old) != ERR_OK ||
	    attr_of_file(&old, &attr) != ERR_OK)
		return VERDICT_DONE;
	const struct plan_make make = {.kind = NOTE_CREATE_OPEN,
	                               .id = stand_in->id,
	                               .value = old.value,
	                               .attr = attr_encode(&attr, &call->scratch)};
	return plan_make(plan, &dentry, &make);
}

/* ---- after a refused rename ---- */

struct return_call {
	struct call call;
	struct stand_in stand_in;
	int error; /* Of the rename. */
};

static enum verdict return_plan(struct call *call, struct kv_view *view, struct plan *plan)
{
	enum verdict verdict = stand_in_plan(call, &CALL_AS(return_call, call)->stand_in, view, plan);
	plan->note.kind = NOTE_CREATE;
	return verdict;
}

static void return_finish(struct call *call, int error)
{
	fuse_reply_err(call->req, CALL_AS(return_call, call)->error);
}

static const struct call_kind return_kind = {
    .need = REQUEST_CHANGE, .size = sizeof(struct return_call), .plan = return_plan, .finish = return_finish};

bool stand_in_follows_rename(const struct call *rename, int error)
{
	uint64_t parent = node_id(rename->nodes[1]);
	int64_t removed = stand_in_take_removal(rename->req, parent, rename->new_name);
	if (removed == 0)
		return false;
	struct call *call = call_new(rename->fs, rename->req, &return_kind);
	call->nodes[0] = node_pin(call->fs->nodes, rename->nodes[1]);
	call->name = arena_dup_string(&call->arena, bytes_of_string(rename->new_name));
	call->needs_replay = true;
	CALL_AS(return_call, call)->stand_in = (struct stand_in){replica_new_id(call->fs->replica), removed};
	CALL_AS(return_call, call)->error = error;
	call_park(call, 0, parent);
	call_run(call);
	return true;
}
