/* SPDX-License-Identifier: Apache-2.0 */
#include "api/rpc/forecast.h"

#include "api/service/service.h"

void forecast_txn(const struct rpc_call *call, const struct kv_txn *txn)
{
	if (!caller_is_judged(call->caller))
		return;
	AUTO_ARENA struct arena arena = {0};
	struct kv_view *view = kv_view_open(replica_kv(call->service->replica));
	struct bytes key = kv_forecast(view, call->caller, txn, &arena);
	kv_view_close(view);
	if (key.size != 0)
		refusal_foretell(&(struct refusal){.caller = call->caller, .what = key}, call->service->refusals,
		                 &arena);
}

void forecast_read(const struct rpc_call *call, const struct kv_range *range)
{
	const struct kv_op op = {.kind = KV_RANGE, .range.range = *range};
	forecast_txn(call, &(struct kv_txn){.success = &op, .success_count = 1});
}
