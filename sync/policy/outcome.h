/* SPDX-License-Identifier: Apache-2.0 */
/* How a step ends. The code that carries out steps reports its results here, instead of changing decisions itself. */
#pragma once

#include "sync/policy/names.h"

/* The state file has this cause from the previous round. It stays until the policy decides otherwise. */
void outcome_recall(struct name *name, struct cause cause);
/* The step was made: both sides have the version of `from`. */
void outcome_done(struct name *name, enum side from);
/* The cluster has name_published_version(). If that is only the content, the rest stays on hold. */
void outcome_published(struct name *name);
/* A part of the cluster's version was installed. It becomes the base, so it is never published as a local edit. */
void outcome_partly_done(struct name *name, const struct version *installed);
/* The step cannot be made. The cause's class says whether the name is held or waits; without a cause, it waits. If
 * other steps may depend on this one, call tree_fit() afterwards. */
void outcome_stop(struct name *name, struct cause cause);
/* The same for all steps in this direction that are not made yet. */
void outcome_stop_all(const struct names *names, enum step step, struct cause cause);
/* A full quota has refused the revision with the names that are being published. `is_retry`: not for the first time. */
void outcome_over_quota(struct names *names, struct cause cause, bool is_retry);
/* Somebody saved the file at the moment when it was replaced, and that version was moved aside. */
void outcome_displaced(struct name *name);
/* etcfs restore --local has replaced the local file. That is no accident, and ends any doubt about the old one. */
void outcome_undone(struct name *name, const struct version *installed);
/* An incoming change that has failed its test was taken out. Call it before the base goes back. */
void outcome_reverted(struct name *name);
/* The name is no longer synced on this machine. Neither side's version changes. */
void outcome_forget(struct name *name);

/* ---- only for the policy itself ---- */

/* A step without a cause. */
void decision_set(struct name *name, enum step step);
/* Copies that side's version to the other side, or holds the name if that version is refused. */
void decision_copy(struct name *name, enum side from);
