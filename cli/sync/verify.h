/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcfs sync add --test: verifies each change on this machine, and reverts it if it breaks the service or cuts the
 * machine off from the cluster. A local edit is verified before it is published.
 *
 *     IDLE ── BASELINE ── TESTING ─┬─ IDLE       the change has passed
 *                                  ├─ FAILING    the test failed before the change, too, so the change stays
 *                                  └─ REVERTED ─┬─ REJECTED    the previous files work, so the change is at fault
 *                                               └─ SUSPENDED   they do not; after recovery, the change is tried again
 *
 * Rounds only move between these phases, which are part of the saved state. The tests themselves run in another
 * process (cli/sync/probe.h), so they never delay a round.
 *
 *  1. One change is verified at a time. Other changes to the path wait.
 *  2. Access files, and those of a push or a pull, never wait and are never reverted. A first sync is not reverted
 *     either, but it waits for its stage.
 *  3. A local edit is published only in the version that has passed, and is saved in INSTALL_KEPT if it is reverted.
 *  4. Reverting needs only the local disk (cli/sync/revert.h).
 */
#pragma once

#include "cli/sync/round.h"

/* After the state is loaded: completes a revert that a crash has interrupted. */
enum err verify_resume(struct round *round, struct problem *ret_problem) MUST_USE;
/* After the local listing: acts on the result of the probe. */
enum err verify_advance(struct round *round, struct problem *ret_problem) MUST_USE;
/* After the rule: stops the steps that were rejected, or must wait for a test or a stage. True: there were some. */
bool verify_stop_steps(struct round *round);
/* After the checks: the steps of this kind wait unless they may be made now. Begins to verify them. */
enum err verify_admit(struct round *round, enum step step, struct problem *ret_problem) MUST_USE;
/* Before the reload. */
enum err verify_end_round(struct round *round, struct problem *ret_problem) MUST_USE;

/* Whether this local change must not be reloaded without a test. */
bool verify_is_needed(const struct round *round, const struct name *name);
/* Whether the service would test this local change now, even if there is nothing to publish. */
bool verify_can_test(const struct round *round, const struct name *name);
/* A result is expected soon. */
bool verify_is_running(const struct verification *verification);
bool verify_has_failed(const struct verification *verification);
/* For people. NULL: there is nothing to report. */
const char *verify_explain(const struct verification *verification, struct arena *arena);
/* The probe that should be running after this round. */
struct probe_job verify_next_job(const struct round *round);
