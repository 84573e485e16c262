/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the whole states of the members, so that any change of their rows is found. The leader names an index. Each
 * member keeps the view at that index, reads it in small steps, and reports its sum with its status (kv_sum,
 * store/kv.h). Each member compares its own sum with that of a majority of the voters. A member that has passed the
 * index already takes part in the next round.
 */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "replica/node/node.h"
#include "store/kv.h"

enum {
	AUDIT_STEP_BYTES = 256 << 10, /* in one round of the keeper */
	/* Reading takes at most one part in so many of a core. A year of 1,000 saves a day needs 4 to 8 seconds of CPU
	 * time, so its round still ends within an hour. */
	AUDIT_CPU_SHARE = 400,
	AUDIT_REST_MS = 10000,    /* after the leader has read everything */
	AUDIT_PATIENCE_MS = 6000, /* for the index to be applied, before the leader names another one */
	/* The index lies this many seconds ahead in the log, so that all members hear of it in time. */
	AUDIT_AHEAD_S = 3,
};

struct audit {
	atomic_uint_fast64_t named,
	    round;               /* from the leader; 0: none. In an idle log, the next round has the same index. */
	atomic_uint_fast64_t at; /* the apply role ends a batch at this index, and keeps the view; 0: none */
	pthread_mutex_t mutex;   /* protects the view; a leaf */
	struct kv_view *view;
	struct reports *reports; /* the sums of the other members, as their marks */
	/* Used by the keeper alone. */
	struct kv_sum *sum;
	uint64_t index, round_begun; /* of the current round, or of the last one */
	uint64_t began_ns, done_ns;
	uint64_t next_step_ns;
	uint64_t last_seen, last_seen_ns, per_s; /* growth of the log */
	bool is_measured;
	bool was_erasing; /* kv_is_erasing() in the last call */
	/* Protected by the mutex of the facts. */
	struct report_marks marks; /* of this node */
};

void audit_init(struct audit *audit);
void audit_fini(struct audit *audit); /* before the store is closed */

/* How many of these entries to apply before the view must be kept; 0: no split is needed. By the apply role. */
size_t audit_split(const struct audit *audit, uint64_t first, size_t count);
/* Call it after each batch. By the apply role. */
void audit_applied(struct replica *replica);

/* Call it a few times a second. By the keeper. */
void audit_go_on(struct replica *replica, uint64_t now_ns);
/* The state was replaced: drops the sums of the old one. By the keeper. */
void audit_forget(struct replica *replica);
/* Add this node's sums to its status, and take those of another member's status. */
void audit_tell(struct replica *replica, struct arena *arena, Peer__Status *status);
void audit_heard(struct replica *replica, uint64_t member, const Peer__Status *status);
/* The voters and this node's marks: they decide whose state differs. In the arena. */
struct report_comparison replica_comparison(struct replica *replica, struct arena *arena);
/* Notes the checksum of the state if entries first … last include an index at which states are compared. By the apply
 * role. */
void replica_mark(struct replica *replica, uint64_t first, uint64_t last);
/* As replica_comparison(), with the sums as marks. */
struct report_comparison audit_comparison(struct replica *replica, struct arena *arena);
