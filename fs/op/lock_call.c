/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/op/lock_call.h"

#include <errno.h>

#include "base/clock.h"
#include "fs/op/lock_graph.h"
#include "fs/op/pages.h"
#include "fs/stage/stage.h"

enum { LOCK_CLOSING_MS = 100 };

struct lock_call {
	struct call call;
	struct lock_request request;
};

/* ---- proposing ---- */

static void lock_fail(struct lock_request *request, int error)
{
	request->error = error;
	request->done = request->action != LOCK_ACQUIRE;
}

static void lock_proposed(void *argument, enum err err, struct kv_result *result)
{
	struct call *call = argument;
	struct lock_request *request = &CALL_AS(lock_call, call)->request;
	enum err refused = err == ERR_OK ? result->err : err;
	bool applied = refused == ERR_OK && result->succeeded;
	kv_result_free(result);
	if (applied && request->grants)
		request->granted = true;
	else if (applied)
		lock_holder_update(call->fs->locks, request);
	if (applied)
		request->done = request->action != LOCK_ACQUIRE;
	else if (refused == ERR_LEASE_NOT_FOUND)
		lock_lease_ended(call->fs->locks, request->lock.owner.lease);
	else if (refused != ERR_OK)
		lock_fail(request, refused == ERR_QUOTA ? ENOSPC : ENOLCK);
	call_work(call);
}

/* Replaces this node's record of the object with `next`. */
static void lock_propose(struct call *call, struct kv_view *view, const struct lock_state *state, struct lock_set next)
{
	struct lock_request *request = &CALL_AS(lock_call, call)->request;
	struct fs *fs = call->fs;
	struct arena *arena = &call->scratch;
	struct lock_record record = {
	    .member = replica_place(fs->replica).member_id, .path = state->own_path, .set = next};
	if (call->nodes[0] && node_key(fs->nodes, call->nodes[0], arena, &record.path, NULL) != ERR_OK)
		record.path = state->own_path; /* the object has no name any more */
	uint64_t object = request->place->object;
	struct bytes key = lock_key(object, request->lock.owner.lease, arena);
	const struct kv_compare compares[] = {
	    {.target = KV_MOD, .result = KV_EQUAL, .range = {.start = key}, .number = state->own_revision},
	    {.target = KV_MOD,
	     .result = KV_LESS,
	     .range = lock_keys(object, arena),
	     .number = kv_view_revision(view) + 1},
	};
	struct kv_op op = {.kind = KV_DELETE, .del = {.range = {.start = key}}};
	if (next.count != 0)
		op = (struct kv_op){.kind = KV_PUT,
		                    .put = {.key = key,
		                            .value = lock_record_encode(&record, arena),
		                            .lease = request->lock.owner.lease,
		                            .keep_attr = true}};
	const struct kv_command command = {
	    .kind = KV_COMMAND_TXN,
	    .txn = {
	        .compares = compares, .compare_count = request->grants ? 2 : 1, .success = &op, .success_count = 1}};
	request->has_after = lock_set_has(&next, &request->lock.owner);
	uint64_t deadline_ns = fs_deadline_ns(fs, fs->options.write_timeout_ms);
	if (replica_propose(fs->replica, &command, deadline_ns, lock_proposed, call) != ERR_OK)
		call_finish(call, ENOLCK);
}

/* ---- taking ---- */

static const struct lock *lock_find_waiter(const struct lock_set *own, const struct lock_request *request)
{
	for (size_t i = 0; i < own->count; i++)
		if (own->locks[i].wait == request->lock.wait)
			return &own->locks[i];
	return NULL;
}

/* Removes the waiting request, and for flock(2) also the old lock. A caller that changes the mode of its lock loses
 * the old lock if it has to wait or is refused: flock(2) promises no more, and Linux does the same. */
static struct lock_set lock_set_without(const struct lock_set *own, const struct lock_request *request,
                                        struct arena *arena)
{
	struct lock_set next = {0};
	for (size_t i = 0; i < own->count; i++)
		if (own->locks[i].wait != request->lock.wait)
			lock_set_add(&next, &own->locks[i], arena);
	if (request->lock.owner.kind == LOCK_FLOCK)
		lock_set_release(&next, &request->lock, arena);
	return next;
}

/* After an error the request is refused by the state that it has seen. */
static void lock_passed_log(void *argument, enum err err, struct kv_result *result)
{
	kv_result_free(result);
	call_work(argument);
}

/* A slow disk can hold a release in the log for longer than any fixed time. An empty transaction is applied after it.
 * False: the request has waited for that already. */
static bool lock_waits_for_log(struct call *call)
{
	struct lock_request *request = &CALL_AS(lock_call, call)->request;
	if (request->has_passed_log)
		return false;
	request->has_passed_log = true;
	lock_turn_release(call->fs->locks, request);
	uint64_t deadline_ns = fs_deadline_ns(call->fs, call->fs->options.write_timeout_ms);
	if (replica_propose(call->fs->replica, &(struct kv_command){.kind = KV_COMMAND_TXN}, deadline_ns,
	                    lock_passed_log, call) != ERR_OK)
		call_work(call);
	return true;
}

/* close(2) returns before the kernel reports it, and an flock(2) lock ends with the open file. A caller that asks
 * right after the close, here or on another node, must not be refused because of a lock that is just being released.
 * True: the call waits for the release. */
static bool lock_waits_for_close(struct call *call)
{
	struct lock_request *request = &CALL_AS(lock_call, call)->request;
	if (request->lock.owner.kind != LOCK_FLOCK)
		return false;
	request->short_wait_until_ns = request->begun_ns + LOCK_CLOSING_MS * CLOCK_NS_PER_MS;
	if (clock_steady_ns() >= request->short_wait_until_ns)
		return lock_waits_for_log(call);
	if (!lock_park(call->fs->locks, request))
		call_work(call);
	return true;
}

static void lock_refuse(struct call *call, struct kv_view *view, const struct lock_state *state)
{
	struct lock_request *request = &CALL_AS(lock_call, call)->request;
	if (!request->is_fresh) {
		request->is_fresh = true;
		lock_turn_release(call->fs->locks, request);
		call->deadline_ns = fs_deadline_ns(call->fs, call->fs->options.read_timeout_ms);
		call->fresh = false;
		call_run(call);
		return;
	}
	if (lock_waits_for_close(call))
		return;
	struct lock_set next = lock_set_without(&state->own, request, &call->scratch);
	request->error = EAGAIN;
	if (next.count == state->own.count)
		call_finish(call, EAGAIN);
	else
		lock_propose(call, view, state, next);
}

/* This request began to wait just now, so it is the newest one in any cycle that it closes. flock(2) detects no
 * deadlocks. */
static bool lock_deadlocks(struct call *call, struct kv_view *view, const struct lock *waiter)
{
	struct lock_request *request = &CALL_AS(lock_call, call)->request;
	struct lock_records records;
	bool looks = !request->is_deadlock_checked && waiter->owner.kind == LOCK_RANGE;
	request->is_deadlock_checked = true;
	return looks && lock_records_read(view, 0, LOCK_GRAPH_RECORDS_MAX, &call->scratch, &records) == ERR_OK &&
	       lock_graph_closes(&records, request->place->object, waiter, &call->scratch);
}

static void lock_wait(struct call *call, struct kv_view *view, const struct lock_state *state)
{
	struct lock_request *request = &CALL_AS(lock_call, call)->request;
	const struct lock *waiter = lock_find_waiter(&state->own, request);
	bool is_overdue = lock_request_is_overdue(request);
	if (!atomic_exchange(&call->is_blocked, true) && atomic_load(&call->interrupt) == CALL_INTERRUPTED)
		inbox_wake(&call->fs->inbox); /* The background thread has put off an earlier signal. */
	if (is_overdue && !waiter) {
		call_finish(call, ENOLCK);
	} else if (waiter && (is_overdue || lock_deadlocks(call, view, waiter))) {
		request->error = is_overdue ? ENOLCK : EDEADLK;
		lock_propose(call, view, state, lock_set_without(&state->own, request, &call->scratch));
	} else if (!waiter) {
		struct lock_set next = lock_set_without(&state->own, request, &call->scratch);
		lock_set_add(&next, &request->lock, &call->scratch);
		lock_propose(call, view, state, next);
	} else if (!lock_park(call->fs->locks, request)) {
		call_work(call);
	}
}

static void lock_acquire(struct call *call, struct kv_view *view, const struct lock_state *state)
{
	struct lock_request *request = &CALL_AS(lock_call, call)->request;
	const struct lock *waiter = lock_find_waiter(&state->own, request);
	const struct lock *obstacle = lock_set_obstacle(&state->all, waiter ? waiter : &request->lock);
	request->grants = !obstacle;
	if (obstacle && request->blocks) {
		lock_wait(call, view, state);
	} else if (obstacle) {
		lock_refuse(call, view, state);
	} else {
		struct lock_set next = lock_set_without(&state->own, request, &call->scratch);
		request->before = (struct lock_set){0};
		for (size_t i = 0; i < state->own.count; i++)
			lock_set_add(&request->before, &state->own.locks[i], &call->arena);
		lock_set_hold(&next, &request->lock, &call->scratch);
		if (next.count > LOCKS_PER_RECORD_MAX)
			call_finish(call, ENOLCK);
		else
			lock_propose(call, view, state, next);
	}
}

/* ---- releasing ---- */

static void lock_release(struct call *call, struct kv_view *view, const struct lock_state *state)
{
	struct lock_request *request = &CALL_AS(lock_call, call)->request;
	struct lock_table *locks = call->fs->locks;
	struct lock_set next = state->own;
	struct lock whole = request->lock;
	whole.start = 0;
	whole.last = UINT64_MAX;
	if (request->action == LOCK_RELEASE)
		lock_set_release(&next, &request->lock, &call->scratch);
	if (request->action == LOCK_UNDO)
		lock_set_undo(&next, &request->lock, &request->before, &call->scratch);
	/* The owner may have closed the file since. */
	if (request->action == LOCK_UNDO &&
	    lock_status_of_owner(locks, request->place->object, &request->lock.owner) != LOCK_HELD)
		lock_set_release(&next, &whole, &call->scratch);
	request->grants = false;
	if (state->is_clean && lock_set_equal(&next, &state->own))
		call_finish(call, request->error);
	else
		lock_propose(call, view, state, next);
}

/* ---- one step of any action ---- */

/* The kernel has no old pages any more, so the caller will read everything that others saved under the lock. Tell it
 * that it has the lock. If it already got another answer, release the lock again. */
static void lock_deliver(struct call *call)
{
	if (fs_is_local(call->fs)) /* it may have the old size */
		cache_forget_attr(call->fs, node_id(call->nodes[0]));
	if (call_move(call, CALL_WAITING, CALL_COMMITTED)) {
		call_finish(call, 0);
		return;
	}
	CALL_AS(lock_call, call)->request.action = LOCK_UNDO;
	call_work(call);
}

static void lock_canceled_since(struct call *call)
{
	struct lock_request *request = &CALL_AS(lock_call, call)->request;
	if (request->action != LOCK_ACQUIRE || atomic_load(&call->state) != CALL_CANCELED)
		return;
	request->action = request->granted ? LOCK_UNDO : LOCK_CLEAN;
	request->error = 0;
}

/* The lease for this step. 0: there is none, and the call waits or has ended. Releasing a lock needs no live lease. */
static int64_t lock_step_lease(struct call *call)
{
	struct lock_request *request = &CALL_AS(lock_call, call)->request;
	struct lock_table *locks = call->fs->locks;
	bool acquires = request->action == LOCK_ACQUIRE;
	int64_t lease = acquires ? lock_lease_get(locks, call, 0) : lock_lease_now(locks);
	if (lease == 0 && !acquires)
		call_finish(call, request->error);
	if (lease != 0 && lease != request->lock.owner.lease) {
		request->granted = false; /* the lock ended with the earlier lease */
		request->action = request->action == LOCK_UNDO ? LOCK_CLEAN : request->action;
		request->lock.owner.lease = lease;
	}
	return lease;
}

/* An owner that lost its lock gets no new one before it knows about the loss. Releasing the lock reports the loss;
 * after that the owner can take it again. */
static void lock_check_loss(struct call *call)
{
	struct lock_request *request = &CALL_AS(lock_call, call)->request;
	struct lock_table *locks = call->fs->locks;
	uint64_t object = request->place->object;
	bool asks = request->action == LOCK_ACQUIRE || request->action == LOCK_RELEASE;
	if (!asks || lock_status_of_owner(locks, object, &request->lock.owner) != LOCK_LOST)
		return;
	if (request->action == LOCK_RELEASE)
		lock_holder_remove(locks, object, request);
	lock_fail(request, request->action == LOCK_RELEASE ? EIO : ENOLCK);
}

static enum verdict lock_look(struct call *call, struct kv_view *view)
{
	struct lock_request *request = &CALL_AS(lock_call, call)->request;
	struct lock_table *locks = call->fs->locks;
	struct lock_state state;
	lock_canceled_since(call);
	if (lock_table_is_stopped(locks)) {
		call_finish(call, request->action == LOCK_ACQUIRE ? ENOLCK : 0);
		return VERDICT_WAIT;
	}
	if (!lock_turn_take(locks, request))
		return VERDICT_WAIT;
	lock_check_loss(call);
	if (request->done || (request->error != 0 && !request->granted)) {
		call_finish(call, request->error);
		return VERDICT_WAIT;
	}
	if (request->error != 0 && request->action == LOCK_ACQUIRE)
		request->action = LOCK_UNDO;
	if (lock_step_lease(call) == 0)
		return VERDICT_WAIT;
	if (request->granted && request->action == LOCK_ACQUIRE) {
		lock_holder_update(locks, request);
		paged_give_way(paged_find(call->nodes[0]));
		pages_flush(call->fs->pages, call, lock_deliver);
	} else if (lock_state_read(locks, view, request->place->object, request, &call->scratch, &state) != ERR_OK) {
		call_finish(call, EIO);
	} else if (request->action == LOCK_ACQUIRE) {
		lock_acquire(call, view, &state);
	} else {
		lock_release(call, view, &state);
	}
	return VERDICT_WAIT;
}

/* ---- beginning and ending ---- */

static void lock_finish(struct call *call, int error)
{
	const struct lock_request *request = &CALL_AS(lock_call, call)->request;
	if (request->action == LOCK_ACQUIRE && error == EIO)
		error = ENOLCK; /* fcntl(2): "a remote locking protocol failed"; EIO means a lost lock */
	bool waited = request->action == LOCK_ACQUIRE && request->closing == LOCK_STAYS_OPEN && error == ENOLCK;
	bool has_time = call->fs->options.request_limit_ms == 0; /* a limit of the kernel runs on during a takeover */
	if (call->req && waited && call->fs->is_paused && call->fs->init.can_resend && has_time)
		fuse_reply_none(call->req); /* the next daemon gets the request */
	else if (call->req)
		fuse_reply_err(call->req, error != 0 ? error : request->save_error);
}

static void lock_end(struct call *call, int error)
{
	struct lock_request *request = &CALL_AS(lock_call, call)->request;
	if (request->place)
		lock_request_end(call->fs->locks, request);
}

static void lock_canceled(struct call *call)
{
	lock_unpark(call->fs->locks, &CALL_AS(lock_call, call)->request);
}

static const struct call_kind lock_kind = {.need = REQUEST_NO_BARRIER,
                                           .size = sizeof(struct lock_call),
                                           .look = lock_look,
                                           .finish = lock_finish,
                                           .end = lock_end,
                                           .canceled = lock_canceled};

static void lock_resumed(struct call *call, int error)
{
	CALL_AS(lock_call, call)->request.error = error;
	call_work(call);
}

static void lock_begin(struct call *call, uint64_t object)
{
	lock_request_begin(call->fs->locks, &CALL_AS(lock_call, call)->request, object);
	call->resume = lock_resumed;
	call_arm(call);
	call_work(call);
}

/* A file that exists only on this mount may become another file when it is committed: there is nothing to lock
 * before that. For other files, a failed save does not affect the lock; close(2) reports it. */
static void lock_file_saved(struct call *call, int error)
{
	struct fs *fs = call->fs;
	struct lock_request *request = &CALL_AS(lock_call, call)->request;
	struct node_look look = node_look(fs->nodes, call->nodes[0], &call->scratch);
	if (look.state == NODE_STAGED) {
		call_finish(call, error != 0 ? error : EIO);
		return;
	}
	if (request->action != LOCK_ACQUIRE)
		request->save_error = error;
	if (request->reports_save)
		request->save_error = stage_result(stage_of(fs, call->nodes[0]), request->handle, error);
	if (request->reports_save && request->save_error == 0)
		request->save_error = verdict_errno(stage_refused(stage_of(fs, call->nodes[0]), request->handle));
	if (request->closing != LOCK_STAYS_OPEN && lock_holder_remove(fs->locks, look.record_id, request))
		request->save_error = EIO;
	lock_begin(call, look.record_id);
}

static void lock_save_file(struct call *call)
{
	struct stage *stage = node_get_stage(call->fs->nodes, call->nodes[0]);
	bool stays = CALL_AS(lock_call, call)->request.closing == LOCK_STAYS_OPEN;
	bool waits = stage && (stays ? stage_commit(stage, call) : stage_commit_closing(stage, call));
	if (!waits)
		lock_file_saved(call, 0);
}

static struct call *lock_call_new(struct fs *fs, fuse_req_t req, const struct lock_request *asked)
{
	struct call *call = call_new(fs, req, &lock_kind);
	struct lock_request *request = &CALL_AS(lock_call, call)->request;
	*request = *asked;
	request->call = call;
	return call;
}

void lock_call_run(struct fs *fs, fuse_req_t req, struct node *node, const struct lock_request *asked)
{
	struct call *call = lock_call_new(fs, req, asked);
	call->nodes[0] = node;
	call->resume = lock_file_saved;
	call->reports_save = asked->reports_save;
	call->timeout_error = asked->action == LOCK_ACQUIRE ? ENOLCK : EIO;
	call_arm(call);
	/* The kernel writes the pages back before it reports a close. */
	if (asked->closing == LOCK_STAYS_OPEN)
		pages_flush(fs->pages, call, lock_save_file);
	else
		lock_save_file(call);
}

/* Releases locks that canceled calls, and calls without an answer, left in the store. */
void lock_call_sweep(struct fs *fs, int64_t lease)
{
	AUTO_ARENA struct arena arena = {0};
	struct kv_key_list keys = {0};
	struct kv_view *view = kv_view_open(fs->kv);
	enum err err = kv_lease_keys(view, lease, &arena, &keys);
	for (size_t i = 0; err == ERR_OK && i < keys.count; i++) {
		struct lock_state state;
		uint64_t object;
		int64_t its;
		if (lock_key_parse(keys.keys[i], &object, &its) &&
		    lock_state_read(fs->locks, view, object, NULL, &arena, &state) == ERR_OK && !state.is_clean)
			lock_begin(lock_call_new(fs, NULL, &(struct lock_request){.action = LOCK_CLEAN}), object);
	}
	kv_view_close(view);
}
