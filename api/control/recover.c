/* SPDX-License-Identifier: Apache-2.0 */
/* Plans `etcfs recover`, or begins it. The node then stops, and starts again as a new cluster: replica/survivor.h. */
#include "api/control/rows.h"
#include "base/proto.h"

static enum err recover_plan(struct rpc_call *call)
{
	const Etcfs__Control__RecoverRequest *request = (const Etcfs__Control__RecoverRequest *)call->request;
	struct replica_recovery *plan = call->state;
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
	return ERR_OK;
}

static void recover_planned(struct rpc_call *call, enum err err)
{
	const struct replica_recovery *plan = call->state;
	if (err != ERR_OK) {
		rpc_fail(call, err);
		return;
	}
	if (((const Etcfs__Control__RecoverRequest *)call->request)->last_index != 0) {
		rpc_note(call, "%s", plan->is_complete ? "with all changes" : "with possible loss");
		replica_ask_recovery(call->service->replica, plan);
	}
	const Etcfs__Control__RecoverResponse response = {.base = PROTO_BASE(etcfs__control__recover_response),
	                                                  .last_index = plan->last_index,
	                                                  .complete = plan->is_complete,
	                                                  .was_refused = plan->was_refused,
	                                                  .old_state = (char *)REPLICA_BEFORE_RECOVERY};
	rpc_reply(call, &response.base);
}

void control_recover(struct rpc_call *call)
{
	call->state = arena_zero(&call->arena, 1, sizeof(struct replica_recovery));
	rpc_work(call, recover_plan, recover_planned);
}
