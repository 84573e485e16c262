/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What is wrong in the cluster, where, and what helps. One table serves `etcfs health`, `etcfs status`, the metrics and
 * the page. The findings are a pure function of a node's status, which has the latest report of each member.
 *
 * Their texts consist of fixed words, numbers and names of members. They name no file, so everybody may read them, and
 * no member can put words of its own into them.
 *
 * To add one, add it to the list, its row to finding.c, and its condition to diagnosis.c.
 */
#pragma once

#include <stddef.h>

#include "base/arena.h"

/* The values are the exit statuses of monitoring plug-ins. */
enum finding_level { FINDING_OK, FINDING_WARN, FINDING_ERROR };
const char *finding_level_name(enum finding_level level); /* "OK", "WARN", "ERROR" */

struct finding {
	const char *name; /* of its kind, for programs: such as "voter_down"; static */
	enum finding_level level;
	const char *member;        /* its name, as an operator has chosen it; "": it is about the whole cluster */
	const char *text, *remedy; /* sentences without the full stop */
};

struct findings {
	enum finding_level level; /* the verdict: that of the worst one */
	const char *summary;      /* such as "3 of 3 voters answer" */
	struct finding *all;      /* the worst first */
	size_t count;
};

struct replica_status;
/* All is in the arena. ON_ANY_THREAD */
struct findings findings_of(const struct replica_status *status, struct arena *arena);
