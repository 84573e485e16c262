/* SPDX-License-Identifier: Apache-2.0 */
/* The log lines of etcfs sync serve about its rounds. A reason is logged when it is new, and not for each retry. */
#pragma once

#include "sync/round/round.h"

struct journal {
	uint32_t trouble, test, waits, warning; /* hashes of the last texts */
	enum cause_code waited;                 /* for which the last round has waited */
};

void journal_round(struct journal *journal, const struct round *round);

/* Logs each file that the round has installed or published, with its revision, so that the journal shows which version
 * the machine had at any time. journal_round() includes this. A command calls it after its own rounds. */
void journal_versions(const struct round *round);
/* Logs that one file now has this version. Pass revision 0 if it is unknown, or if the version was never published. */
void journal_version(const struct round *round, const struct name *name, const char *event,
                     const struct version *version, uint64_t revision);
