/* SPDX-License-Identifier: Apache-2.0 */
/* The clock is simulated: it advances only when the code under test yields. */
#include "base/busy_poll.h"

#include <unistd.h>

#include "base/clock.h"
#include "tests/unit/unit.h"

enum { IDLE_YIELD_NS = BUSY_POLL_NS / 10, BUSY_YIELD_NS = 4 * CLOCK_NS_PER_MS };

static uint64_t now_ns, yield_ns;
static unsigned yields;

uint64_t __wrap_clock_steady_ns(void); /* NOLINT(bugprone-reserved-identifier) */
uint64_t __wrap_clock_steady_ns(void)  /* NOLINT(bugprone-reserved-identifier) */
{
	return now_ns;
}

int __wrap_sched_yield(void); /* NOLINT(bugprone-reserved-identifier) */
int __wrap_sched_yield(void)  /* NOLINT(bugprone-reserved-identifier) */
{
	now_ns += yield_ns;
	yields++;
	return 0;
}

/* How often it yields while it waits for input that never comes. */
static unsigned count_yields(uint64_t after_ns, uint64_t each_ns)
{
	int ends[2];
	assert_int_equal(pipe(ends), 0);
	now_ns += after_ns;
	yield_ns = each_ns;
	yields = 0;
	busy_poll(ends[0]);
	close(ends[0]);
	close(ends[1]);
	return yields;
}

static void an_idle_machine_polls_every_time(void **state)
{
	assert_int_equal(count_yields(CLOCK_NS_PER_S, IDLE_YIELD_NS), 10);
	assert_int_equal(count_yields(0, IDLE_YIELD_NS), 10);
}

static void a_slow_yield_suspends_polling_for_a_while(void **state)
{
	assert_int_equal(count_yields(CLOCK_NS_PER_S, BUSY_YIELD_NS), 1);
	assert_int_equal(count_yields(10 * (uint64_t)BUSY_YIELD_NS, BUSY_YIELD_NS), 0);
	assert_int_equal(count_yields(CLOCK_NS_PER_S, IDLE_YIELD_NS), 10);
}

static void polling_resumes_within_a_second_after_the_process_was_stopped(void **state)
{
	assert_int_equal(count_yields(CLOCK_NS_PER_S, 60 * CLOCK_NS_PER_S), 1);
	assert_int_equal(count_yields(CLOCK_NS_PER_S, IDLE_YIELD_NS), 10);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(an_idle_machine_polls_every_time),
	    cmocka_unit_test(a_slow_yield_suspends_polling_for_a_while),
	    cmocka_unit_test(polling_resumes_within_a_second_after_the_process_was_stopped),
	};
	return UNIT_RUN(tests);
}
