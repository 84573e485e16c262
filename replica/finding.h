/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The faults of the cluster, each with its place and its remedy. One table serves `etcfs health`, `etcfs status`,
 * the metrics and the page. The findings are a pure function of a node's status, with the last report of each member.
 *
 * Their texts consist of fixed words, numbers and names of members, profiles and zones. They name no file, so
 * everybody may read them, and no member can put words of its own into them.
 *
 * To add one, add its row to finding_kinds.c and its condition to finding.c, and explain it in docs/etcfs.1.in.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"

/* The values are the exit statuses of monitoring plug-ins. */
enum finding_level { FINDING_OK, FINDING_WARN, FINDING_ERROR };
const char *finding_level_name(enum finding_level level); /* "OK", "WARN", "ERROR" */

/* The name of each kind of finding, by an index from 0. NULL after the last one. */
const char *finding_kind_name(size_t index);

struct finding {
	const char *name; /* of its kind, for programs: such as "voter_down"; static */
	enum finding_level level;
	const char *member;        /* its name, or PROFILE@ZONE for observers; "": it is about the whole cluster */
	const char *text, *remedy; /* sentences without the full stop */
};

struct findings {
	enum finding_level level; /* the verdict: that of the worst one */
	const char *summary;      /* such as "3 of 3 voters answer" */
	struct finding *all;      /* the worst first */
	size_t count;
	/* Of all members. Times are since 1970, and 0 means that there is none. */
	int64_t backup_s;            /* the newest backup */
	int64_t first_expiry_s;      /* of a certificate or its CA */
	const char *first_to_expire; /* the name of that member */
	uint64_t quota_bytes;        /* the smallest */
};

struct replica_status;
/* All is in the arena. ON_ANY_THREAD */
struct findings findings_of(const struct replica_status *status, struct arena *arena);
