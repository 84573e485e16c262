/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Judges how far a change has come on one machine, from that machine's report alone. It is pure.
 *
 * Invariants:
 *  1. A row is done only by the word of its machine. A follower must also have answered this command's question.
 *  2. An outcome counts only if the follower had seen the target by then. So neither an old success nor an old failure
 *     decides about a newer change.
 */
#pragma once

#include "api/control/control.h"

struct verdict_goal {
	struct bytes path;
	int64_t revision; /* the changes up to it count */
	/* The newest change at or below the scope, up to a revision. 0: there is none. */
	int64_t (*newest)(void *argument, struct bytes scope, int64_t until);
	void *argument;
};

/* Adds a row for each follower of the path, or one for the machine, and counts the machine in the summary's `use`. The
 * rows borrow from the report. */
void verdict_add(Etcfs__Control__RolloutSummary *summary, const Etcfs__Control__Machine *machine,
                 const struct verdict_goal *goal, struct arena *arena);

/* Also true for a standby that has the files. Its row has a reason. */
bool verdict_is_done(const Etcfs__Control__RolloutRow *row);
bool verdict_is_silent(const Etcfs__Control__RolloutRow *row);
/* True: time alone does not end it. */
bool verdict_is_failure(const Etcfs__Control__RolloutRow *row);
/* Whether the machine's etcfs sync has sent or held all that was saved there before the command began. */
bool verdict_has_sent(const Etcfs__Control__Machine *machine);
