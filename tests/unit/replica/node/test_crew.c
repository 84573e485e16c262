/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/node/crew.h"

#include <glob.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "tests/unit/unit.h"

enum { WANTS = 20000, POSTERS = 3 };

struct shift {
	struct crew *crew;
	atomic_int inside[CREW_DUTIES];
	atomic_uint wanted[CREW_DUTIES], seen[CREW_DUTIES], runs[CREW_DUTIES];
	atomic_bool crowded, hold, is_held, keeps_wanting, has_stopped;
	atomic_uint guest_runs[CREW_DUTIES];
	atomic_uint_fast64_t wake_at_ns; /* for the next run of the raft duty to ask for */
};

static _Thread_local bool is_guest;

static void shift_work(struct shift *shift, enum crew_duty duty)
{
	if (atomic_fetch_add(&shift->inside[duty], 1) != 0)
		atomic_store(&shift->crowded, true);
	crew_check(shift->crew, duty);
	atomic_fetch_add(&shift->guest_runs[duty], is_guest);
	atomic_store(&shift->seen[duty], atomic_load(&shift->wanted[duty]));
	atomic_fetch_add(&shift->runs[duty], 1);
	atomic_fetch_sub(&shift->inside[duty], 1);
}

static void work_log(void *argument)
{
	struct shift *shift = argument;
	while (atomic_load(&shift->hold)) {
		atomic_store(&shift->is_held, true);
		poll(NULL, 0, 1);
	}
	shift_work(shift, CREW_LOG);
	if (is_guest && atomic_load(&shift->keeps_wanting))
		crew_want(shift->crew, CREW_LOG);
}

static void work_raft(void *argument)
{
	struct shift *shift = argument;
	shift_work(shift, CREW_RAFT);
	uint64_t wake_at_ns = atomic_exchange(&shift->wake_at_ns, 0);
	if (wake_at_ns != 0) {
		crew_wake_at(shift->crew, wake_at_ns);
		return;
	}
	atomic_fetch_add(&shift->wanted[CREW_APPLY], 1);
	crew_want(shift->crew, CREW_APPLY); /* from inside a duty, as the roles do */
}

static void work_apply(void *argument)
{
	shift_work(argument, CREW_APPLY);
}

/* No other thread takes the mutex here. So if all threads of the crew sleep, they wait for their conditions. */
static bool crew_sleeps(void)
{
	glob_t found;
	unsigned asleep = 0;
	assert_int_equal(glob("/proc/self/task/*/stat", 0, NULL, &found), 0);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		char line[64] = "";
		FILE *file = fopen(found.gl_pathv[i], "re");
		if (file == NULL)
			continue; /* a thread of an earlier case has just ended */
		asleep += fgets(line, sizeof line, file) != NULL && strstr(line, "(etcfs-replica) S") != NULL;
		fclose(file);
	}
	globfree(&found);
	return asleep == CREW_DUTIES;
}

static void shift_begin(struct shift *shift)
{
	static const crew_work work[CREW_DUTIES] = {
	    [CREW_LOG] = work_log, [CREW_RAFT] = work_raft, [CREW_APPLY] = work_apply};
	*shift = (struct shift){.crew = crew_new(work, shift)};
	crew_start(shift->crew);
}

static void shift_end(struct shift *shift)
{
	crew_stop(shift->crew);
	crew_free(shift->crew);
	assert_false(atomic_load(&shift->crowded));
}

static void shift_want(struct shift *shift, enum crew_duty duty)
{
	atomic_fetch_add(&shift->wanted[duty], 1);
	crew_want(shift->crew, duty);
}

/* Then only a call wakes a thread of the crew. */
static void shift_begin_asleep(struct shift *shift)
{
	shift_begin(shift);
	WAIT_FOR(crew_sleeps());
}

static void shift_help(struct shift *shift, enum crew_duty duty, enum crew_reach reach)
{
	atomic_fetch_add(&shift->wanted[duty], 1);
	crew_note(shift->crew, duty);
	is_guest = true;
	crew_help(shift->crew, reach);
	is_guest = false;
}

static void *post(void *argument)
{
	for (int i = 0; i < WANTS; i++) {
		enum crew_duty duty = i % 2 != 0 ? CREW_RAFT : CREW_LOG;
		if (i % 5 < 2)
			shift_want(argument, duty);
		else
			shift_help(argument, duty, (enum crew_reach)(i % 3));
	}
	return NULL;
}

static void no_wish_is_lost_and_no_duty_done_twice_at_a_time(void **state)
{
	struct shift shift;
	pthread_t threads[POSTERS];
	shift_begin(&shift);
	for (int i = 0; i < POSTERS; i++)
		pthread_create(&threads[i], NULL, post, &shift);
	for (int i = 0; i < POSTERS; i++)
		pthread_join(threads[i], NULL);
	for (enum crew_duty duty = 0; duty < CREW_DUTIES; duty++)
		WAIT_FOR(atomic_load(&shift.seen[duty]) == atomic_load(&shift.wanted[duty]));
	shift_end(&shift);
}

static void single_wishes_wake_a_sleeping_crew(void **state)
{
	struct shift shift;
	shift_begin(&shift);
	for (unsigned i = 1; i <= 200; i++) {
		shift_want(&shift, CREW_RAFT);
		WAIT_FOR(atomic_load(&shift.seen[CREW_RAFT]) == i && atomic_load(&shift.seen[CREW_APPLY]) == i);
	}
	shift_end(&shift);
}

static void a_blocked_duty_keeps_no_other_from_being_done(void **state)
{
	struct shift shift;
	shift_begin(&shift);
	atomic_store(&shift.hold, true);
	shift_want(&shift, CREW_LOG);
	for (unsigned i = 1; i <= 20; i++) {
		shift_want(&shift, CREW_RAFT);
		WAIT_FOR(atomic_load(&shift.seen[CREW_APPLY]) == i);
	}
	assert_int_equal(atomic_load(&shift.runs[CREW_LOG]), 0);
	atomic_store(&shift.hold, false);
	WAIT_FOR(atomic_load(&shift.runs[CREW_LOG]) == 1);
	shift_end(&shift);
}

static void the_raft_duty_is_done_when_its_time_comes(void **state)
{
	struct shift shift;
	shift_begin(&shift);
	uint64_t at_ns = clock_steady_ns() + 30 * CLOCK_NS_PER_MS;
	crew_wake_at(shift.crew, at_ns);
	shift_want(&shift, CREW_LOG); /* makes a thread check the time again */
	WAIT_FOR(atomic_load(&shift.runs[CREW_RAFT]) != 0);
	assert_true(clock_steady_ns() >= at_ns);
	shift_end(&shift);
}

static void a_thread_that_prefers_a_duty_that_blocks_calls_another_for_its_own(void **state)
{
	struct shift shift;
	shift_begin_asleep(&shift);
	atomic_store(&shift.hold, true);
	crew_note(shift.crew, CREW_LOG);
	shift_want(&shift, CREW_RAFT);
	WAIT_FOR(atomic_load(&shift.runs[CREW_RAFT]) == 1);
	atomic_store(&shift.hold, false);
	shift_end(&shift);
}

static void a_guest_does_what_is_within_its_reach_and_the_crew_does_the_rest(void **state)
{
	static const unsigned steps[] = {[CREW_REACH_RAFT] = 1, [CREW_REACH_ALL] = 1},
	                      applies[] = {[CREW_REACH_ALL] = 1};
	for (enum crew_reach reach = CREW_REACH_NONE; reach <= CREW_REACH_ALL; reach++) {
		struct shift shift;
		shift_begin_asleep(&shift);
		shift_help(&shift, CREW_RAFT, reach);
		WAIT_FOR(atomic_load(&shift.runs[CREW_APPLY]) == 1);
		assert_int_equal(atomic_load(&shift.guest_runs[CREW_RAFT]), steps[reach]);
		assert_int_equal(atomic_load(&shift.guest_runs[CREW_APPLY]), applies[reach]);
		shift_help(&shift, CREW_LOG, CREW_REACH_RAFT);
		WAIT_FOR(atomic_load(&shift.runs[CREW_LOG]) == 1);
		assert_int_equal(atomic_load(&shift.guest_runs[CREW_LOG]), 0);
		shift_end(&shift);
	}
}

static void a_guest_leaves_endless_work_to_the_crew(void **state)
{
	struct shift shift;
	shift_begin_asleep(&shift);
	atomic_store(&shift.keeps_wanting, true);
	shift_help(&shift, CREW_LOG, CREW_REACH_ALL);
	assert_int_equal(atomic_load(&shift.guest_runs[CREW_LOG]), CREW_GUEST_RUNS_MAX);
	WAIT_FOR(atomic_load(&shift.runs[CREW_LOG]) == CREW_GUEST_RUNS_MAX + 1);
	shift_end(&shift);
}

static void the_crew_keeps_the_time_that_a_guest_has_set(void **state)
{
	struct shift shift;
	shift_begin_asleep(&shift);
	atomic_store(&shift.wake_at_ns, clock_steady_ns() + 10 * CLOCK_NS_PER_MS);
	shift_help(&shift, CREW_RAFT, CREW_REACH_RAFT);
	WAIT_FOR(atomic_load(&shift.runs[CREW_RAFT]) == 2);
	shift_end(&shift);
}

static void *help_with_the_log(void *argument)
{
	shift_help(argument, CREW_LOG, CREW_REACH_ALL);
	return NULL;
}

static void *stop(void *argument)
{
	struct shift *shift = argument;
	crew_stop(shift->crew);
	atomic_store(&shift->has_stopped, true);
	return NULL;
}

static void a_blocked_guest_delays_the_stop_and_nothing_else(void **state)
{
	struct shift shift;
	pthread_t guest, stopper;
	shift_begin_asleep(&shift);
	atomic_store(&shift.hold, true);
	pthread_create(&guest, NULL, help_with_the_log, &shift);
	WAIT_FOR(atomic_load(&shift.is_held));
	shift_want(&shift, CREW_RAFT);
	WAIT_FOR(atomic_load(&shift.runs[CREW_APPLY]) == 1);
	shift_help(&shift, CREW_LOG, CREW_REACH_ALL); /* returns, although the duty is taken */

	pthread_create(&stopper, NULL, stop, &shift);
	for (int i = 0; i < 50; i++) { /* gives a wrong stop the time to return */
		atomic_store(&shift.is_held, false);
		WAIT_FOR(atomic_load(&shift.is_held));
		assert_false(atomic_load(&shift.has_stopped));
	}
	atomic_store(&shift.hold, false);
	WAIT_FOR(atomic_load(&shift.has_stopped));
	pthread_join(stopper, NULL);
	pthread_join(guest, NULL);

	unsigned runs = atomic_load(&shift.runs[CREW_RAFT]);
	shift_help(&shift, CREW_RAFT, CREW_REACH_ALL);
	assert_int_equal(atomic_load(&shift.runs[CREW_RAFT]), runs);
	shift_end(&shift);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(no_wish_is_lost_and_no_duty_done_twice_at_a_time),
	    cmocka_unit_test(single_wishes_wake_a_sleeping_crew),
	    cmocka_unit_test(a_blocked_duty_keeps_no_other_from_being_done),
	    cmocka_unit_test(the_raft_duty_is_done_when_its_time_comes),
	    cmocka_unit_test(a_thread_that_prefers_a_duty_that_blocks_calls_another_for_its_own),
	    cmocka_unit_test(a_guest_does_what_is_within_its_reach_and_the_crew_does_the_rest),
	    cmocka_unit_test(a_guest_leaves_endless_work_to_the_crew),
	    cmocka_unit_test(the_crew_keeps_the_time_that_a_guest_has_set),
	    cmocka_unit_test(a_blocked_guest_delays_the_stop_and_nothing_else),
	};
	return UNIT_RUN(tests);
}
