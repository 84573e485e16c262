/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/call/timeouts.h"

#include "fs/call/call.h"

void timeouts_add(struct timeouts *timeouts, struct call *call)
{
	atomic_fetch_add(&call->references, 1);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&timeouts->mutex);
	call->is_listed = true;
	TAILQ_INSERT_TAIL(&timeouts->calls, call, next_listed);
}

static bool timeouts_remove_locked(struct timeouts *timeouts, struct call *call)
{
	bool was = call->is_listed;
	if (was)
		TAILQ_REMOVE(&timeouts->calls, call, next_listed);
	call->is_listed = false;
	return was;
}

bool timeouts_remove(struct timeouts *timeouts, struct call *call)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&timeouts->mutex);
	return timeouts_remove_locked(timeouts, call);
}

struct call *timeouts_take(struct timeouts *timeouts, uint64_t begun_ns)
{
	struct call *call;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&timeouts->mutex);
	TAILQ_FOREACH(call, &timeouts->calls, next_listed)
	if (call->begun_ns < begun_ns)
		break;
	if (call)
		timeouts_remove_locked(timeouts, call);
	return call;
}
