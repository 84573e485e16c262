/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns entries that have been synced into one entry with parts (client/local/parts.h). Their states are merged, so a
 * held change, an unpublished edit and the memory of earlier versions all survive.
 *
 *     the merged state is saved ── the new entry is written ── the old entries are deleted ── their states are removed
 *
 * A crash before the second step leaves the old entries, and a later one the new entry.
 */
#pragma once

#include "sync/round/round.h"

/* Why the entry cannot be joined with others now. NULL: it can. */
const char *joining_find_obstacle(const struct synced *entry, const struct state *state, struct arena *arena);
/* Replaces the members in the list with `joined`. It waits for their rounds. */
enum err joining_run(const struct synced_list *members, const struct synced *joined, struct problem *ret_problem);
/* After the checks of incoming changes. If they have failed here and in an entry that could be joined with this one,
 * each may need the other's change, so this adds the command that joins them to the holds. */
void joining_advise(struct round *round);
