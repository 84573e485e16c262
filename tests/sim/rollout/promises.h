/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The promises of a rollout plan. They are checked against the files on the machines, the real state of their services
 * and the administrator's commands, and never against the machines that the plan names. An excuse covers only the
 * machine that has the trouble, and each run prints how often it applied.
 *
 *  1. A change reaches no more machines than its stage has places. It has earned a further stage only if it has really
 *     worked on some machine for the bake time, or if the administrator has promoted it.
 *  2. A change passes a stage that asks only if the administrator has approved it.
 *  3. An attempt does not take a further machine while one that an earlier attempt has left with unapproved files, or
 *     broken, could take its place.
 *  4. A good change is reverted or stopped only for a reason that the manual names.
 *  5. A change that was reverted leaves every machine, even if it has filled the disk.
 *  6. When the machines are healthy again, a good change reaches all of them.
 *  7. Tests that fail at random revert few good changes.
 */
#pragma once

#include "api/rollout/stages.h"
#include "tests/sim/rollout/troubles.h"

enum { CHANGES_IN_RUN_MAX = 128 };

void promises_reset(void);
/* Somebody is about to save a change, on a machine or (NULL) on the mount. Returns its text. */
const char *promises_see_change(enum change_kind kind, const struct machine *author);
void promises_see_place(const struct machine *machine);
/* These two get the plan as it was before. */
void promises_see_promotion(const Etcfs__Control__Plan *plan);
void promises_see_failure(const Etcfs__Control__Plan *plan, const Etcfs__Control__StageFailure *failure);
void promises_see_plan(const Etcfs__Control__Plan *plan);
/* Call it at least once a second. */
void promises_advance(void);

/* The text of CHANGED_NAME. */
const char *promises_cluster_text(void);
const char *promises_machine_text(const struct machine *machine);
/* Call it when no rollout has been running for a while. */
void promises_check_undone(void);
