/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out that a member's data differs from the others' or was copied, and repairs or restores it. */
#pragma once

#include "replica/node/node.h"
#include "replica/repair/audit.h"
#include "replica/repair/installing.h"
#include "replica/repair/replaced.h"
#include "replica/repair/restore.h"

struct repair {
	struct audit audit;
	struct report_marks marks; /* of this node; protected by facts_mutex */
	struct {
		uint64_t asked, asked_ns, done_ns, disputed_ns; /* used by the keeper alone */
		atomic_bool disputed;
		atomic_bool fetched;   /* another member's state waits to be installed */
		atomic_bool installed; /* another state was installed since the keeper last looked */
	} mend;
	struct internal_proposal alarm;
	struct twin twin;                /* protected by facts_mutex */
	atomic_uint_fast64_t twin_noted; /* the incarnation of the twin in DATA/twin */
	atomic_bool wants_restart;
	/* Set at the start, and never cleared: the twin's promises are unknown, so the log must be repaired like a
	 * damaged one. */
	bool distrusts_log;
};

/* ---- mend.c ---- */
/* Compares the states of the members, and has a state that differs replaced. By the keeper. */
void replica_mend_review(struct replica *replica, uint64_t now_ns, struct arena *arena);
/* True if a majority of the voters has another state than that member. */
bool replica_contradicts(struct replica *replica, uint64_t member, struct arena *arena, uint64_t *ret_index);
/* Tells whether this job may be done. By the apply role, while the state differs. Nothing is applied to such a state.
 * Another member's state waits until this node's log has reached its index on disk; otherwise the log would end below
 * the state after a power cut, and count as damaged. */
bool replica_mend_takes(struct replica *replica, const struct apply_job *job);
/* By the apply role: installs another member's state; and what follows after any state was installed. */
void replica_mend_install(struct replica *replica, const struct apply_job *job);
void replica_mended(struct replica *replica);
/* Saves on disk what the differing state has and the snapshot in that directory lacks. Call it before the snapshot is
 * installed. */
void replica_mend_keep(struct replica *replica, const char *directory);
/* A part of the state cannot be read: has the state replaced if another member votes, and ends the process if not. By
 * the apply role, or before it runs. */
void replica_mend_unreadable(struct replica *replica);
/* True if an earlier start found that the state differs, and the state was not replaced since. */
bool replica_differed(const struct replica *replica);

/* ---- alarms.c: by the keeper, on a leader ---- */
void replica_alarms_review(struct replica *replica, struct arena *arena);

/* ---- repair_twin.c ---- */
/* A peer has refused this node because it knows a later start of the same member. */
void replica_twin_told(struct replica *replica, const Peer__Hello *answer);
/* By the keeper. */
void replica_twin_review(struct replica *replica, uint64_t now_ns, struct arena *arena);
