/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reverts the files of a rollout, and remembers whose work that has undone. The functions change a shallow copy of a
 * plan. On any thread.
 *
 * Invariants:
 *  1. An edit stays in Plan.reverted until its author changes that file again, or until it is acknowledged.
 *  2. While the list is not empty, the plan has a failure. A reverted failure is acknowledged if, and only if, the list
 *     is empty. Plans that release 0.4.0 stored have only the failure.
 */
#pragma once

#include "api/rollout/plans.h"
#include "store/subtree/tree.h"

/* The edits that a revert would undo now. */
Etcfs__Control__FileEdits *revert_preview(struct kv_view *view, const Etcfs__Control__Plan *plan, struct arena *arena);

/* Adds the revert of a plan that has a failure to an empty transaction. The edits of `asker` need no warning; NULL: it
 * is automatic. Returns why the files cannot be reverted, or NULL. */
const char *revert_files(struct tree_plan *tree, Etcfs__Control__Plan *plan, const char *asker,
                         Etcfs__Control__FileEdits **ret_edits);

/* Before each decision: removes the edits whose authors have saved their files again. */
void revert_drop_saved(struct kv_view *view, Etcfs__Control__Plan *plan, struct arena *arena);
void revert_acknowledge(Etcfs__Control__Plan *plan);
/* After each decision: restores invariant 2. `before` is the failure that the plan had, and may be NULL. */
void revert_keep_warning(Etcfs__Control__Plan *plan, Etcfs__Control__StageFailure *before, struct arena *arena);
