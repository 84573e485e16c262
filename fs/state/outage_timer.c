/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/state/outage_timer.h"

#include "base/clock.h"

void outage_timer_observe(struct outage_timer *timer, uint64_t now_ns, uint64_t term)
{
	bool was_paused = now_ns > timer->observed_ns + OUTAGE_PAUSE_MS * CLOCK_NS_PER_MS;
	if (was_paused || term != timer->term)
		timer->disturbed_ns = now_ns;
	timer->observed_ns = now_ns;
	timer->term = term;
}

uint64_t outage_timer_start(struct outage_timer *timer, uint64_t begun_ns)
{
	if (timer->due_ns == 0)
		timer->due_ns = (begun_ns > timer->passed_ns ? begun_ns : timer->passed_ns) + timer->wait_ns;
	return timer->due_ns;
}

void outage_timer_pass(struct outage_timer *timer, uint64_t now_ns)
{
	timer->passed_ns = now_ns;
	timer->due_ns = 0;
	timer->restarts = 0;
}

bool outage_timer_expires(struct outage_timer *timer, uint64_t now_ns)
{
	if (timer->due_ns == 0 || now_ns < timer->due_ns)
		return false;
	if (now_ns >= timer->disturbed_ns + timer->wait_ns || timer->restarts == OUTAGE_RESTARTS_MAX)
		return true;
	timer->due_ns = timer->disturbed_ns + timer->wait_ns;
	timer->restarts++;
	return false;
}
