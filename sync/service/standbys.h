/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Health ignores the failed test or reload of a standby, because another machine runs the service. If --stopped-if is
 * out of date, that may be untrue. So a declared standby reads the last reports of the other members, and reports its
 * failure after all if none of them is active.
 */
#pragma once

#include "sync/round/round.h"

/* Begins as {0}. */
struct standbys {
	uint64_t due_ms; /* when the reports are read next; 0: this machine has no failure that is being ignored */
	bool lack_active;
};

/* After each round, while its connection is open. */
void standbys_survey(struct standbys *standbys, struct round *round);
/* Replaces the cause in the round's report if no machine is active. */
void standbys_report(const struct standbys *standbys, Etcfs__Control__Followed *path);
