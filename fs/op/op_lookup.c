/* SPDX-License-Identifier: Apache-2.0 */
/* Requests that only read: lookup, getattr, readlink, statfs. */
#include <errno.h>

#include "base/bug.h"
#include "base/check.h"
#include "base/clock.h"
#include "fs/call/call.h"
#include "fs/op/entry.h"
#include "fs/op/op.h"
#include "fs/op/op_lock.h"
#include "fs/op/pages.h"
#include "fs/stage/stage.h"

/* If no quota is set: the quota of etcd. */
#define STATFS_QUOTA_DEFAULT (UINT64_C(2) << 30)

enum {
	LOOKUP_MOVED_MS = 100, /* a request is read within this time */
	STATFS_BLOCK_BYTES = 4096,
	STATFS_NAMES_FREE = 1 << 20, /* there is no limit for names, only the quota of bytes */
};

/* ---- lookup ---- */

/* The directory's lease is not enough for a hard-linked or a busy file. Requests for the file's ACL and for a symbolic
 * link's target rely on the lookup. */
static bool lookup_needs_barrier(struct call *call, struct kv_view *view)
{
	const struct call_found *found = &call->found;
	if (!fs_has_leases(call->fs) || call->has_waited || call->is_own || S_ISDIR(found->stat.st_mode))
		return false;
	bool may_be_busy = cache_was_excluded(call->fs->cache, found->key) && !HAS_BUG(BUSY_LOOKUP_TRUSTED);
	return (found->stat.st_nlink > 1 || may_be_busy) &&
	       !cache_covers_file(call->fs, view, found->node, &call->scratch);
}

/* Before Linux 6.14, the request that checks a cached name has the name of the moment at which it is read. If the
 * replay has renamed the object since the thread passed the directory, the thread may want the old name. After an
 * error, the kernel asks for the name that it wants (fuse_dentry_revalidate()). */
static bool lookup_may_be_misnamed(struct call *call)
{
	struct last_nodes *last = &call->fs->last_getattr;
	uint64_t moved_ns = atomic_load(&node_cached(call->found.node)->moved_ns);
	return !call->fs->init.has_stable_names && moved_ns > call->begun_ns - LOOKUP_MOVED_MS * CLOCK_NS_PER_MS &&
	       last_nodes_is(last, call->thread, node_id(call->nodes[0])) &&
	       !last_nodes_has_since(last, call->thread, moved_ns);
}

static enum verdict lookup_look(struct call *call, struct kv_view *view)
{
	enum verdict verdict = entry_find(call->fs, view, call->nodes[0], call->name, &call->scratch, &call->found);
	if (verdict == VERDICT_GO && lookup_needs_barrier(call, view)) {
		node_unpin(call->fs->nodes, call->found.node);
		call_wait_for_barrier(call);
		return VERDICT_WAIT;
	}
	if (verdict == VERDICT_GO)
		call->nodes[CALL_NODES_MAX - 1] = call->found.node;
	if (verdict == VERDICT_GO && call_may_have_expired(call, view, call->found.node))
		return VERDICT_UNREADABLE;
	if (verdict == VERDICT_GO && lookup_may_be_misnamed(call)) {
		last_nodes_forget(&call->fs->last_getattr, call->thread);
		return VERDICT_STALE;
	}
	if (verdict != VERDICT_STALE)
		return verdict;
	/* Say ESTALE only if it helps: the kernel does not try again for the new name of mkdir(2) or link(2). */
	bool is_elsewhere = entry_is_in_successor(call->fs, view, call->nodes[0], call->name, &call->scratch);
	return is_elsewhere ? call_stale_once(call, 0) : VERDICT_ABSENT;
}

static void lookup_finish(struct call *call, int error)
{
	fuse_ino_t parent = node_id(call->nodes[0]);
	last_lookups_set(&call->fs->last_lookups, call->thread, parent, call->name,
	                 error == 0 ? node_id(call->found.node) : 0);
	if (error == 0)
		reply_lookup(call);
	else
		fuse_reply_err(call->req, error);
}

static const struct call_kind lookup_kind = {
    .need = REQUEST_READ_AFTER_GETATTR, .is_leased = true, .look = lookup_look, .finish = lookup_finish};

void op_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct call *call = call_new(fs_of(req), req, &lookup_kind);
	call->name = arena_dup_string(&call->arena, bytes_of_string(name));
	call_start(call, parent);
}

/* The directory is always the same, so this waits for nothing. */
bool op_lookup_keys(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct fs *fs = fs_of(req);
	bool is_named = parent == OP_VIRTUAL_DIRECTORY && strcmp(name, NODE_KEYS_NAME) == 0;
	struct node *node = is_named ? node_find(fs->nodes, NODE_ID_KEYS) : NULL;
	if (!node)
		return false;
	AUTO_ARENA struct arena arena = {0};
	struct fuse_entry_param param = {.ino = NODE_ID_KEYS};
	enum verdict verdict = entry_stat_now(fs, node, &arena, &param.attr);
	check(verdict == VERDICT_GO);
	node_count_lookup(fs->nodes, node);
	if (kernel_reply_entry(req, &param) != 0)
		node_forget(fs->nodes, NODE_ID_KEYS, 1);
	node_unpin(fs->nodes, node);
	return true;
}

/* ---- getattr ---- */

struct getattr_call {
	struct call call;
	struct stat stat;
};

static enum verdict getattr_look(struct call *call, struct kv_view *view)
{
	if (op_lock_needs_quorum(call))
		return VERDICT_UNREADABLE;
	if (!call->handle && pages_stat_past(call, view, &CALL_AS(getattr_call, call)->stat))
		return VERDICT_GO;
	enum verdict verdict = call->kind->is_leased ? pages_admit(call, view, call->handle) : VERDICT_GO;
	if (verdict == VERDICT_GO)
		verdict =
		    entry_stat(call->fs, view, call->nodes[0], &call->scratch, &CALL_AS(getattr_call, call)->stat);
	bool is_directory = verdict == VERDICT_GO && S_ISDIR(CALL_AS(getattr_call, call)->stat.st_mode);
	return is_directory && call->kind->is_leased && call_hold_directory(call, view) ? VERDICT_WAIT : verdict;
}

static enum cache_file getattr_file(struct call *call)
{
	struct stage *stage = node_get_stage(call->fs->nodes, call->nodes[0]);
	if (S_ISFIFO(CALL_AS(getattr_call, call)->stat.st_mode)) /* the kernel opens it without a request */
		return CACHE_FILE_OPEN;
	if (S_ISDIR(CALL_AS(getattr_call, call)->stat.st_mode))
		return CACHE_DIRECTORY;
	if (!stage)
		return CACHE_FILE_CLOSED;
	return stage_look(stage).is_ahead  ? CACHE_FILE_UNSAVED
	       : stage_look(stage).is_open ? CACHE_FILE_OPEN
	                                   : CACHE_FILE_CLOSED;
}

static void getattr_finish(struct call *call, int error)
{
	bool waited = error == 0 && call->fresh && call->kind->need != REQUEST_NO_BARRIER;
	struct node *node = call->nodes[0];
	/* The attributes of a folder are those of its directory. */
	uint64_t id =
	    folder_is(node_id(node)) ? node_look(call->fs->nodes, node, &call->scratch).parent_id : node_id(node);
	last_nodes_set(&call->fs->last_getattr, call->thread, waited ? id : 0);
	if (error == 0)
		reply_getattr(call, &CALL_AS(getattr_call, call)->stat, getattr_file(call));
	else
		fuse_reply_err(call->req, error);
}

static const struct call_kind getattr_kind = {.need = REQUEST_READ,
                                              .is_leased = true,
                                              .size = sizeof(struct getattr_call),
                                              .look = getattr_look,
                                              .finish = getattr_finish};
static const struct call_kind getattr_root_kind = {.need = REQUEST_READ_ROOT,
                                                   .is_leased = true,
                                                   .size = sizeof(struct getattr_call),
                                                   .look = getattr_look,
                                                   .finish = getattr_finish};

static const struct call_kind getattr_here_kind = {.need = REQUEST_NO_BARRIER,
                                                   .is_read = true,
                                                   .size = sizeof(struct getattr_call),
                                                   .look = getattr_look,
                                                   .finish = getattr_finish};

void op_getattr(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info)
{
	struct fs *fs = fs_of(req);
	const struct call_kind *kind = id == FUSE_ROOT_ID ? &getattr_root_kind : &getattr_kind;
	struct call *call = call_new(fs, req, page_flusher_sent(fs->page_flusher, req) ? &getattr_here_kind : kind);
	if (info && fs_reads_pages(fs))
		call->handle = handle_of(fs, info);
	call_start(call, id);
}

/* ---- readlink ---- */

struct readlink_call {
	struct call call;
	struct bytes target;
};

static enum verdict readlink_look(struct call *call, struct kv_view *view)
{
	struct object object;
	struct attr attr;
	enum verdict verdict = fs_object(call->fs, view, call->nodes[0], &call->scratch, &object);
	struct stage *remains = verdict == VERDICT_STALE ? remains_find(call->fs, call->nodes[0]) : NULL;
	if (remains && !stage_look(remains).is_lost &&
	    stage_read(remains, 0, SIZE_MAX, &call->scratch, &CALL_AS(readlink_call, call)->target) == STAGE_DONE)
		return VERDICT_GO;
	if (verdict != VERDICT_GO)
		return verdict;
	if (object_attr(&object, &attr) != ERR_OK || !S_ISLNK(attr.mode))
		return VERDICT_UNREADABLE;
	return object_content(view, &object, &call->scratch, &CALL_AS(readlink_call, call)->target);
}

static void readlink_answer(struct call *call)
{
	fuse_reply_readlink(call->req, arena_dup_string(&call->scratch, CALL_AS(readlink_call, call)->target));
}

/* The walk has just passed the directory of the link. */
static const struct call_kind readlink_kind = {.need = REQUEST_NO_BARRIER,
                                               .is_read = true,
                                               .size = sizeof(struct readlink_call),
                                               .look = readlink_look,
                                               .reply = readlink_answer};

void op_readlink(fuse_req_t req, fuse_ino_t id)
{
	struct call *call = call_new(fs_of(req), req, &readlink_kind);
	call_start(call, id);
}

/* ---- statfs ---- */

void op_statfs(fuse_req_t req, fuse_ino_t id)
{
	struct fs *fs = fs_of(req);
	struct kv_view *view = kv_view_open(fs->kv);
	struct kv_stats stats;
	enum err err = kv_stats(view, &stats);
	kv_view_close(view);
	if (err != ERR_OK) {
		fuse_reply_err(req, EIO);
		return;
	}
	uint64_t used = (uint64_t)stats.value_bytes;
	uint64_t quota = fs->options.quota_bytes ? fs->options.quota_bytes : STATFS_QUOTA_DEFAULT;
	uint64_t total = quota > used ? quota : used;
	struct statvfs statvfs = {
	    .f_bsize = STATFS_BLOCK_BYTES,
	    .f_frsize = STATFS_BLOCK_BYTES,
	    .f_blocks = total / STATFS_BLOCK_BYTES,
	    .f_bfree = (total - used) / STATFS_BLOCK_BYTES,
	    .f_bavail = (total - used) / STATFS_BLOCK_BYTES,
	    .f_files = (fsfilcnt_t)stats.keys + STATFS_NAMES_FREE,
	    .f_ffree = STATFS_NAMES_FREE,
	    .f_favail = STATFS_NAMES_FREE,
	    .f_namemax = FILENAME_BYTES_MAX,
	};
	fuse_reply_statfs(req, &statvfs);
}
