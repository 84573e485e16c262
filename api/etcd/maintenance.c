/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The service Maintenance: requests of operators to one member. HashKV is in api/etcd/hash.c.
 */
#include <stdio.h>
#include <string.h>

#include "api/etcd/hash.h"
#include "api/etcd/rows.h"
#include "api/rpc/rpc.h"
#include "base/proto.h"

enum {
	SNAPSHOT_MESSAGE_BYTES = 32 << 10, /* as etcd's snapshotSendBufferSize */
	SNAPSHOT_DIGEST_BYTES = 32,        /* SHA-256 */
};

/* ---- Status ---- */

/* The format in which etcd prints an alarm. */
static char *status_alarm(struct rpc_call *call, uint64_t member, enum kv_alarm_kind kind)
{
	return arena_format(&call->arena, "memberID:%llu alarm:%s ", (unsigned long long)member,
	                    kind == KV_ALARM_NOSPACE ? "NOSPACE" : "CORRUPT");
}

static void status_errors(struct rpc_call *call, const struct replica_status *status,
                          Etcdserverpb__StatusResponse *answer)
{
	answer->errors = arena_take(&call->arena, (status->alarms.count + 2) * sizeof *answer->errors);
	if (!status->has_quorum)
		answer->errors[answer->n_errors++] =
		    arena_dup_string(&call->arena, bytes_of_string("etcdserver: no leader"));
	for (size_t at = 0; at < status->alarms.count; at++)
		answer->errors[answer->n_errors++] =
		    status_alarm(call, status->alarms.alarms[at].member, status->alarms.alarms[at].kind);
	if (status->damaged || status->differs)
		answer->errors[answer->n_errors++] = status_alarm(call, status->member_id, KV_ALARM_CORRUPT);
}

static void status_sizes(struct rpc_call *call, Etcdserverpb__StatusResponse *answer)
{
	struct kv_stats stats = {0};
	struct kv_view *view = kv_view_open(replica_kv(call->service->replica));
	enum err err = kv_stats(view, &stats);
	kv_view_close(view);
	if (err != ERR_OK)
		return; /* it was logged; the sizes stay unknown */
	answer->dbsize = answer->dbsizeinuse = (int64_t)stats.told_bytes;
}

static void maintenance_status(struct rpc_call *call)
{
	static Etcdserverpb__DowngradeInfo none = ETCDSERVERPB__DOWNGRADE_INFO__INIT;
	struct replica_status status = {0};
	replica_status(call->service->replica, &call->arena, &status);
	const struct replica_member_status *self = member_status(&status, status.member_id);
	Etcdserverpb__StatusResponse answer = {
	    .base = PROTO_BASE(etcdserverpb__status_response),
	    .header = rpc_header(call, status.revision),
	    .version = (char *)RPC_ETCD_VERSION,
	    .storageversion = (char *)RPC_ETCD_STORAGE_VERSION,
	    .leader = status.leader_id,
	    .raftindex = status.commit,
	    .raftterm = status.term,
	    .raftappliedindex = status.applied,
	    .islearner = self != NULL ? !self->is_voter : status.observing != NULL,
	    .dbsizequota = (int64_t)status.quota_bytes,
	    .downgradeinfo = &none,
	};
	status_sizes(call, &answer);
	status_errors(call, &status, &answer);
	rpc_reply(call, &answer.base);
}

/* ---- Alarm ---- */

static Etcdserverpb__AlarmMember *alarm_member(struct rpc_call *call, uint64_t member, Etcdserverpb__AlarmType type)
{
	Etcdserverpb__AlarmMember *message = arena_take(&call->arena, sizeof *message);
	*message = (Etcdserverpb__AlarmMember){
	    .base = PROTO_BASE(etcdserverpb__alarm_member),
	    .memberid = member,
	    .alarm = type,
	};
	return message;
}

/* etcd filters by kind, but not by member. */
static void alarm_list(struct rpc_call *call)
{
	const Etcdserverpb__AlarmRequest *request = (Etcdserverpb__AlarmRequest *)call->request;
	struct kv_alarm_list list = {0};
	struct kv_view *view = kv_view_open(replica_kv(call->service->replica));
	enum err err = kv_alarms(view, &call->arena, &list);
	kv_view_close(view);
	if (err != ERR_OK) {
		rpc_fail(call, err);
		return;
	}
	Etcdserverpb__AlarmResponse *answer = rpc_answer(call, rpc_revision(call));
	answer->alarms = arena_zero(&call->arena, list.count, sizeof(Etcdserverpb__AlarmMember *));
	for (size_t at = 0; at < list.count; at++) {
		const struct kv_alarm *alarm = &list.alarms[at];
		if (request->alarm == ETCDSERVERPB__ALARM_TYPE__NONE || (int)request->alarm == (int)alarm->kind)
			answer->alarms[answer->n_alarms++] =
			    alarm_member(call, alarm->member, (Etcdserverpb__AlarmType)alarm->kind);
	}
	rpc_reply(call, &answer->base);
}

static void alarm_fail(struct rpc_call *call, enum err err)
{
	if (err == ERR_LIMIT)
		rpc_finish(call, RPC_RESOURCE_EXHAUSTED, "etcdserver: too many alarms");
	else
		rpc_fail(call, err);
}

/* Answers with the alarm that was raised or cleared, or with none if there was none to clear. */
static void alarm_changed(struct rpc_call *call, const struct kv_result *result)
{
	const Etcdserverpb__AlarmRequest *request = (Etcdserverpb__AlarmRequest *)call->request;
	Etcdserverpb__AlarmMember *alarm = alarm_member(call, request->memberid, request->alarm);
	Etcdserverpb__AlarmResponse *answer = rpc_answer(call, result->revision);
	answer->alarms = &alarm;
	answer->n_alarms = result->succeeded ? 1 : 0;
	rpc_reply(call, &answer->base);
}

static void alarm_change(struct rpc_call *call, enum kv_alarm_action action)
{
	const Etcdserverpb__AlarmRequest *request = (Etcdserverpb__AlarmRequest *)call->request;
	const struct kv_command command = {
	    .kind = KV_COMMAND_ALARM,
	    .alarm = {.action = action, .kind = (enum kv_alarm_kind)request->alarm, .member = request->memberid},
	};
	if (request->alarm == ETCDSERVERPB__ALARM_TYPE__NONE)
		rpc_reply_header(call); /* nothing is raised or cleared */
	else
		rpc_propose(call, &command, alarm_changed);
}

static void maintenance_alarm(struct rpc_call *call)
{
	const Etcdserverpb__AlarmRequest *request = (Etcdserverpb__AlarmRequest *)call->request;
	if ((unsigned)request->alarm > ETCDSERVERPB__ALARM_TYPE__CORRUPT) {
		rpc_finish(call, RPC_INVALID_ARGUMENT, "etcdserver: unknown alarm");
		return;
	}
	if (request->action != ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__GET &&
	    !rpc_is_for_caller(call, RPC_NEEDS_OPERATOR))
		return;
	switch (request->action) {
	case ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__GET:
		rpc_barrier(call, alarm_list);
		return;
	case ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__ACTIVATE:
		alarm_change(call, KV_ALARM_RAISE);
		return;
	case ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__DEACTIVATE:
		alarm_change(call, KV_ALARM_CLEAR);
		return;
	case _ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION_IS_INT_SIZE:
		break;
	}
	rpc_finish(call, RPC_INVALID_ARGUMENT, "etcdserver: unknown alarm action"); /* proto3 accepts any number */
}

/* ---- Hash ---- */

/* A hash of the whole state: both halves of the rolling checksum that members compare. */
static void maintenance_hash(struct rpc_call *call)
{
	struct kv_stats stats = {0};
	struct kv_view *view = kv_view_open(replica_kv(call->service->replica));
	int64_t revision = kv_view_revision(view);
	enum err err = kv_stats(view, &stats);
	kv_view_close(view);
	if (err != ERR_OK) {
		rpc_fail(call, err);
		return;
	}
	Etcdserverpb__HashResponse *answer = rpc_answer(call, revision);
	answer->hash = (uint32_t)(stats.checksum ^ stats.checksum >> 32);
	rpc_reply(call, &answer->base);
}

/* ---- MoveLeader ---- */

static void leader_moved(struct rpc_call *call, const struct replica_change_outcome *outcome)
{
	if (outcome->err == ERR_OK)
		rpc_reply(call, rpc_answer_bare(call)); /* etcd sends no header */
	else if (outcome->err == ERR_NOT_FOUND || outcome->err == ERR_INVALID)
		rpc_finish(call, RPC_FAILED_PRECONDITION, "etcdserver: bad leader transferee");
	else if (outcome->err == ERR_TIMEOUT || outcome->err == ERR_BUSY || outcome->err == ERR_UNKNOWN_OUTCOME)
		rpc_finish(call, RPC_UNAVAILABLE, "etcdserver: request timed out, leader transfer took too long");
	else
		rpc_fail(call, outcome->err);
}

/* In etcd, only the leader accepts this. The others refuse, and etcdctl asks each member until it finds the leader. */
static void maintenance_move_leader(struct rpc_call *call)
{
	uint64_t target = ((const Etcdserverpb__MoveLeaderRequest *)call->request)->targetid;
	struct replica_status status = {0};
	replica_status(call->service->replica, &call->arena, &status);
	const struct replica_member_status *member = member_status(&status, target);
	if (status.leader_id != status.member_id)
		rpc_fail(call, ERR_NOT_LEADER);
	else if (member == NULL || !member->is_voter)
		rpc_finish(call, RPC_FAILED_PRECONDITION, "etcdserver: bad leader transferee");
	else
		rpc_change(call,
		           &(struct replica_change){
		               .kind = REPLICA_LEAD, .id = target, .name = "", .peer_urls = "", .client_urls = ""},
		           leader_moved);
}

/* ---- Snapshot, Defragment, Downgrade ---- */

/* As etcd: the database, and then its digest in a message of its own (server/etcdserver/api/v3rpc/maintenance.go). */
static enum err snapshot_send(struct rpc_call *call, const struct delivery_piece *piece)
{
	uint64_t data_bytes = piece->progress.total - SNAPSHOT_DIGEST_BYTES;
	const Etcdserverpb__SnapshotResponse response = {
	    .base = PROTO_BASE(etcdserverpb__snapshot_response),
	    .remaining_bytes = piece->sent_bytes < data_bytes ? data_bytes - piece->sent_bytes : 0,
	    .blob = proto_data(piece->data),
	    .version = (char *)RPC_ETCD_STORAGE_VERSION,
	};
	return rpc_send(call, &response.base);
}

static void maintenance_snapshot(struct rpc_call *call)
{
	static const struct delivery_form form = {
	    .message_bytes = SNAPSHOT_MESSAGE_BYTES, .tail_bytes = SNAPSHOT_DIGEST_BYTES, .send = snapshot_send};
	delivery_begin(call, &(struct backup_wish){.kind = BACKUP_ETCD}, &form);
}

/* There is nothing to defragment: space is freed in the background. */
static void maintenance_defragment(struct rpc_call *call)
{
	rpc_reply(call, rpc_answer_bare(call)); /* no header, as in etcd */
}

/* MAJOR.MINOR, with or without a patch level, as etcd reads it. */
static bool version_is_good(const char *version)
{
	unsigned major, minor, patch;
	int size = 0, whole = (int)strlen(version);
	if (sscanf(version, "%9u.%9u%n", &major, &minor, &size) == 2 && size == whole)
		return true;
	return sscanf(version, "%9u.%9u.%9u%n", &major, &minor, &patch, &size) == 3 &&
	       (size == whole || version[size] == '-' || version[size] == '+');
}

/* No etcd version can read this data, so there is no version to downgrade to. */
static void maintenance_downgrade(struct rpc_call *call)
{
	const Etcdserverpb__DowngradeRequest *request = (Etcdserverpb__DowngradeRequest *)call->request;
	switch (request->action) {
	case ETCDSERVERPB__DOWNGRADE_REQUEST__DOWNGRADE_ACTION__CANCEL:
		rpc_finish(call, RPC_FAILED_PRECONDITION, "etcdserver: no inflight downgrade job");
		return;
	case ETCDSERVERPB__DOWNGRADE_REQUEST__DOWNGRADE_ACTION__VALIDATE:
	case ETCDSERVERPB__DOWNGRADE_REQUEST__DOWNGRADE_ACTION__ENABLE:
		rpc_finish(call, RPC_INVALID_ARGUMENT,
		           version_is_good(request->version) ? "etcdserver: invalid downgrade target version"
		                                             : "etcdserver: wrong downgrade target version format");
		return;
	case _ETCDSERVERPB__DOWNGRADE_REQUEST__DOWNGRADE_ACTION_IS_INT_SIZE:
		break;
	}
	rpc_finish(call, RPC_UNKNOWN, "etcdserver: unknown method"); /* proto3 accepts any number */
}

#define MAINTENANCE_ROW(method, path, need, ...)                                                                       \
	{                                                                                                              \
		.service = &etcdserverpb__maintenance__descriptor, .name = method, .gateway = path,                    \
		.needs = RPC_NEEDS_##need, __VA_ARGS__                                                                 \
	}

const struct rpc_method rpc_maintenance_methods[] = {
    MAINTENANCE_ROW("Alarm", "/v3/maintenance/alarm", USER, .begin = maintenance_alarm, .fail = alarm_fail,
                    .on_observer = true),
    MAINTENANCE_ROW("Status", "/v3/maintenance/status", USER, .begin = maintenance_status, .on_observer = true),
    MAINTENANCE_ROW("Defragment", "/v3/maintenance/defragment", OPERATOR, .begin = maintenance_defragment),
    MAINTENANCE_ROW("Hash", "/v3/maintenance/hash", OPERATOR, .begin = maintenance_hash),
    MAINTENANCE_ROW("HashKV", "/v3/maintenance/hashkv", OPERATOR, .begin = hash_kv_begin, .ended = hash_kv_ended),
    MAINTENANCE_ROW("Snapshot", "/v3/maintenance/snapshot", ROOT, .kind = RPC_SERVER_STREAM,
                    .begin = maintenance_snapshot, .drained = delivery_drained, .ended = delivery_ended),
    MAINTENANCE_ROW("MoveLeader", "/v3/maintenance/transfer-leadership", OPERATOR, .begin = maintenance_move_leader),
    MAINTENANCE_ROW("Downgrade", "/v3/maintenance/downgrade", OPERATOR, .begin = maintenance_downgrade),
};
const size_t rpc_maintenance_count = sizeof rpc_maintenance_methods / sizeof *rpc_maintenance_methods;
