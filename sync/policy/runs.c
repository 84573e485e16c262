/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/policy/runs.h"

enum {
	RUNS_TIMEOUT_MS = 5000,
	RUNS_INTERVAL_MS = 1000, /* after a pass */
	RUNS_SLOW_MS = 1000,     /* a failed run that takes this long has probably timed out */
	RUNS_FAILURES = 6,       /* in a row, unless fewer already take the whole timeout */
	RUNS_DOUBTED = 40,       /* passes, after which a test counts as reliable again */
	RUNS_RELAPSES = 10,      /* a service that keeps alternating does not work either */
};

static const struct runs_rule {
	uint64_t delay_ms, retry_ms; /* before the first run, and after a failure (0: no retry) */
	uint64_t timeout_ms;         /* 0: the path's */
	unsigned passes, failures;   /* in a row, at least */
} runs_rules[] = {
    [PROBE_BASELINE] = {0, 200, 1000, 1, 1}, [PROBE_CHANGE] = {0, 500, 0, 3, 1},    [PROBE_ONCE] = {0, 500, 0, 1, 2},
    [PROBE_REVERT] = {0, 500, 0, 1, 1},      [PROBE_RECOVERY] = {5000, 0, 0, 1, 1},
};

struct runs runs_begin(enum probe_kind kind, uint64_t timeout_ms, unsigned doubted_runs)
{
	const struct runs_rule *rule = &runs_rules[kind];
	timeout_ms = rule->timeout_ms ?: timeout_ms ?: RUNS_TIMEOUT_MS;
	return (struct runs){
	    .pause_ms = rule->delay_ms, .doubted_runs = doubted_runs, .kind = kind, .timeout_ms = timeout_ms};
}

enum runs_verdict runs_judge(struct runs *runs, bool has_passed, uint64_t ended_ms)
{
	const struct runs_rule *rule = &runs_rules[runs->kind];
	if (!has_passed && runs->failures == 0) {
		runs->failing_since_ms = runs->next_ms;
		runs->relapses++;
	}
	if (has_passed)
		runs->doubted_runs =
		    runs->has_timed_out ? RUNS_DOUBTED : runs->doubted_runs - (runs->doubted_runs != 0);
	/* Right after a reload, a timeout may only mean that the service is still starting. */
	bool is_starting = runs->next_ms == 0 && (runs->kind == PROBE_CHANGE || runs->kind == PROBE_REVERT);
	runs->has_timed_out = !has_passed && !is_starting && ended_ms >= runs->next_ms + RUNS_SLOW_MS;
	runs->passes = has_passed ? runs->passes + 1 : 0;
	runs->failures = has_passed ? 0 : runs->failures + 1;
	runs->pause_ms = has_passed ? RUNS_INTERVAL_MS : rule->retry_ms;
	runs->next_ms = ended_ms + runs->pause_ms;
	if (has_passed)
		return runs->passes == rule->passes ? RUNS_PASSED : RUNS_AGAIN;
	uint64_t patience_ms = runs->timeout_ms * (runs->doubted_runs != 0 ? RUNS_FAILURES : 1);
	bool is_lasting = runs->failures >= RUNS_FAILURES || runs->relapses >= RUNS_RELAPSES ||
	                  (runs->failures >= rule->failures && ended_ms >= runs->failing_since_ms + patience_ms);
	return rule->retry_ms == 0 || (is_lasting && ended_ms >= runs->timeout_ms) ? RUNS_FAILED : RUNS_AGAIN;
}
