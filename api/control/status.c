/* SPDX-License-Identifier: Apache-2.0 */
/* The methods that describe the cluster. They work without a quorum. */
#include "api/control/rows.h"

#include <stdlib.h>
#include <string.h>

#include "api/control/member.h"
#include "api/control/observers.h"
#include "api/control/shape.h"
#include "api/rpc/rpc.h"
#include "base/clock.h"
#include "base/nearest.h"
#include "base/proto.h"
#include "base/visible.h"

enum { STATUS_EXCLUDED_MAX = 256 }; /* names of findings in a request; more than etcfs can send */

static Etcfs__Control__Member *status_member(const struct replica_member_status *member, struct arena *arena)
{
	Etcfs__Control__Member *message = arena_take(arena, sizeof *message);
	*message = (Etcfs__Control__Member){
	    .base = PROTO_BASE(etcfs__control__member),
	    .id = shape_id(member->id, arena),
	    .name = shape_string(member->name, arena),
	    .role = shape_string(member->role, arena),
	    .self = member->self,
	    .reachable = member->reachable,
	    .voter = member->is_voter,
	    .peer_urls = shape_string(member->peer_urls, arena),
	    .client_urls = shape_string(member->client_urls, arena),
	    .version = shape_string(member->version, arena),
	    .term = member->term,
	    .commit = member->commit,
	    .applied = member->applied,
	    .first_index = member->first_index,
	    .last_index = member->last_index,
	    .revision = member->revision,
	    .lag = member->lag,
	    .keys = member->keys,
	    .store_bytes = member->store_bytes,
	    .log_bytes = member->log_bytes,
	    .memory_bytes = member->memory_bytes,
	    .up_since = shape_time(member->started_ns, arena),
	    .heard = shape_time(member->heard_ns, arena),
	    .checksum = shape_id(member->checksum, arena),
	    .checksum_index = member->checksum_index,
	    .wants_no_vote = member->wants_no_vote,
	    .replaces = shape_id(member->replaces, arena),
	    .caught_up = member->caught_up,
	    .snapshot_done_bytes = member->snapshot_done_bytes,
	    .snapshot_total_bytes = member->snapshot_total_bytes,
	    .knows_version = member->knows,
	    .holds_version = member->holds_version,
	    .trouble = shape_string(member->trouble != NULL ? member->trouble : "", arena),
	    .reads_only = member->reads_only,
	    .certificate_serial = shape_string(member->vitals.certificate.serial, arena),
	    .certificate_ca = shape_string(member->vitals.certificate.ca, arena),
	    .crl_revision = member->vitals.crl_revision,
	};
	return message;
}

static Etcfs__Control__MemberAddress *status_address(const struct replica_member_status *member, struct arena *arena)
{
	Etcfs__Control__MemberAddress *message = arena_take(arena, sizeof *message);
	*message = (Etcfs__Control__MemberAddress){
	    .base = PROTO_BASE(etcfs__control__member_address),
	    .id = shape_id(member->id, arena),
	    .name = shape_string(member->name, arena),
	    .voter = member->is_voter,
	    .reads_only = member->reads_only,
	};
	message->peer_urls = urls_split(member->peer_urls, &message->n_peer_urls, arena);
	message->client_urls = urls_split(member->client_urls, &message->n_client_urls, arena);
	return message;
}

/* Sorts n2 before n10. Members with the same name are sorted by their ids. */
static int status_compare(const void *left, const void *right)
{
	const struct replica_member_status *one = left, *other = right;
	int order = strverscmp(one->name, other->name);
	return order != 0 ? order : (one->id > other->id) - (one->id < other->id);
}

static void status_ask(struct rpc_call *call, struct replica_status *ret_status)
{
	replica_status(call->service->replica, &call->arena, ret_status);
	if (ret_status->member_count > 1)
		qsort(ret_status->members, ret_status->member_count, sizeof *ret_status->members, status_compare);
}

static const char *status_name(const struct replica_status *status, uint64_t id, struct arena *arena)
{
	const char *name = member_name(status, id);
	return name[0] != '\0' ? name : shape_id(id, arena);
}

static void status_fill_alarms(Etcfs__Control__StatusResponse *response, const struct replica_status *status,
                               struct arena *arena)
{
	response->alarms = arena_take(arena, status->alarms.count * sizeof *response->alarms);
	for (size_t at = 0; at < status->alarms.count; at++) {
		const struct kv_alarm *alarm = &status->alarms.alarms[at];
		response->alarms[response->n_alarms++] =
		    arena_format(arena, "%s %s", alarm->kind == KV_ALARM_NOSPACE ? "NOSPACE" : "CORRUPT",
		                 status_name(status, alarm->member, arena));
	}
}

static void status_fill_users(Etcfs__Control__StatusResponse *response, struct replica *replica)
{
	struct kv_users users = {0};
	struct kv_view *view = kv_view_open(replica_kv(replica));
	response->users_enabled = kv_users(view, NULL, &users) == ERR_OK && users.are_enabled;
	kv_view_close(view);
}

static void status_fill_conversion(Etcfs__Control__StatusResponse *response, struct replica *replica)
{
	int64_t records = 0;
	struct kv_view *view = kv_view_open(replica_kv(replica));
	response->converting = kv_converted(view, &records) == ERR_OK;
	response->converted_records = response->converting ? records : 0;
	kv_view_close(view);
}

static char *status_warnings(const struct service *service, const struct replica_status *status, struct arena *arena)
{
	struct replica_status all = {.warnings = service->warnings};
	if (status->warnings != NULL)
		replica_status_warn(&all, status->warnings, arena);
	if (service->crl_due_s != 0 && service->crl_due_s * (int64_t)CLOCK_NS_PER_S <= clock_wall_ns())
		replica_status_warn(&all,
		                    "the certificate revocation list is out of date, so recently revoked certificates "
		                    "are still accepted; update the file named by --client-crl-file",
		                    arena);
	return shape_string(all.warnings, arena);
}

static Etcfs__Control__BackupStatus *status_backup(const struct replica_backups *backups, struct arena *arena)
{
	if (backups == NULL)
		return NULL;
	Etcfs__Control__BackupStatus *message = arena_take(arena, sizeof *message);
	*message = (Etcfs__Control__BackupStatus){
	    .base = PROTO_BASE(etcfs__control__backup_status),
	    .directory = shape_string(backups->directory, arena),
	    .newest = shape_time(backups->newest_ns, arena),
	    .revision = backups->revision,
	    .bytes = backups->bytes,
	    .count = backups->count,
	    .next = shape_time(backups->next_ns, arena),
	    .failed = shape_time(backups->failed_ns, arena),
	    .reason = shape_string(backups->reason, arena),
	};
	return message;
}

static Etcfs__Control__Observing *status_observing(struct rpc_call *call, const struct replica_observing *observing)
{
	struct arena *arena = &call->arena;
	if (observing == NULL)
		return NULL;
	Etcfs__Control__Observing *message = arena_take(arena, sizeof *message);
	*message = (Etcfs__Control__Observing){
	    .base = PROTO_BASE(etcfs__control__observing),
	    .profile = shape_string(observing->profile, arena),
	    .paths = arena_zero(arena, observing->path_count + 1, sizeof(char *)),
	    .zone = shape_string(observing->zone, arena),
	    .relay = observing->is_relay,
	    .upstream = shape_string(observing->upstream, arena),
	    .upstream_zone = shape_string(observing->upstream_zone, arena),
	    .reason = shape_string(observing->reason, arena),
	    .remedy = shape_string(observing->remedy, arena),
	    .has_files = observing->age_ms != UINT64_MAX,
	    .age_ms = observing->age_ms != UINT64_MAX ? observing->age_ms : 0,
	};
	for (size_t at = 0; at < observing->path_count && !caller_is_judged(call->caller); at++)
		message->paths[message->n_paths++] = shape_string(visible_line(observing->paths[at], arena), arena);
	return message;
}

static Etcfs__Control__Finding *status_finding(const struct finding *finding, struct arena *arena)
{
	Etcfs__Control__Finding *message = arena_take(arena, sizeof *message);
	*message = (Etcfs__Control__Finding){
	    .base = PROTO_BASE(etcfs__control__finding),
	    .name = shape_string(finding->name, arena),
	    .level = shape_string(finding_level_name(finding->level), arena),
	    .member = shape_string(finding->member, arena),
	    .text = shape_string(finding->text, arena),
	    .remedy = shape_string(finding->remedy, arena),
	};
	return message;
}

static Etcfs__Control__Health *status_health(const struct replica_status *status, struct arena *arena)
{
	const struct findings findings = findings_of(status, arena);
	Etcfs__Control__Health *message = arena_take(arena, sizeof *message);
	*message = (Etcfs__Control__Health){
	    .base = PROTO_BASE(etcfs__control__health),
	    .verdict = shape_string(finding_level_name(findings.level), arena),
	    .summary = shape_string(findings.summary, arena),
	    .findings = arena_take(arena, findings.count * sizeof(Etcfs__Control__Finding *)),
	    .newest_backup = shape_time(findings.backup_s * (int64_t)CLOCK_NS_PER_S, arena),
	    .first_expiry = shape_time(findings.first_expiry_s * (int64_t)CLOCK_NS_PER_S, arena),
	    .first_to_expire = shape_string(findings.first_to_expire, arena),
	    .used_bytes = status->used_bytes,
	    .quota_bytes = findings.quota_bytes,
	    .observers = observers_groups(status, arena),
	};
	for (size_t at = 0; at < findings.count; at++)
		message->findings[message->n_findings++] = status_finding(&findings.all[at], arena);
	return message;
}

static Etcfs__Control__HistoryStatus *status_history(const struct replica_history *history, struct arena *arena)
{
	static const char *const limits[] = {[REPLICA_HISTORY_UNLIMITED] = "none",
	                                     [REPLICA_HISTORY_RETENTION] = "retention",
	                                     [REPLICA_HISTORY_VERSION] = "cluster_version",
	                                     [REPLICA_HISTORY_AGE] = "age",
	                                     [REPLICA_HISTORY_SIZE] = "size"};
	Etcfs__Control__HistoryStatus *message = arena_take(arena, sizeof *message);
	*message = (Etcfs__Control__HistoryStatus){
	    .base = PROTO_BASE(etcfs__control__history_status),
	    .since = shape_time(history->since_ns, arena),
	    .limit = shape_string(limits[history->limit], arena),
	    .limit_ms = history->limit_ms,
	    .limit_revisions = history->limit_revisions,
	    .limit_bytes = history->limit_bytes,
	    .bytes = history->bytes,
	};
	return message;
}

static enum err status_check_finding(struct rpc_call *call, const char *name)
{
	const char **known = NULL;
	size_t count = 0;
	for (; finding_kind_name(count) != NULL; count++) {
		if (strcmp(finding_kind_name(count), name) == 0)
			return ERR_OK;
		known = arena_more(&call->arena, known, count, sizeof *known);
		known[count] = finding_kind_name(count);
	}
	const char *nearest = nearest_word(name, known, count);
	if (nearest != NULL)
		return rpc_explain(call, ERR_INVALID, "--exclude: unknown finding '%.64s'; did you mean %s?", name,
		                   nearest);
	return rpc_explain(
	    call, ERR_INVALID,
	    "--exclude: unknown finding '%.64s'; pass one name per --exclude, as shown by 'etcfs health'", name);
}

static bool status_is_connecting(const struct service *service, const struct replica_status *status)
{
	bool is_connected = status->has_quorum;
	for (size_t at = 0; at < status->member_count; at++)
		is_connected = is_connected && status->members[at].reachable;
	return !is_connected && clock_steady_ns() < service->connecting_until_ns;
}

void control_status(struct rpc_call *call)
{
	const Etcfs__Control__StatusRequest *request = (const Etcfs__Control__StatusRequest *)call->request;
	struct arena *arena = &call->arena;
	struct replica_status status = {0};
	enum err err = request->n_findings <= STATUS_EXCLUDED_MAX ? ERR_OK : ERR_LIMIT;
	for (size_t at = 0; at < request->n_findings && err == ERR_OK; at++)
		err = status_check_finding(call, request->findings[at]);
	if (err != ERR_OK) {
		rpc_fail(call, err);
		return;
	}
	status_ask(call, &status);
	if (status.root_warnings != NULL && !caller_is_judged(call->caller))
		replica_status_warn(&status, status.root_warnings, arena);
	Etcfs__Control__StatusResponse response = {
	    .base = PROTO_BASE(etcfs__control__status_response),
	    .cluster_id = shape_id(status.cluster_id, arena),
	    .member_id = shape_id(status.member_id, arena),
	    .name = shape_string(status.name, arena),
	    .leader = shape_string(member_name(&status, status.leader_id), arena),
	    .trouble = shape_string(status.trouble != NULL ? status.trouble->reason : "", arena),
	    .remedy = shape_string(status.trouble != NULL ? status.trouble->remedy : "", arena),
	    .has_quorum = status.has_quorum,
	    .connecting = status_is_connecting(call->service, &status),
	    .kept_mount = !call->service->has_new_mount,
	    .mount = shape_string(call->service->mount_point, arena),
	    .mount_key = shape_string(call->service->mount_key, arena),
	    .old_mount_pids = status.old_mount_pids,
	    .n_old_mount_pids = caller_is_judged(call->caller) ? 0 : status.old_mount_pid_count,
	    .reads_only = status.reads_only,
	    .observing = status_observing(call, status.observing),
	    .damaged = status.damaged,
	    .differs = status.differs,
	    .out_of_space = status.out_of_space,
	    .term = status.term,
	    .commit = status.commit,
	    .applied = status.applied,
	    .revision = status.revision,
	    .compacted_revision = status.compacted,
	    .snapshot_busy = status.snapshot_busy,
	    .snapshot_done_bytes = status.snapshot_done_bytes,
	    .snapshot_total_bytes = status.snapshot_total_bytes,
	    .version = shape_string(call->service->version, arena),
	    .warning = status_warnings(call->service, &status, arena),
	    .certificate_expiry = shape_time(call->service->certificate_expiry_s * (int64_t)CLOCK_NS_PER_S, arena),
	    .crl_due = shape_time(call->service->crl_due_s * (int64_t)CLOCK_NS_PER_S, arena),
	    .peer_certificate_expiry = shape_time(status.certificate_expiry_s * (int64_t)CLOCK_NS_PER_S, arena),
	    .cluster_version = status.cluster_version,
	    .backup = status_backup(status.backups, arena),
	    .health = status_health(&status, arena),
	    .trusted_cas = (char **)status.cas,
	    .n_trusted_cas = status.ca_count,
	    .history = status.observing == NULL ? status_history(&status.history, arena) : NULL,
	    .members = arena_take(arena, status.member_count * sizeof(Etcfs__Control__Member *)),
	};
	for (size_t at = 0; at < status.member_count; at++)
		response.members[response.n_members++] = status_member(&status.members[at], arena);
	status_fill_alarms(&response, &status, arena);
	status_fill_conversion(&response, call->service->replica);
	status_fill_users(&response, call->service->replica);
	rpc_reply(call, &response.base);
}

void control_members(struct rpc_call *call)
{
	struct arena *arena = &call->arena;
	struct replica_status status = {0};
	status_ask(call, &status);
	Etcfs__Control__MembersResponse response = {
	    .base = PROTO_BASE(etcfs__control__members_response),
	    .members = arena_take(arena, status.member_count * sizeof(Etcfs__Control__MemberAddress *)),
	};
	for (size_t at = 0; at < status.member_count; at++)
		response.members[response.n_members++] = status_address(&status.members[at], arena);
	rpc_reply(call, &response.base);
}
