/* SPDX-License-Identifier: Apache-2.0 */
/* Measures this node for the findings (replica/finding.h), and reports it to the other members. */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "replica/peer/peer.h"
#include "replica/replica.h"

enum {
	VITALS_EVERY_MS = 1000,
	VITALS_AHEAD_MS_MAX = 10 * 60 * 1000,
	/* A node that hears no other clock doubts its own if it is more than this past the last commit, */
	VITALS_JUMP_DAYS_MAX = 365,
	VITALS_DOUBT_MS = 15 * 60 * 1000, /* but only for this long after its start, so that NTP can correct it */
	VITALS_SAMPLES = 15,              /* the time over which the disk is judged */
	VITALS_WRITING_MS_MIN = 1000      /* if all writes of that time took less, the disk has held nobody up */
};

struct vitals_sample {
	uint64_t commit; /* the highest that a member had reported */
	uint64_t writes, writing_ns;
};

struct vitals {
	pthread_mutex_t mutex;                        /* protects the next two; a leaf */
	struct vitals_sample samples[VITALS_SAMPLES]; /* the newest first */
	struct replica_vitals told;                   /* as of the newest sample */
	_Atomic int64_t backup_s;                     /* see replica_note_backup() */
	/* Clocks are kept as the wall clock less the steady one. If this node's is above the limit, it uses the
	 * reference. A limit of 0: there is none. */
	_Atomic int64_t clock_limit_ns, clock_reference_ns;
	atomic_bool awaits_clock;  /* there are other voters, but none has reported yet */
	_Atomic int64_t commit_ns; /* the time of the newest commit, as of the keeper's last round */
	int64_t start_clock_ns;    /* of a clock that continues from the last commit before the start; 0: none */
	bool doubts_clock;         /* as last logged; used by the keeper alone */
	int64_t saved_backup_s;    /* used by the keeper alone */
	uint64_t sampled_ns;       /* the same */
};

struct replica;
void vitals_init(struct vitals *vitals);
void vitals_fini(struct vitals *vitals);
/* The time of the last backup, in the data directory. By the keeper, or while it does not run. */
void vitals_load(struct replica *replica, struct arena *arena);
void vitals_save(struct replica *replica, struct arena *arena);
/* Call it once the state and the configuration are loaded, before any role runs. */
void vitals_start_clock(struct replica *replica, struct arena *arena);
/* By the keeper, before it sends a status. */
void vitals_review(struct replica *replica, uint64_t now_ns, struct arena *arena);
/* Fills in the vitals, the warnings and the backups of the status. ON_ANY_THREAD */
void vitals_gather(struct replica *replica, struct arena *arena, struct replica_status *status);
/* The time for log entries and for compaction, neither of which can be taken back. It is this node's wall clock, unless
 * that is more than VITALS_AHEAD_MS_MAX ahead of all other members' clocks. Until one of those is known, the last
 * commit takes their place. ON_ANY_THREAD */
int64_t vitals_wall_ns(struct vitals *vitals);
/* An index that was committed REPLICA_LATE_S ago. ON_ANY_THREAD */
uint64_t vitals_old_commit(struct vitals *vitals);

/* For this node's status; in the arena. ON_ANY_THREAD */
Peer__Vitals *vitals_pack(struct replica *replica, struct arena *arena);
