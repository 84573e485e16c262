/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tells whether this node can serve reads and writes, and if not, why and what helps. The status, the file
 * `.etcfs/health`, HTTP, the log and the program all use this one judgement. It depends on what a reader would
 * experience: the node continuously requests a read barrier of its own.
 *
 * To add a reason, add it to the end of the list, its sentence to health.c, and its condition to health_of().
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "replica/replica.h"

enum {
	/* A read may take this long before reads count as unanswered. A leader on a busy machine takes less. */
	HEALTH_PATIENCE_MS = 3000,
	HEALTH_ASK_MS = 1000,  /* between two reads of the node's own, while they are answered */
	HEALTH_AGE_MS = 10000, /* of an observer's files; an election and a change of the upstream take less */
};

/* Members send these numbers to each other. */
enum health {
	HEALTH_WELL,
	HEALTH_REMOVED,
	HEALTH_OTHER_DIRECTORY,
	HEALTH_DIFFERS,
	HEALTH_DAMAGED,
	HEALTH_COPIED,
	HEALTH_FIRST_START,
	HEALTH_CERTIFICATES,
	HEALTH_NO_LEADER,
	HEALTH_UNANSWERED,
	HEALTH_STARTING,
	HEALTH_DISPUTED,
	HEALTH_DISK_FULL,
	HEALTH_UNAUDITED,
	HEALTH_NO_FILES, /* these three are of observers */
	HEALTH_NO_UPSTREAM,
	HEALTH_OUTDATED,
	HEALTH_KINDS,
};

struct health_facts {
	enum err verdict; /* replica_verdict() */
	bool differs, damaged, has_twin, confirmed, has_leader, disputed, disk_full, unaudited;
	bool waits_for_room;            /* on the disk: that is the cause of what else is wrong */
	bool is_refused;                /* a member cannot be dialled because of TLS or a certificate */
	uint64_t asked_ns, answered_ns; /* when the node's own read was last requested, and last answered; 0: never */
	uint64_t now_ns;
};

enum health health_of(const struct health_facts *facts);
/* NULL: HEALTH_WELL. Static. */
const struct replica_trouble *health_trouble(enum health health);
