/* SPDX-License-Identifier: Apache-2.0 */
/* An administrator who does what `etcfs sync` says, and nothing else. Promise 1 ensures that this loses no edit. */
#pragma once

#include "tests/sim/sync/machine.h"

enum advice_preference { PREFERS_PULL, PREFERS_PUSH };

/* Counts the machine's holds for --coverage. Call it before they are dealt with. */
void advice_count(const struct machine *machine);
/* Runs one of the commands that `etcfs sync` offers, and requires that it ends the holds for which it was offered.
 * Returns false if none is offered. */
bool advice_choose(struct machine *machine, enum advice_preference preference);

/* A cause that no random event provokes, and the remedy that its row in causes.inc names. */
struct provocation {
	unsigned shapes;
	void (*provoke)(struct machine *machine);
	void (*remedy)(struct machine *machine);
};
/* Picks one for the synced path. NULL: there is none. All machines must agree, and have the anchor file. */
const struct provocation *advice_pick_provocation(void);
