/* SPDX-License-Identifier: Apache-2.0 */
/* Plans `etcfs recover`, or begins it. The node then stops, and starts again as a new cluster: replica/survivor.h. */
#include "api/control/rows.h"
#include "base/proto.h"

struct recover_state {
	struct replica_recovery plan;
	struct kv_member_list unapplied;
	uint64_t ended[LIMIT_MEMBERS]; /* the members whose certificates will end */
	size_t ended_count;
};

static enum err recover_plan(struct rpc_call *call)
{
	const Etcfs__Control__RecoverRequest *request = (const Etcfs__Control__RecoverRequest *)call->request;
	struct recover_state *state = call->state;
	struct replica_recovery *plan = &state->plan;
	struct replica_status status;
	struct problem problem;
	/* Without a quorum, this node may not know that a remote administrator's access was revoked. */
	if (call->caller->kind == CALLER_STRANGER)
		return rpc_explain(call, ERR_CONFLICT, "cannot recover from another machine; log in to the member");
	replica_status(call->service->replica, &call->arena, &status);
	if (replica_plan_recovery(call->service->replica, &status, plan, &problem) != ERR_OK)
		return rpc_explain(call, ERR_CONFLICT, "cannot recover: %s", problem.text);
	if (request->last_index != 0 && request->last_index != plan->last_index)
		return rpc_explain(call, ERR_CONFLICT, "cannot recover: the cluster has changed in the meantime");
	plan->is_complete &= !request->rolled_back;
	state->unapplied = replica_unapplied_members(call->service->replica, &call->arena);
	for (size_t at = 0; at < status.member_count && state->ended_count < LIMIT_MEMBERS; at++)
		if (!status.members[at].self &&
		    !replica_keeps_certificate(call->service->replica, status.members[at].id))
			state->ended[state->ended_count++] = status.members[at].id;
	return ERR_OK;
}

static void recover_planned(struct rpc_call *call, enum err err)
{
	struct recover_state *state = call->state;
	const struct replica_recovery *plan = &state->plan;
	if (err != ERR_OK) {
		rpc_fail(call, err);
		return;
	}
	if (((const Etcfs__Control__RecoverRequest *)call->request)->last_index != 0) {
		rpc_note(call, "%s", plan->is_complete ? "with all changes" : "with possible loss");
		replica_ask_recovery(call->service->replica, plan);
	}
	Etcfs__Control__Member **unapplied = arena_zero(&call->arena, state->unapplied.count, sizeof(void *));
	for (size_t at = 0; at < state->unapplied.count; at++) {
		const struct kv_member *member = &state->unapplied.members[at];
		etcfs__control__member__init(unapplied[at] = arena_take(&call->arena, sizeof **unapplied));
		unapplied[at]->name = (char *)member->name;
		unapplied[at]->peer_urls = (char *)member->peer_urls;
		unapplied[at]->reads_only = member->reads_only;
	}
	const Etcfs__Control__RecoverResponse response = {.base = PROTO_BASE(etcfs__control__recover_response),
	                                                  .last_index = plan->last_index,
	                                                  .complete = plan->is_complete,
	                                                  .was_refused = plan->was_refused,
	                                                  .n_unapplied = state->unapplied.count,
	                                                  .unapplied = unapplied,
	                                                  .n_ends_certificates = state->ended_count,
	                                                  .ends_certificates = state->ended,
	                                                  .old_state = (char *)REPLICA_BEFORE_RECOVERY};
	rpc_reply(call, &response.base);
}

void control_recover(struct rpc_call *call)
{
	call->state = arena_zero(&call->arena, 1, sizeof(struct recover_state));
	rpc_work(call, recover_plan, recover_planned);
}
