/* SPDX-License-Identifier: Apache-2.0 */
/* The methods for leases. The leader counts their time: see replica_lease(). */
#include <errno.h>
#include <stdlib.h>

#include "api/control/rows.h"
#include "api/control/shape.h"
#include "api/rpc/rpc.h"
#include "base/proto.h"
#include "store/object/lock_record.h"

enum { LEASES_PAGE = 256 };

enum err control_lease_id(struct rpc_call *call, const char *text, int64_t *ret_id)
{
	char *end;
	errno = 0;
	unsigned long long id = strtoull(text, &end, 16);
	if (text[0] == '\0' || text[0] == '-' || *end != '\0' || errno != 0 || id == 0)
		return rpc_explain(call, ERR_INVALID,
		                   "invalid lease ID '%.40s'; run 'etcfs lease list' to see the existing leases", text);
	*ret_id = (int64_t)id;
	return ERR_OK;
}

static Etcfs__Control__Lease *lease_shape(int64_t id, int64_t ttl_s, struct arena *arena)
{
	Etcfs__Control__Lease *lease = arena_take(arena, sizeof *lease);
	*lease = (Etcfs__Control__Lease){
	    .base = PROTO_BASE(etcfs__control__lease),
	    .id = shape_id((uint64_t)id, arena),
	    .ttl_s = ttl_s,
	};
	return lease;
}

static void lease_reply(struct rpc_call *call, int64_t id, int64_t ttl_s)
{
	const Etcfs__Control__LeaseResponse response = {
	    .base = PROTO_BASE(etcfs__control__lease_response),
	    .lease = lease_shape(id, ttl_s, &call->arena),
	};
	rpc_reply(call, &response.base);
}

/* ---- grant ---- */

static void lease_granted(struct rpc_call *call, const struct kv_result *result)
{
	lease_reply(call, result->lease, result->lease_ttl_s);
}

void control_lease_grant(struct rpc_call *call)
{
	int64_t ttl_s = ((const Etcfs__Control__LeaseGrantRequest *)call->request)->ttl_s;
	const struct kv_command command = {.kind = KV_COMMAND_LEASE_GRANT,
	                                   .lease_grant = {.id = kv_lease_new_id(), .ttl_s = ttl_s}};
	if (ttl_s > 0 && ttl_s <= KV_LEASE_TTL_S_MAX)
		rpc_propose(call, &command, lease_granted);
	else
		rpc_fail(call, rpc_explain(call, ERR_INVALID, "invalid lease TTL; must be between 1 and %lld seconds",
		                           (long long)KV_LEASE_TTL_S_MAX));
}

/* ---- revoke ---- */

/* The name of the node that has file locks among these keys; "" if there are none. */
static char *lease_locker(struct kv_view *view, const struct kv_key_list *keys, struct arena *arena)
{
	for (size_t at = 0; at < keys->count; at++) {
		uint64_t object;
		int64_t lease;
		struct kv_record record;
		struct lock_record locks;
		if (!lock_key_parse(keys->keys[at], &object, &lease))
			continue;
		bool known = kv_get(view, keys->keys[at], arena, &record) == ERR_OK &&
		             lock_record_decode(&record, arena, &locks) == ERR_OK;
		return known ? shape_member(view, locks.member, arena)
		             : shape_string("?", arena); /* written by a newer version */
	}
	return shape_string("", arena);
}

/* Looks at the state of this node. A node that takes a lock meanwhile loses the lease, and takes the lock again. */
static enum err lease_check_locks(struct rpc_call *call, int64_t id)
{
	struct kv_key_list keys = {0};
	struct kv_view *view = kv_view_open(replica_kv(call->service->replica));
	enum err err = kv_lease_keys(view, id, &call->arena, &keys);
	const char *node = err == ERR_OK ? lease_locker(view, &keys, &call->arena) : "";
	kv_view_close(view);
	if (err != ERR_OK || node[0] == '\0')
		return err;
	return rpc_explain(call, ERR_INVALID,
	                   "cannot revoke the lease: running programs on %s would lose their file locks (see 'etcfs "
	                   "locks'); use --force to revoke it anyway",
	                   node);
}

static enum err lease_check(struct rpc_call *call)
{
	const Etcfs__Control__LeaseRevokeRequest *request = (const Etcfs__Control__LeaseRevokeRequest *)call->request;
	int64_t *id = call->state;
	enum err err = control_lease_id(call, request->id, id);
	return err == ERR_OK && !request->force ? lease_check_locks(call, *id) : err;
}

static void lease_revoked(struct rpc_call *call, const struct kv_result *result)
{
	lease_reply(call, *(const int64_t *)call->state, 0);
}

static void lease_checked(struct rpc_call *call, enum err err)
{
	const int64_t *id = call->state;
	const struct kv_command command = {
	    .kind = KV_COMMAND_LEASE_REVOKE, .caller = *call->caller, .lease_revoke = {.id = *id}};
	if (err != ERR_OK)
		rpc_fail(call, err);
	else
		rpc_propose(call, &command, lease_revoked);
}

void control_lease_revoke(struct rpc_call *call)
{
	call->state = arena_zero(&call->arena, 1, sizeof(int64_t));
	rpc_work(call, lease_check, lease_checked);
}

/* ---- keep ---- */

static void lease_kept(struct rpc_call *call, void *id, const struct replica_lease_outcome *outcome)
{
	if (outcome->err != ERR_OK)
		rpc_fail(call, outcome->err);
	else
		lease_reply(call, *(const int64_t *)id, outcome->ttl_s);
}

static enum err lease_check_keep(struct rpc_call *call)
{
	const int64_t *id = call->state;
	struct kv_view *view = kv_view_open(replica_kv(call->service->replica));
	enum err err = rpc_may_keep_lease(view, call->caller, *id);
	kv_view_close(view);
	return err;
}

static void lease_keep(struct rpc_call *call, enum err err)
{
	int64_t *id = call->state;
	if (err == ERR_OK)
		rpc_lease(call, REPLICA_LEASE_KEEP_ALIVE, *id, id, lease_kept);
	else
		rpc_fail(call, err);
}

void control_lease_keep(struct rpc_call *call)
{
	const Etcfs__Control__LeaseKeepRequest *request = (const Etcfs__Control__LeaseKeepRequest *)call->request;
	call->state = arena_zero(&call->arena, 1, sizeof(int64_t));
	enum err err = control_lease_id(call, request->id, call->state);
	if (err == ERR_OK)
		rpc_work(call, lease_check_keep, lease_keep);
	else
		lease_keep(call, err);
}

/* ---- all ---- */

/* Leaves out the keys that the caller may not list, or not read. */
static enum err lease_add_keys(struct kv_reader *reader, struct kv_view *view, struct arena *arena, int64_t id,
                               Etcfs__Control__Lease *lease)
{
	struct kv_key_list list;
	enum err err = kv_lease_keys(view, id, arena, &list);
	if (err != ERR_OK)
		return err;
	lease->locks_of = lease_locker(view, &list, arena);
	lease->keys = arena_take(arena, (list.count + 1) * sizeof *lease->keys);
	for (size_t at = 0; at < list.count; at++)
		if (kv_reader_lists(reader, BYTES_NONE, list.keys[at]) && kv_reader_reads(reader, list.keys[at], NULL))
			lease->keys[lease->n_keys++] = proto_data(list.keys[at]);
	return ERR_OK;
}

static enum err leases_add(struct rpc_call *call, struct kv_view *view, int64_t after,
                           Etcfs__Control__LeasesResponse *response)
{
	struct arena *arena = &call->arena;
	struct kv_lease_list list;
	enum err err = kv_leases(view, after, LEASES_PAGE, arena, &list);
	if (err != ERR_OK)
		return err;
	response->leases = arena_take(arena, (list.count + 1) * sizeof *response->leases);
	response->more = list.count == LEASES_PAGE;
	struct kv_reader *reader = kv_reader_new(view, call->caller);
	for (size_t at = 0; at < list.count && err == ERR_OK; at++) {
		const struct kv_lease *lease = &list.leases[at];
		Etcfs__Control__Lease *shown = lease_shape(lease->id, lease->ttl_s, arena);
		shown->granted = shape_time(lease->granted_ns, arena);
		err = lease_add_keys(reader, view, arena, lease->id, shown);
		response->leases[response->n_leases++] = shown;
	}
	kv_reader_free(reader);
	return err;
}

enum err control_leases(struct rpc_call *call, struct kv_view *view, void *answer)
{
	const char *text = ((const Etcfs__Control__LeasesRequest *)call->request)->after;
	int64_t after = 0;
	enum err err = text[0] != '\0' ? control_lease_id(call, text, &after) : ERR_OK;
	return err == ERR_OK ? leases_add(call, view, after, answer) : err;
}
