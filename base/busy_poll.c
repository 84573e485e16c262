/* SPDX-License-Identifier: Apache-2.0 */
#include "base/busy_poll.h"

#include <poll.h>
#include <sched.h>
#include <stdatomic.h>

#include "base/clock.h"

void busy_poll(int fd)
{
	static atomic_flag is_taken = ATOMIC_FLAG_INIT;
	struct pollfd input = {.fd = fd, .events = POLLIN};
	if (atomic_flag_test_and_set(&is_taken))
		return;
	uint64_t until_ns = clock_steady_ns() + BUSY_POLL_NS;
	while (poll(&input, 1, 0) == 0 && clock_steady_ns() < until_ns)
		sched_yield();
	atomic_flag_clear(&is_taken);
}
