/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The first sync of a path. A machine *joins* a path that it has imported, or whose state it has inherited from another
 * machine by cloning. Nobody has vouched for its files: they are the defaults of packages, or as old as its image.
 *
 *  1. Each name that differs when the cluster is first listed is *unsynced* until its step has been made.
 *  2. On a joining machine, such a name is also a *default*: whatever the local file is counts as the base. So the rule
 *     applies the cluster's version, with the usual checks and guards, and has nothing to publish.
 *  3. An account or a sudo rule that the cluster does not know is held instead, because without it the administrator
 *     may be locked out.
 *  4. If the cluster does not have the path, the join does not begin. Only add or push publishes the local files then.
 *
 * A listed path whose state is missing may come from an image, too, or from this very machine. So the differences are
 * held: nothing is replaced, and nothing is published.
 */
#pragma once

#include "cli/sync/round.h"

/* After loading: discards the state if it was written under another machine id, in another boot. */
void join_detect_clone(struct state *state);
/* After both sides were listed for the first time. */
enum err join_begin(struct round *round, struct problem *ret_problem) MUST_USE;
/* Before the rule, in every round. */
void join_yield(struct round *round);
/* Whether defaults have to stay for now, because a package manager may be installing more of them. */
bool join_awaits_packages(const struct round *round);
/* After the steps. It saves the state before the reload, which may have to wait for a unit that waits for this sync. */
void join_record_progress(struct round *round);
