/* SPDX-License-Identifier: Apache-2.0 */
/* What happens in a run. Three simulators share the model of the machines: story.c here tests the promises of sync
 * (checker.h), tests/sim/rollout/story.c those of rollout plans, and tests/sim/entries/story.c those of entries. */
#pragma once

#include "base/bug.h"
#include "tests/sim/sync/machine.h"

/* For a build of the product with PLANT_BUGS. A row is PLANTED(NAME, PROMISE_…), for BUG_NAME in base/bug.h. */
#define PLANTED(name, promise)                                                                                         \
	{                                                                                                              \
#name, BUG_##name, promise                                                                             \
	}
struct planted {
	const char *name; /* NULL ends the table */
	enum bug bug;
	enum promise promise;
};
extern const struct planted story_bugs[];
extern const unsigned story_usual_seeds;

/* Returns only if no promise was broken. The caller sets the outcome and the options in `world`. */
void story_run(uint64_t seed);
/* Whether the machine may install the cluster's files of this revision. NULL: the path has no plan. */
Etcfs__Control__Gate *story_gate(const struct machine *machine, int64_t revision, struct arena *arena);
