/* SPDX-License-Identifier: Apache-2.0 */
#include "api/control/rows.h"

#include <string.h>

#include "api/control/scope.h"
#include "api/rpc/rpc.h"
#include "base/visible.h"
#include "store/object/profile.h"
#include "store/subtree/tree.h"

/* The second argument says what the method needs of clients of the client port (enum rpc_need). Only the user that runs
 * etcfsd can open the control socket. */
#define ROW(name_, needs_, ...)                                                                                        \
	.service = &etcfs__control__node__descriptor, .name = #name_, .needs = RPC_NEEDS_##needs_, __VA_ARGS__
#define READ(name_, needs_) ROW(name_, needs_, .begin = rpc_read_begin, .read = control_##name_)
#define CHANGE(name_, needs_) ROW(name_, needs_, .begin = control_##name_, .changes = true)
#define LONG .is_long = true
#define OBSERVER .on_observer = true

const struct rpc_method control_methods[] = {
    {ROW(status, NEIGHBOUR, .begin = control_status), OBSERVER},
    {ROW(members, NEIGHBOUR, .begin = control_members)},
    {READ(get, RIGHTS), OBSERVER},
    {READ(list, RIGHTS), LONG, OBSERVER},
    {READ(log, RIGHTS), LONG, OBSERVER},
    {READ(locks, RIGHTS), LONG},
    {READ(leases, USER), LONG},
    {READ(tree, RIGHTS), LONG, OBSERVER},
    {ROW(watch, RIGHTS, .kind = RPC_SERVER_STREAM, .endless = true, .begin = control_watch,
         .drained = control_watch_drained, .ended = control_watch_ended),
     OBSERVER},
    {ROW(backup, ROOT, .kind = RPC_SERVER_STREAM, .begin = control_backup, .drained = delivery_drained,
         .ended = delivery_ended)},
    {CHANGE(put, RIGHTS)},
    {CHANGE(delete, RIGHTS), LONG},
    {CHANGE(restore, ROOT), LONG},
    {CHANGE(apply, ROOT), LONG},
    {CHANGE(amend, NEIGHBOUR), LONG}, /* it asks for more itself */
    {CHANGE(import, ROOT), LONG},
    {CHANGE(compact, ROOT)},
    {READ(export, RIGHTS), LONG, OBSERVER},
    {READ(sync_list, ROOT), LONG, OBSERVER},
    {CHANGE(sync_send, ROOT), LONG},
    {ROW(sync_report, ROOT, .begin = control_sync_report), OBSERVER},
    {ROW(rollout, ROOT, .begin = control_rollout, .ended = control_rollout_ended)},
    {ROW(observers, ROOT, .begin = control_observers, .ended = control_rollout_ended)},
    {ROW(rollout_forget, ROOT, .begin = control_rollout_forget), OBSERVER},
    {READ(plans, ROOT), LONG},
    {CHANGE(plan_change, ROOT), LONG},
    {CHANGE(lease_grant, USER)},
    {CHANGE(lease_revoke, USER), LONG},
    {CHANGE(lease_keep, USER), LONG},
    {READ(profiles, ROOT), LONG},
    {CHANGE(profile_change, ROOT), LONG},
    {CHANGE(crl, ROOT)},
    {CHANGE(member_change, OPERATOR), .fail = control_member_change_fail},
    {CHANGE(leader_move, OPERATOR)},
};
const size_t control_method_count = sizeof control_methods / sizeof *control_methods;

const struct rpc_method *control_method_find(const char *name)
{
	for (size_t at = 0; at < control_method_count; at++)
		if (strcmp(control_methods[at].name, name) == 0)
			return &control_methods[at];
	return NULL;
}

/* ---- shared ---- */

/* The caller has named the path itself, but nothing in it. */
bool control_hears(struct kv_reader *reader, struct bytes path, const struct kv_event *event)
{
	struct bytes key = event->record.key;
	size_t named = scope_trim(path).size;
	named += named < key.size && key.data[named] == '/';
	return reader == NULL || kv_reader_hears(reader, bytes_of(key.data, named), event);
}

enum err control_check_read(struct rpc_call *call, struct kv_view *view, struct bytes key, const struct kv_record *then)
{
	enum err err = kv_may_use(view, call->caller, &(struct kv_grant){.right = KV_RIGHT_READ, .start = key});
	forecast_read(call, &(struct kv_range){.start = key});
	if (err == ERR_OK && !kv_may_read(view, call->caller, key, then))
		err = ERR_PERMISSION;
	return err == ERR_PERMISSION ? rpc_refuse(call, "read", key) : err;
}

/* By the roles, all keys below the directory count, as for a range. */
enum err control_check_list(struct rpc_call *call, struct kv_view *view, struct bytes directory)
{
	const struct kv_range below = kv_prefix(directory, &call->arena);
	enum err err = kv_may_use(view, call->caller, &(struct kv_grant){KV_RIGHT_READ, below.start, below.end});
	if (err != ERR_OK)
		return err;
	return kv_may_list(view, call->caller, directory, tree_with(directory, '-', &call->arena))
	           ? ERR_OK
	           : rpc_refuse(call, "list", directory);
}

struct profile control_own_profile(struct replica *replica, struct kv_view *view, struct arena *arena)
{
	struct replica_status status;
	struct profile profile;
	replica_status(replica, arena, &status);
	const char *name = status.observing->profile;
	return profile_find(view, name, arena, &profile) == ERR_OK ? profile : (struct profile){.name = name};
}

char *control_profile_lacks(const struct profile *profile, struct bytes path, struct arena *arena)
{
	const char *shown = visible_line(path, arena);
	return arena_format(
	    arena,
	    "this observer's profile does not include %s; to add it, run this on a member: etcfs profile add %s %s",
	    shown, profile->name, shown);
}

enum err control_check_profile(struct rpc_call *call, struct kv_view *view, struct bytes path)
{
	if (!replica_is_observer(call->service->replica))
		return ERR_OK;
	const struct profile profile = control_own_profile(call->service->replica, view, &call->arena);
	if (profile_includes(&profile, path))
		return ERR_OK;
	return rpc_explain(call, ERR_NOT_FOUND, "%s", control_profile_lacks(&profile, path, &call->arena));
}

enum err control_check_size(struct rpc_call *call, size_t key_bytes)
{
	return key_bytes <= LIMIT_KEY_BYTES
	           ? ERR_OK
	           : rpc_explain(call, ERR_TOO_LARGE, "the key is too long: the limit is %d bytes", LIMIT_KEY_BYTES);
}

enum err control_too_old(struct rpc_call *call, struct bytes key, int64_t revision)
{
	return rpc_explain(call, ERR_COMPACTED, "revision %lld of %.*s is no longer available: " TREE_TOO_OLD,
	                   (long long)revision, (int)key.size, (const char *)key.data);
}
