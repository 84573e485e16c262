/* SPDX-License-Identifier: Apache-2.0 */
/* Requests for locks: flock(2), and the two kinds of fcntl(2), which the kernel does not distinguish. The locks of a
 * process end when it closes any descriptor of the file: FLUSH reports that. The locks of an open file end with the
 * open file: only RELEASE reports that. */
#include "fs/op/op_lock.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/clock.h"
#include "fs/op/lock_call.h"
#include "fs/op/op.h"
#include "fs/stage/stage.h"
#include "store/object/lock_record.h"

/* fcntl_locking(2): to the end of the file, however large it grows. */
static uint64_t lock_last(const struct flock *asked)
{
	return asked->l_len == 0 ? INT64_MAX : (uint64_t)(asked->l_start + asked->l_len - 1);
}

/* The name of the command, for `etcfs locks`. */
static void lock_name_command(struct lock *lock)
{
	char path[64];
	snprintf(path, sizeof path, "/proc/%d/comm", (int)lock->pid);
	int fd = lock->pid > 0 ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	ssize_t size = fd >= 0 ? read(fd, lock->command, sizeof lock->command - 1) : 0;
	if (fd >= 0)
		close(fd);
	lock->command[size > 0 ? size - 1 : 0] = '\0'; /* the text ends in a newline */
}

static void lock_ask(fuse_req_t req, const struct fuse_file_info *info, struct lock_request *asked)
{
	struct fs *fs = fs_of(req);
	struct handle *handle = handle_of(fs, info);
	uint64_t object = node_record_id(fs->nodes, handle->node);
	enum lock_status status = lock_status_of_owner(fs->locks, object, &asked->lock.owner);
	asked->handle = handle->number;
	if (asked->action == LOCK_RELEASE && status == LOCK_NONE) {
		fuse_reply_err(req, 0);
	} else if (asked->action == LOCK_ACQUIRE && status == LOCK_LOST) {
		fuse_reply_err(req, ENOLCK);
	} else {
		if (asked->lock.owner.kind == LOCK_RANGE)
			stage_note_ranges(handle->stage);
		if (asked->action == LOCK_ACQUIRE)
			reader_stop(&handle->reader);
		lock_name_command(&asked->lock);
		lock_call_run(fs, req, node_pin(fs->nodes, handle->node), asked);
	}
}

void op_setlk(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info, struct flock *asked, int sleeps)
{
	struct lock_request request = {
	    .action = asked->l_type == F_UNLCK ? LOCK_RELEASE : LOCK_ACQUIRE,
	    .blocks = sleeps != 0,
	    .lock = {.owner = {.number = info->lock_owner, .kind = LOCK_RANGE},
	             .mode = asked->l_type == F_RDLCK ? LOCK_SHARED : LOCK_EXCLUSIVE,
	             .start = (uint64_t)asked->l_start,
	             .last = lock_last(asked),
	             .pid = asked->l_pid},
	};
	lock_ask(req, info, &request);
}

void op_flock(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info, int asked)
{
	struct lock_request request = {
	    .action = asked & LOCK_UN ? LOCK_RELEASE : LOCK_ACQUIRE,
	    .blocks = (asked & LOCK_NB) == 0,
	    .lock = {.owner = {.number = info->lock_owner, .kind = LOCK_FLOCK},
	             .mode = asked & LOCK_SH ? LOCK_SHARED : LOCK_EXCLUSIVE,
	             .last = INT64_MAX,
	             .pid = fuse_req_ctx(req)->pid},
	};
	lock_ask(req, info, &request);
}

/* ---- who has the lock? ---- */

struct getlk_call {
	struct call call;
	struct lock asked;
	bool asks_own;            /* F_OFD_GETLK with F_UNLCK (Linux 6.7): does this open file have a lock here? */
	const struct lock *found; /* NULL: none */
};

/* A new file that is not saved yet may become the file of the same name that another node has created and locked. */
static bool getlk_commits_first(struct call *call)
{
	return node_look(call->fs->nodes, call->nodes[0], &call->scratch).state == NODE_STAGED &&
	       commit_first_node(call);
}

static enum verdict getlk_look(struct call *call, struct kv_view *view)
{
	struct fs *fs = call->fs;
	struct lock_state state;
	struct getlk_call *getlk = CALL_AS(getlk_call, call);
	uint64_t object = node_record_id(fs->nodes, call->nodes[0]);
	if (lock_state_read(fs->locks, view, object, NULL, &call->scratch, &state) != ERR_OK)
		return VERDICT_UNREADABLE;
	getlk->asked.owner.lease = lock_lease_now(fs->locks);
	getlk->found = getlk->asks_own ? lock_set_first_of(&state.all, &getlk->asked)
	                               : lock_set_first_conflict(&state.all, &getlk->asked);
	return VERDICT_GO;
}

/* A process on another node has no pid here: 0. */
static void getlk_answer(struct call *call)
{
	struct flock answer = {.l_type = F_UNLCK, .l_whence = SEEK_SET};
	const struct getlk_call *getlk = CALL_AS(getlk_call, call);
	const struct lock *found = getlk->found;
	if (found) {
		answer.l_type = found->mode == LOCK_SHARED ? F_RDLCK : F_WRLCK;
		answer.l_start = (off_t)found->start;
		answer.l_len = found->last == INT64_MAX ? 0 : (off_t)(found->last - found->start + 1);
		answer.l_pid = found->owner.lease == getlk->asked.owner.lease ? found->pid : 0;
	}
	fuse_reply_lock(call->req, &answer);
}

static const struct call_kind getlk_kind = {.need = REQUEST_READ,
                                            .size = sizeof(struct getlk_call),
                                            .commits_first = getlk_commits_first,
                                            .look = getlk_look,
                                            .reply = getlk_answer};

void op_getlk(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info, struct flock *asked)
{
	struct call *call = call_new(fs_of(req), req, &getlk_kind);
	call->fresh = false; /* with --reads=local, too */
	CALL_AS(getlk_call, call)->asks_own = asked->l_type == F_UNLCK;
	CALL_AS(getlk_call, call)->asked =
	    (struct lock){.owner = {.number = info->lock_owner, .kind = LOCK_RANGE},
	                  .mode = asked->l_type == F_RDLCK ? LOCK_SHARED : LOCK_EXCLUSIVE,
	                  .start = (uint64_t)asked->l_start,
	                  .last = lock_last(asked)};
	call_start(call, id);
}

/* ---- releasing ---- */

bool op_lock_flush(fuse_req_t req, const struct fuse_file_info *info)
{
	struct fs *fs = fs_of(req);
	struct handle *handle = handle_of(fs, info);
	struct lock_request request = {.action = LOCK_CLEAN,
	                               .closing = LOCK_OWNER_CLOSES,
	                               .reports_save = handle->writable,
	                               .handle = handle->number,
	                               .lock = {.owner = {.number = info->lock_owner, .kind = LOCK_RANGE}}};
	uint64_t object = node_record_id(fs->nodes, handle->node);
	if (lock_status_of_owner(fs->locks, object, &request.lock.owner) == LOCK_NONE)
		return false;
	lock_call_run(fs, req, node_pin(fs->nodes, handle->node), &request);
	return true;
}

void op_lock_release(struct fs *fs, const struct handle *handle)
{
	struct lock_request request = {.action = LOCK_CLEAN, .closing = LOCK_HANDLE_CLOSES, .handle = handle->number};
	uint64_t object = node_record_id(fs->nodes, handle->node);
	if (lock_status_of_handle(fs->locks, object, handle->number) != LOCK_NONE)
		lock_call_run(fs, NULL, node_pin(fs->nodes, handle->node), &request);
}

int op_lock_failure(struct fs *fs, const struct handle *handle)
{
	if (atomic_load(&fs->locks->holders) == 0)
		return 0;
	uint64_t object = node_record_id(fs->nodes, handle->node);
	return lock_status_of_handle(fs->locks, object, handle->number) == LOCK_LOST ? EIO : 0;
}

bool op_lock_needs_quorum(const struct call *call)
{
	if (!call->reads_last_state || call->handle == NULL)
		return false;
	uint64_t object = node_record_id(call->fs->nodes, call->nodes[0]);
	return lock_status_of_handle(call->fs->locks, object, call->handle->number) != LOCK_NONE;
}

/* ---- fencing ---- */

/* A caller that gets a token has the lock for the whole lease time, counted from the start of its request, unless it
 * releases the lock. */
enum verdict op_lock_token(struct call *call, struct kv_view *view)
{
	struct fs *fs = call->fs;
	struct lock_state state;
	int64_t token = 0;
	uint64_t object = node_record_id(fs->nodes, call->nodes[0]);
	enum lock_status status = lock_status_of_handle(fs->locks, object, 0);
	if (status != LOCK_HELD)
		return status == LOCK_LOST ? VERDICT_LOST : VERDICT_NO_ATTRIBUTE;
	call_arm(call);
	if (lock_lease_get(fs->locks, call, call->begun_ns) == 0)
		return VERDICT_WAIT;
	lock_lease_promise(fs->locks);
	if (lock_state_read(fs->locks, view, object, NULL, &call->scratch, &state) != ERR_OK)
		return VERDICT_UNREADABLE;
	for (size_t i = 0; i < state.own.count; i++)
		if (state.own.locks[i].wait == 0 && state.own.locks[i].revision > token)
			token = state.own.locks[i].revision;
	CALL_AS(xattr_call, call)->answer = bytes_of_string(arena_format(&call->scratch, "%" PRId64, token));
	return token == 0 ? VERDICT_LOST : VERDICT_GO;
}

enum verdict op_lock_left(struct call *call, struct kv_view *view)
{
	enum verdict verdict = op_lock_token(call, view);
	if (verdict != VERDICT_GO)
		return verdict;
	uint64_t left_ns = lock_lease_valid_ns(call->fs->locks);
	CALL_AS(xattr_call, call)->answer =
	    bytes_of_string(arena_format(&call->scratch, "%" PRIu64, left_ns / (uint64_t)CLOCK_NS_PER_MS));
	return VERDICT_GO;
}
