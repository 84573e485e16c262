/* SPDX-License-Identifier: Apache-2.0 */
/* When the runs of a test amount to a pass or a failure. */
#include "tests/unit/unit.h"

#include <string.h>

#include "base/random.h"
#include "sync/policy/runs.h"

/* Each letter is a run that passes (p) or fails (f), and the last one repeats. Returns the time of the verdict, which
 * is negative for a failure. */
static int64_t play(enum probe_kind kind, uint64_t timeout_ms, uint64_t run_ms, const char *letters)
{
	struct runs runs = runs_begin(kind, timeout_ms, 0);
	for (uint64_t now_ms = run_ms;; now_ms += runs.pause_ms + run_ms, letters += letters[1] != '\0') {
		enum runs_verdict verdict = runs_judge(&runs, *letters == 'p', now_ms);
		if (verdict != RUNS_AGAIN)
			return verdict == RUNS_PASSED ? (int64_t)now_ms : -(int64_t)now_ms;
	}
}

static void a_broken_service_fails_after_five_seconds(void **state)
{
	assert_int_equal(play(PROBE_CHANGE, 0, 0, "f"), -5000);
	assert_int_equal(play(PROBE_CHANGE, 0, 0, "ppf"), -5000);
	assert_int_equal(play(PROBE_CHANGE, 0, 60000, "f"), -60000);
	assert_int_equal(play(PROBE_BASELINE, 30000, 0, "f"), -1000);
	assert_true(play(PROBE_CHANGE, 0, 0, "pfpfpfpfpfpfpfpfpfpfp") < 0);
}

static void a_slow_service_has_the_timeout(void **state)
{
	assert_true(play(PROBE_CHANGE, 0, 0, "ffffffffffffp") < 0);
	assert_int_equal(play(PROBE_CHANGE, 30000, 0, "ffffffffffffp"), 8000);
	assert_int_equal(play(PROBE_CHANGE, 30000, 0, "f"), -30000);
}

static void a_repeated_test_must_fail_more_than_once(void **state)
{
	assert_true(play(PROBE_ONCE, 0, 60000, "fp") > 0);
	assert_true(play(PROBE_ONCE, 0, 60000, "ffp") < 0);
}

struct flaky {
	struct random *random;
	uint64_t failure_ms; /* how long a failed run takes */
	unsigned one_in;     /* of so many runs, one fails */
	unsigned doubted_runs;
	uint64_t spent_ms; /* on the last verdict */
};

static bool flaky_test_passes(struct flaky *test, enum probe_kind kind)
{
	struct runs runs = runs_begin(kind, 0, test->doubted_runs);
	enum runs_verdict verdict = RUNS_AGAIN;
	for (uint64_t now_ms = 0; verdict == RUNS_AGAIN; now_ms += runs.pause_ms) {
		bool passes = random_below(test->random, test->one_in) != 0;
		test->spent_ms = now_ms += passes ? 20 : test->failure_ms;
		verdict = runs_judge(&runs, passes, now_ms);
	}
	test->doubted_runs = runs.doubted_runs;
	return verdict == RUNS_PASSED;
}

static void a_flaky_test_rarely_fails(void **state)
{
	struct random random;
	random_init(&random, 1);
	struct flaky test = {.random = &random, .failure_ms = 20, .one_in = 5};
	unsigned failures = 0;
	for (unsigned change = 0; change < 100000; change++)
		failures += !flaky_test_passes(&test, PROBE_BASELINE) || !flaky_test_passes(&test, PROBE_CHANGE) ||
		            !flaky_test_passes(&test, PROBE_ONCE);
	assert_in_range(failures, 0, 30);
	assert_int_equal(test.doubted_runs, 0);
}

/* Ten freshly started machines each test 100 changes, and repeat each test. Returns how many changes have failed. */
static unsigned fleet_count_failures(struct random *random, uint64_t failure_ms)
{
	enum { FLEET_MACHINES = 10 };
	struct flaky machines[FLEET_MACHINES];
	unsigned failures = 0;
	for (size_t at = 0; at < FLEET_MACHINES; at++)
		machines[at] = (struct flaky){.random = random, .failure_ms = failure_ms, .one_in = 5};
	for (unsigned change = 0; change < 100; change++) {
		bool passes = true;
		for (struct flaky *test = machines; test < machines + FLEET_MACHINES; test++) {
			flaky_test_passes(test, PROBE_BASELINE);
			passes &= flaky_test_passes(test, PROBE_CHANGE) && flaky_test_passes(test, PROBE_ONCE);
		}
		failures += !passes;
	}
	return failures;
}

/* A single run that takes the whole --test-timeout still fails a change, unless the test is known to be unreliable. */
static void most_changes_pass_a_test_that_sometimes_times_out(void **state)
{
	struct random random;
	random_init(&random, 1);
	for (uint64_t failure_ms = 1000; failure_ms < 5000; failure_ms += 1000) {
		unsigned failures = 0;
		for (unsigned fleet = 0; fleet < 100; fleet++)
			failures += fleet_count_failures(&random, failure_ms);
		assert_in_range(failures, 0, 500);
	}
}

static void only_an_unreliable_test_delays_a_revert(void **state)
{
	struct random random;
	random_init(&random, 1);
	struct flaky test = {.random = &random, .failure_ms = 3000, .one_in = 1};
	assert_false(flaky_test_passes(&test, PROBE_CHANGE));
	assert_int_equal(test.spent_ms, 6500);
	test.doubted_runs = 3;
	assert_false(flaky_test_passes(&test, PROBE_CHANGE));
	assert_int_equal(test.spent_ms, 20500);
	test.failure_ms = 20;
	assert_false(flaky_test_passes(&test, PROBE_CHANGE));
	assert_in_range(test.spent_ms, 5000, 5520);
	test.one_in = UINT32_MAX;
	assert_true(flaky_test_passes(&test, PROBE_CHANGE));
	assert_int_equal(test.doubted_runs, 0);
}

static void a_slow_start_does_not_make_a_test_unreliable(void **state)
{
	struct runs runs = runs_begin(PROBE_CHANGE, 0, 0);
	assert_int_equal(runs_judge(&runs, false, 3000), RUNS_AGAIN);
	assert_int_equal(runs_judge(&runs, true, 3520), RUNS_AGAIN);
	assert_int_equal(runs.doubted_runs, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_broken_service_fails_after_five_seconds),
	    cmocka_unit_test(a_slow_service_has_the_timeout),
	    cmocka_unit_test(a_repeated_test_must_fail_more_than_once),
	    cmocka_unit_test(a_flaky_test_rarely_fails),
	    cmocka_unit_test(most_changes_pass_a_test_that_sometimes_times_out),
	    cmocka_unit_test(a_slow_start_does_not_make_a_test_unreliable),
	    cmocka_unit_test(only_an_unreliable_test_delays_a_revert),
	};
	return UNIT_RUN(tests);
}
