/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/op/op_ttl.h"

#include <errno.h>
#include <inttypes.h>

#include "base/caller.h"
#include "base/clock.h"
#include "base/quantity.h"
#include "fs/call/call.h"
#include "fs/op/op.h"
#include "fs/stage/stage.h"
#include "store/object/access.h"

enum { TTL_TEXT_BYTES_MAX = 64 };

/* ---- changing ---- */

struct ttl_call {
	struct call call;
	struct caller caller;
	int64_t ttl_s; /* 0: makes the file permanent */
	int64_t lease; /* 0: not granted yet */
};

static bool ttl_permits_name(struct kv_view *view, struct bytes key, const struct attr *attr,
                             const struct caller *caller, struct arena *arena)
{
	struct object directory;
	struct attr above;
	return object_read(view, node_parent_key(key), arena, &directory) == ERR_OK &&
	       object_attr(&directory, &above) == ERR_OK && access_may_unlink(&above, attr, caller);
}

/* When the lease ends, the file is deleted with all its names. So the caller needs the permissions of unlink(2) for
 * each name. */
static enum verdict ttl_permits(struct call *call, struct kv_view *view, const struct object *object,
                                const struct attr *attr)
{
	const struct caller *caller = &CALL_AS(ttl_call, call)->caller;
	size_t count = object->names.count;
	const struct bytes *keys = count != 0 ? object->names.keys : &object->key;
	bool may = true;
	for (size_t i = 0; may && caller->uid != 0 && i < (count != 0 ? count : 1); i++)
		may = ttl_permits_name(view, keys[i], attr, caller, &call->scratch);
	return may ? VERDICT_GO : VERDICT_FORBIDDEN;
}

static void ttl_granted(void *argument, enum err err, struct kv_result *result)
{
	struct call *call = argument;
	if (err == ERR_OK)
		err = result->err;
	if (err == ERR_OK)
		CALL_AS(ttl_call, call)->lease = result->lease;
	kv_result_free(result);
	if (err == ERR_OK)
		call_run(call);
	else
		call_finish(call, errno_of_write(err));
}

static void ttl_grant(struct call *call)
{
	const struct kv_command command = {
	    .kind = KV_COMMAND_LEASE_GRANT,
	    .lease_grant = {.id = kv_lease_new_id(), .ttl_s = CALL_AS(ttl_call, call)->ttl_s}};
	enum err err = replica_propose(call->fs->replica, &command, call->deadline_ns, ttl_granted, call);
	if (err != ERR_OK)
		call_finish(call, errno_of_write(err));
}

static void ttl_renewed(void *argument, const struct replica_lease_outcome *outcome)
{
	struct call *call = argument;
	if (outcome->err == ERR_LEASE_NOT_FOUND)
		ttl_grant(call);
	else
		call_finish(call, errno_of_write(outcome->err));
}

static enum verdict ttl_renew(struct call *call, int64_t lease)
{
	call_arm(call);
	enum err err =
	    replica_lease(call->fs->replica, REPLICA_LEASE_KEEP_ALIVE, lease, call->deadline_ns, ttl_renewed, call);
	if (err != ERR_OK)
		call_finish(call, errno_of_write(err));
	return VERDICT_WAIT;
}

static enum verdict ttl_plan(struct call *call, struct kv_view *view, struct plan *plan)
{
	struct object object;
	struct attr attr;
	enum verdict verdict = fs_object(call->fs, view, call->nodes[0], &call->scratch, &object);
	if (verdict != VERDICT_GO)
		return verdict == VERDICT_STALE ? VERDICT_ABSENT : verdict;
	if (object.is_directory)
		return VERDICT_IS_DIRECTORY;
	if (object_attr(&object, &attr) != ERR_OK)
		return VERDICT_UNREADABLE;
	verdict = ttl_permits(call, view, &object, &attr);
	if (verdict != VERDICT_GO)
		return verdict;
	int64_t old = object.record.lease, ttl_s = CALL_AS(ttl_call, call)->ttl_s,
	        granted = CALL_AS(ttl_call, call)->lease;
	struct kv_lease lease;
	if (ttl_s == 0 && old == 0)
		return VERDICT_NO_ATTRIBUTE;
	if (ttl_s != 0 && granted == 0) {
		if (old != 0 && kv_lease(view, old, &lease) == ERR_OK && lease.ttl_s == ttl_s)
			return ttl_renew(call, old);
		call_arm(call);
		ttl_grant(call);
		return VERDICT_WAIT;
	}
	attr.ctime_ns = fs_now_ns(call->fs);
	return plan_lease(plan, &object, &attr, granted);
}

static const struct call_kind ttl_kind = {
    .need = REQUEST_CHANGE, .size = sizeof(struct ttl_call), .commits_first = commit_first_node, .plan = ttl_plan};

static void ttl_run(fuse_req_t req, fuse_ino_t id, uint64_t ttl_s)
{
	struct call *call = call_new(fs_of(req), req, &ttl_kind);
	if (!call_take_node(call, 0, id))
		return;
	struct ttl_call *ttl = CALL_AS(ttl_call, call);
	ttl->ttl_s = (int64_t)ttl_s;
	if (fs_caller(req, &call->arena, &ttl->caller))
		call_run(call);
	else
		call_finish(call, EACCES);
}

static uint64_t ttl_seconds(struct bytes value)
{
	char text[TTL_TEXT_BYTES_MAX];
	uint64_t number = 0;
	if (value.size == 0 || value.size >= sizeof text)
		return 0;
	memcpy(text, value.data, value.size);
	text[value.size] = 0;
	if (quantity_count(text, &number) == ERR_OK)
		return number <= (uint64_t)KV_LEASE_TTL_S_MAX ? number : 0;
	if (quantity_duration_ms(text, &number) != ERR_OK)
		return 0;
	return (number + CLOCK_MS_PER_S - 1) / CLOCK_MS_PER_S;
}

void op_ttl_set(fuse_req_t req, fuse_ino_t id, struct bytes value)
{
	uint64_t ttl_s = ttl_seconds(value);
	if (ttl_s == 0)
		fuse_reply_err(req, EINVAL);
	else
		ttl_run(req, id, ttl_s);
}

void op_ttl_clear(fuse_req_t req, fuse_ino_t id)
{
	ttl_run(req, id, 0);
}

/* ---- reading ---- */

static void ttl_answered(void *argument, const struct replica_lease_outcome *outcome)
{
	struct call *call = argument;
	if (outcome->err != ERR_OK) {
		call_finish(call, outcome->err == ERR_LEASE_NOT_FOUND ? ENODATA : errno_of_read(outcome->err));
		return;
	}
	int64_t left_s = (outcome->left_ms + CLOCK_MS_PER_S - 1) / CLOCK_MS_PER_S;
	CALL_AS(xattr_call, call)->answer = bytes_of_string(arena_format(&call->arena, "%" PRId64 "s", left_s));
	call_finish(call, 0);
}

static enum verdict ttl_look(struct call *call, struct kv_view *view)
{
	struct object object;
	enum verdict verdict = fs_object(call->fs, view, call->nodes[0], &call->scratch, &object);
	if (verdict != VERDICT_GO)
		return verdict == VERDICT_STALE ? VERDICT_NO_ATTRIBUTE : verdict;
	if (!object.has_record || object.record.lease == 0 || replica_is_observer(call->fs->replica))
		return VERDICT_NO_ATTRIBUTE;
	call_arm(call);
	enum err err = replica_lease(call->fs->replica, REPLICA_LEASE_LOOK, object.record.lease, call->deadline_ns,
	                             ttl_answered, call);
	if (err != ERR_OK)
		call_finish(call, errno_of_read(err));
	return VERDICT_WAIT;
}

static const struct call_kind ttl_look_kind = {.need = REQUEST_READ,
                                               .size = sizeof(struct xattr_call),
                                               .commits_first = commit_first_node_to_read,
                                               .look = ttl_look,
                                               .finish = reply_found_xattr};

void op_ttl_get(fuse_req_t req, fuse_ino_t id, size_t size)
{
	struct call *call = call_new(fs_of(req), req, &ttl_look_kind);
	CALL_AS(xattr_call, call)->size = size;
	call_start(call, id);
}
