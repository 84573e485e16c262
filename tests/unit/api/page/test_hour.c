/* SPDX-License-Identifier: Apache-2.0 */
#include "api/page/hour.h"

#include "base/clock.h"
#include "tests/unit/unit.h"

enum { START_S = 1234 }; /* not at a full minute of the clock */

static void add(struct hour *hour, uint64_t second, struct hour_sample sample)
{
	sample.time_ns = (START_S + second) * CLOCK_NS_PER_S;
	hour_add(hour, &sample);
}

static void see(struct hour *hour, uint64_t second, int64_t revision, uint64_t lag)
{
	add(hour, second, (struct hour_sample){.sees_cluster = true, .revision = revision, .lag = lag});
}

static void a_young_process_has_only_its_own_minutes(void **state)
{
	struct hour hour = {0};
	assert_false(hour_minute(&hour, 0).is_sampled);
	see(&hour, 0, 5000, 0);
	see(&hour, 59, 5003, 0);
	assert_int_equal(hour_minute(&hour, 0).saves, 3);
	for (unsigned age = 1; age < HOUR_MINUTES; age++)
		assert_false(hour_minute(&hour, age).is_sampled);
}

static void a_minute_has_the_sum_of_saves_and_the_largest_lag(void **state)
{
	struct hour hour = {0};
	see(&hour, 0, 10, 1);
	see(&hour, 20, 12, 7);
	see(&hour, 40, 15, 2);
	see(&hour, 60, 16, 3);
	see(&hour, 61, 4, 0); /* the state was replaced */
	assert_int_equal(hour_minute(&hour, 1).saves, 5);
	assert_int_equal(hour_minute(&hour, 1).lag, 7);
	assert_int_equal(hour_minute(&hour, 0).saves, 1);
	assert_int_equal(hour_minute(&hour, 0).lag, 3);
}

static void the_ring_keeps_the_newest_hour(void **state)
{
	struct hour hour = {0};
	int64_t revision = 0;
	for (uint64_t minute = 0; minute <= 200; minute++) {
		revision += (int64_t)minute;
		see(&hour, minute * 60, revision, 0);
	}
	for (unsigned age = 0; age < HOUR_MINUTES; age++)
		assert_int_equal(hour_minute(&hour, age).saves, 200 - age);
}

static void a_pause_leaves_a_gap_and_no_peak(void **state)
{
	struct hour hour = {0};
	for (uint64_t minute = 0; minute < 60; minute++)
		see(&hour, minute * 60, 1, 0);
	see(&hour, UINT64_C(63) * 60, 9000, 0);
	assert_true(hour_minute(&hour, 0).saw_cluster);
	assert_int_equal(hour_minute(&hour, 0).saves, 0);
	for (unsigned age = 1; age < HOUR_MINUTES; age++)
		assert_int_equal(hour_minute(&hour, age).is_sampled, age > 3);
}

static void an_election_loses_no_saves(void **state)
{
	struct hour hour = {0};
	see(&hour, 0, 10, 0);
	add(&hour, 1, (struct hour_sample){0});
	see(&hour, 2, 14, 0);
	assert_int_equal(hour_minute(&hour, 0).saves, 4);
}

static void without_a_leader_only_the_latency_is_known(void **state)
{
	struct hour hour = {0};
	add(&hour, 0, (struct hour_sample){.latency = {2, 100}});
	add(&hour, 60, (struct hour_sample){.latency = {3, 150}});
	add(&hour, 61, (struct hour_sample){.latency = {5, 400}});
	struct hour_minute minute = hour_minute(&hour, 0);
	assert_true(minute.is_sampled);
	assert_false(minute.saw_cluster);
	assert_int_equal(minute.latency.count, 3);
	assert_int_equal(minute.latency.sum_ns, 300);
}

static void a_sample_has_the_revision_of_the_leader_and_no_lag_of_the_dead(void **state)
{
	struct replica_member_status members[] = {
	    {.id = 1, .reachable = true, .revision = 20, .lag = 70},
	    {.id = 2, .reachable = true, .revision = 90},
	    {.id = 3, .reachable = false, .lag = 5000},
	    {.id = 4, .reachable = true, .revision = 999},
	};
	struct replica_status status = {.leader_id = 2, .revision = 20, .members = members, .member_count = 4};
	struct hour_sample sample = hour_sample_of(&status, 1);
	assert_true(sample.sees_cluster);
	assert_int_equal(sample.revision, 90);
	assert_int_equal(sample.lag, 70);
	status.revision = 95; /* newer than the leader's report */
	assert_int_equal(hour_sample_of(&status, 1).revision, 95);
	status.leader_id = 3;
	assert_false(hour_sample_of(&status, 1).sees_cluster);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_young_process_has_only_its_own_minutes),
	    cmocka_unit_test(a_minute_has_the_sum_of_saves_and_the_largest_lag),
	    cmocka_unit_test(the_ring_keeps_the_newest_hour),
	    cmocka_unit_test(a_pause_leaves_a_gap_and_no_peak),
	    cmocka_unit_test(an_election_loses_no_saves),
	    cmocka_unit_test(without_a_leader_only_the_latency_is_known),
	    cmocka_unit_test(a_sample_has_the_revision_of_the_leader_and_no_lag_of_the_dead),
	};
	return UNIT_RUN(tests);
}
