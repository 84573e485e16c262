/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The policy of etcfs sync decides what happens to each file. It has no I/O and no clock: it reads the saved state and
 * the facts of a round, and writes decisions. policy.c has its precedence as one list, which rests on this table:
 *
 *   local file              cluster        step
 *   equals the cluster's                   none; this is the new base, and a hold ends
 *   is the base             has changed    apply
 *   has changed             is the base    publish
 *   has changed             has changed    conflict: hold, or apply if the cluster wins
 *
 * Invariants, unless push or pull has chosen a side:
 *  1. A step replaces only the base, so no change is overwritten. The exception is a conflict that the cluster wins:
 *     its step has `overrides`, and the local version is kept.
 *  2. A file with a mark is published only as an upgrade (sync/policy/upgrade.h). A refused version is never copied.
 *  3. While the path is paused, only revocations are copied.
 * And always:
 *  4. After the steps, each side is a tree: a name has its directory, and no file has the name of a directory.
 *
 * A round calls these functions in the order in which they appear. When a step has been tried, the round reports the
 * result through sync/policy/outcome.h.
 */
#pragma once

#include "sync/policy/accident.h"
#include "sync/policy/context.h"

/* Once after each local listing: the latest new ctime of a file that still has its base. 0: there is none. */
int64_t policy_find_touch(const struct policy *policy);
/* After the local listing: marks the changes that are not edits, and then decides as policy_decide_alone(). */
void policy_judge_local(const struct policy *policy, const struct circumstances *circumstances);
/* Without the cluster's listing: marks are holds, other holds stay, and changes wait. */
void policy_decide_alone(struct names *names);

/* After both listings: finds out which names push or pull has chosen, and which versions must not be copied. */
void policy_prepare(const struct policy *policy);
void policy_decide(const struct policy *policy);

/* Does both for sync/round/undo.h, whose state has no bases: only the chosen names get steps. */
void policy_decide_undo(const struct policy *policy);

/* Before the local edits are checked: holds private keys, and keeps the files of one change together. */
void policy_review_edits(const struct policy *policy);
/* Before the reload: makes one due for edits that cannot be published yet, unless they have to be tested first. */
void policy_reload_offline_edits(const struct policy *policy);
/* Last of all: records since when each name has been pending. */
void policy_end_round(const struct policy *policy);

/* Whether the name is `below` or is inside it, as in struct choice. */
bool policy_is_below(const struct synced *synced, const struct name *name, const char *below);
