/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include "base/clock.h"
#include "fs/state/outage_timer.h"

#define MS(count) ((uint64_t)(count)*CLOCK_NS_PER_MS)

enum { WAIT_MS = 3000, TICK_MS = 100, START_MS = 10000 };

/* A timer whose first unanswered barrier began at START_MS. */
static struct outage_timer started(void)
{
	struct outage_timer timer = {.wait_ns = MS(WAIT_MS), .observed_ns = MS(START_MS), .term = 1};
	assert_int_equal(outage_timer_start(&timer, MS(START_MS)), MS(START_MS + WAIT_MS));
	return timer;
}

/* Lets barriers fail at every tick of this period. Returns when the outage began, or 0. */
static unsigned fail_during(struct outage_timer *timer, unsigned from_ms, unsigned to_ms, uint64_t term)
{
	for (unsigned ms = from_ms; ms <= to_ms; ms += TICK_MS) {
		outage_timer_observe(timer, MS(START_MS + ms), term);
		outage_timer_start(timer, MS(START_MS));
		if (outage_timer_expires(timer, MS(START_MS + ms)))
			return ms;
	}
	return 0;
}

static void all_requests_share_one_wait(void **state)
{
	struct outage_timer timer = started();
	assert_int_equal(outage_timer_start(&timer, MS(START_MS + 500)), MS(START_MS + WAIT_MS));
	assert_int_equal(fail_during(&timer, 0, 9000, 1), WAIT_MS);
}

static void an_old_request_counts_only_from_the_last_success(void **state)
{
	struct outage_timer timer = started();
	assert_int_equal(fail_during(&timer, 0, 2000, 1), 0);
	outage_timer_pass(&timer, MS(START_MS + 2000));
	assert_false(outage_timer_expires(&timer, MS(START_MS + WAIT_MS)));
	assert_int_equal(fail_during(&timer, 2000, 9000, 1), 2000 + WAIT_MS);
}

static void a_pause_is_followed_by_a_whole_wait(void **state)
{
	for (unsigned resumed_ms = 1000; resumed_ms < 8000; resumed_ms += TICK_MS) {
		struct outage_timer timer = started();
		assert_int_equal(fail_during(&timer, resumed_ms, 20000, 1), resumed_ms + WAIT_MS);
	}
}

static void a_split_vote_gets_time_for_another_election(void **state)
{
	struct outage_timer timer = started();
	assert_int_equal(fail_during(&timer, 0, 1900, 1), 0);
	assert_int_equal(fail_during(&timer, 2000, 9000, 2), 2000 + WAIT_MS);
}

static void constant_pauses_delay_the_outage_only_so_long(void **state)
{
	struct outage_timer timer = started();
	const unsigned last_ms = (OUTAGE_RESTARTS_MAX + 1) * WAIT_MS;
	for (unsigned ms = 1000; ms <= last_ms; ms += 1000)
		assert_int_equal(fail_during(&timer, ms, ms, 1), ms == last_ms ? ms : 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(all_requests_share_one_wait),
	    cmocka_unit_test(an_old_request_counts_only_from_the_last_success),
	    cmocka_unit_test(a_pause_is_followed_by_a_whole_wait),
	    cmocka_unit_test(a_split_vote_gets_time_for_another_election),
	    cmocka_unit_test(constant_pauses_delay_the_outage_only_so_long),
	};
	return UNIT_RUN(tests);
}
