/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcfs restore --local installs the files of a past revision from the node's own history, which needs no quorum.
 *
 * It pulls that revision into a temporary state, so the path's own state keeps its bases. To the path's round, the
 * result is a deliberate local edit, which it tests, reloads and publishes as usual.
 */
#pragma once

#include "sync/round/round.h"

struct undo {
	int64_t revision;
	struct choice choice;

	/* The outcome: */
	enum err err;
	struct problem problem;
	struct round past; /* its names have the steps; freed with round_fini() */
	struct synced synced;
};

/* After the round has listed the local side. A dry run only decides the steps. Nothing is installed unless all steps
 * are possible and pass the checks. */
void undo_run(struct round *round, struct undo *undo);
