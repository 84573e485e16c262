/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides, after each run of a path's tests, whether they have passed, have failed, or must run again.
 *
 * A single run proves little. Many services return from a reload before it has taken effect, so a pass could come from
 * the old files, and a failure from a service that is still starting. Some tests also fail now and then by themselves.
 * So a change needs several passes in a row, and a failure needs both time and several failed runs in a row. If one run
 * in five fails at random, about one good change in 10,000 is rejected.
 *
 * A run that fails by timing out is slow, and waiting for several would delay every revert. So that is done only for a
 * test that is known to be unreliable, because it has recently passed right after such a failure.
 */
#pragma once

#include "sync/policy/verify.h"

enum runs_verdict { RUNS_AGAIN, RUNS_PASSED, RUNS_FAILED };

/* Times are measured from the start of the first run. */
struct runs {
	uint64_t pause_ms;     /* before the next run */
	unsigned doubted_runs; /* for so many more passes, the test counts as unreliable; the next probe inherits it */
	/* Private: */
	enum probe_kind kind;
	uint64_t timeout_ms, next_ms, failing_since_ms;
	unsigned passes, failures; /* in a row */
	bool has_timed_out;        /* the last run has failed slowly */
	unsigned relapses;         /* how often a series of failures has begun */
};

/* `timeout_ms` is the time that the path allows its service, or 0 for the default. */
struct runs runs_begin(enum probe_kind kind, uint64_t timeout_ms, unsigned doubted_runs);
enum runs_verdict runs_judge(struct runs *runs, bool has_passed, uint64_t ended_ms);
