/* SPDX-License-Identifier: Apache-2.0 */
#include "api/rpc/gathering.h"

#include "base/clock.h"

/* Counts the bytes outside the limit for gathered answers: the answer waits for the turn, and none waits for it. */
static void gathering_count_waiting(struct gathering *gathering, size_t bytes)
{
	gathering->call->service->gatherings->waiting_bytes += bytes - gathering->waiting_bytes;
	gathering->waiting_bytes = bytes;
}

static bool gathering_has_room(struct gathering *gathering)
{
	const struct service *service = gathering->call->service;
	struct gatherings *all = service->gatherings;
	size_t used = *service->answers_bytes, most = service->answers_bytes_max;
	if (gathering->bytes <= GATHERING_SMALL_BYTES)
		return used - (all->waiting_bytes - gathering->waiting_bytes) <= most + most / 4;
	if (all->turn != NULL && all->turn != gathering)
		return false;
	all->turn = gathering;
	gathering_count_waiting(gathering, 0);
	return used - all->waiting_bytes <= most;
}

static void gathering_refuse(struct gathering *gathering)
{
	rpc_finish(gathering->call, RPC_RESOURCE_EXHAUSTED,
	           "etcdserver: too much response data is waiting to be sent to clients; set a limit in the request, "
	           "or use RangeStream");
}

static void gathering_stop_waiting(struct gathering *gathering)
{
	if (gathering->waits_ns != 0)
		ticks_remove(gathering->call->service->ticks, &gathering->tick);
	gathering->waits_ns = 0;
	gathering_count_waiting(gathering, 0);
}

static void gathering_run(struct tick *tick, uint64_t now_ns)
{
	struct gathering *gathering = (struct gathering *)tick;
	if (gathering_has_room(gathering)) {
		gathering_stop_waiting(gathering);
		gathering->go_on(gathering);
	} else if (now_ns - gathering->waits_ns > GATHERING_WAIT_MS_MAX * CLOCK_NS_PER_MS) {
		gathering_refuse(gathering);
	}
}

static void gathering_wait(struct gathering *gathering)
{
	const struct service *service = gathering->call->service;
	gathering->waits_ns = clock_steady_ns();
	ticks_add(service->ticks, &gathering->tick);
	if (service->gatherings->turn != gathering)
		gathering_count_waiting(gathering, gathering->bytes);
	if (service->gatherings->waiting_bytes > service->answers_bytes_max / 4)
		gathering_refuse(gathering);
}

void gathering_begin(struct gathering *gathering, struct rpc_call *call, void (*go_on)(struct gathering *gathering))
{
	*gathering = (struct gathering){.tick.run = gathering_run, .call = call, .go_on = go_on};
}

bool gathering_add(struct gathering *gathering, size_t size)
{
	const struct service *service = gathering->call->service;
	*service->answers_bytes += size;
	gathering->bytes += size;
	if (gathering->bytes > service->answers_bytes_max)
		gathering_refuse(gathering);
	else if (gathering_has_room(gathering))
		return true;
	else
		gathering_wait(gathering);
	return false;
}

void gathering_done(struct gathering *gathering)
{
	struct gatherings *all = gathering->call->service->gatherings;
	if (all->turn == gathering)
		all->turn = NULL;
}

void gathering_end(struct gathering *gathering)
{
	gathering_stop_waiting(gathering);
	gathering_done(gathering);
	*gathering->call->service->answers_bytes -= gathering->bytes;
}
