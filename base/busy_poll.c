/* SPDX-License-Identifier: Apache-2.0 */
#include "base/busy_poll.h"

#include <poll.h>
#include <sched.h>
#include <stdatomic.h>
#include <sys/param.h>

#include "base/clock.h"

enum {
	BUSY_POLL_LATE_NS = 5 * BUSY_POLL_NS,
	BUSY_POLL_LATE_MAX_NS = 30 * 1000 * 1000, /* a longer delay has another cause, such as a stopped process */
	BUSY_POLL_REST = 30,                      /* times the delay */
};

void busy_poll(int fd)
{
	static atomic_flag is_taken = ATOMIC_FLAG_INIT;
	static uint64_t rest_until_ns; /* protected by is_taken */
	struct pollfd input = {.fd = fd, .events = POLLIN};
	if (atomic_flag_test_and_set(&is_taken))
		return;
	uint64_t now_ns = clock_steady_ns(), until_ns = now_ns + BUSY_POLL_NS;
	while (now_ns >= rest_until_ns && now_ns < until_ns && poll(&input, 1, 0) == 0) {
		sched_yield();
		now_ns = clock_steady_ns();
	}
	/* If no core is idle, a yield gives another program a whole time slice, whereas a thread that sleeps is woken
	 * as soon as there is input. */
	if (now_ns > until_ns + BUSY_POLL_LATE_NS)
		rest_until_ns = now_ns + BUSY_POLL_REST * MIN(now_ns - until_ns, BUSY_POLL_LATE_MAX_NS);
	atomic_flag_clear(&is_taken);
}
