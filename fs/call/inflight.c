/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/call/inflight.h"

#include "fs/call/call.h"

void inflight_fini(struct inflight *inflight)
{
	map_fini(&inflight->calls);
	pthread_mutex_destroy(&inflight->mutex);
}

uint64_t inflight_add(struct inflight *inflight, struct call *call)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&inflight->mutex);
	uint64_t op = ++inflight->last;
	map_set(&inflight->calls, op, call);
	return op;
}

void inflight_remove(struct inflight *inflight, uint64_t op)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&inflight->mutex);
	map_remove(&inflight->calls, op);
}

size_t inflight_count(struct inflight *inflight)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&inflight->mutex);
	return inflight->calls.count;
}

bool inflight_claim(struct inflight *inflight, uint64_t op)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&inflight->mutex);
	struct call *call = map_find(&inflight->calls, op);
	if (!call || !call_move(call, CALL_WAITING, CALL_COMMITTED) || call->needs_replay)
		return false;
	call->owes_events = call->req != NULL;
	if (call->owes_events)
		ledger_begin(call->fs->ledger);
	return true;
}
