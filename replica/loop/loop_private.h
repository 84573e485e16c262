/* SPDX-License-Identifier: Apache-2.0 */
/* The loop as its own files use it. */
#pragma once

#include "base/random.h"
#include "replica/loop/change_requests.h"
#include "replica/loop/decision.h"
#include "replica/loop/lease_requests.h"
#include "replica/loop/lessor.h"
#include "replica/loop/loop.h"

enum {
	REFORM_ASKERS_MAX = 64, /* for the same change */
	/* How often a leader checks whether a learner has caught up. */
	REFORM_LOOK_MS = 100,
};

/* A frame that waits for a write. */
struct held {
	STAILQ_ENTRY(held) next;
	uint64_t write_id, to;
	size_t size;
	[[gnu::counted_by(size)]] uint8_t frame[];
};
STAILQ_HEAD(held_list, held);

/* The origin of a proposal, which may be this node. It is appended together with the others of the same run. */
struct forwarded {
	uint64_t from, nonce;
	struct read_lease_ask shown; /* see grants_command */
};

/* A proposal that waits for the recall of a read lease. */
struct parked {
	STAILQ_ENTRY(parked) next;
	struct forwarded forwarded;
	struct pending_try try;
};
STAILQ_HEAD(parked_list, parked);

struct reads {
	struct holding *holding;
	struct grants *grants;
	uint64_t term;  /* in which the grants have last seen every command */
	uint64_t ended; /* grants_ended() when the waiting work was last tried */
	struct parked_list parked;
	size_t parked_count, parked_bytes;
	uint64_t transfer_to; /* once all read leases have ended; 0: nobody */
};

/* A waiting request for a change of the members, from another member or from this one. */
struct asker {
	uint64_t from, nonce, attempt;
};

/* The change that this node proposed as the leader; at most one at a time. It is done when it is applied here and no
 * configuration, including its own joint one, has to be followed by another. */
struct reform {
	bool under_way, committed;
	uint64_t index, term;          /* of its entry */
	enum replica_change_kind kind; /* 0: the leader's own decision */
	uint64_t id, claim;            /* of the member */
	char why[ROSTER_WHY_BYTES];
	struct asker askers[REFORM_ASKERS_MAX];
	size_t asker_count;
};

/* A request about a lease that the leader has not answered; from a member or from itself. */
struct lease_wait {
	STAILQ_ENTRY(lease_wait) next;
	uint64_t from, nonce;
	struct lease_request_try asked;
	uint64_t index; /* answer only after this index is applied */
};
STAILQ_HEAD(lease_wait_list, lease_wait);

struct lease_answer {
	uint64_t from, nonce, number;
	struct replica_lease_outcome outcome;
};

/*
 *     idle --leads--> waiting --its first entry is applied--> reading --has read all--> counting
 *       ^                |                                      |                         |
 *       '----------------+---- steps down, or new term begins --+-------------------------'
 */
enum leases_standing { LEASES_IDLE, LEASES_WAITING, LEASES_READING, LEASES_COUNTING };

struct leases {
	struct lease_requests *requests; /* of this node */
	struct lessor *lessor;
	enum leases_standing standing;
	uint64_t term, first_index; /* the term in which it leads, and the index of an entry in that term */
	int64_t read_after;
	uint64_t pause_until_ns;
	struct lease_wait_list waits;
	size_t wait_count;
	struct lease_answer *answers; /* to be sent */
	size_t answer_count, answer_capacity;
};

struct loop {
	struct raft *core;
	uint64_t cluster, member;
	uint32_t election_timeout_ms;
	struct pending *pending;
	struct barriers *barriers;
	struct loop_published *shown;
	struct loop_world world;
	uint64_t now_ns, wake_at_ms, pause_until_ns, review_at_ns;
	uint64_t gathers_until_ns; /* see pending_gathers_until() */
	uint64_t backlog_ns;       /* when a link to or from the leader last had a backlog */
	uint64_t lost_ns;          /* when a message to the leader may last have been lost */
	uint64_t nonce, next_read_id;
	uint32_t voters_max;
	struct random random; /* for the ids of new members */
	struct change_requests *change_requests;
	struct reform reform;
	uint64_t asked_ms; /* when the first try of the latest request for a change arrived */
	struct leases leases;
	struct reads reads;
	uint64_t led_since_ns, roster_at_ns;
	uint64_t fetch_index, fetch_term; /* of the snapshot that the core requested last */
	bool fetching;                    /* that snapshot is neither installed nor given up */
	bool holds;                       /* see loop_applies() */
	struct window window;
	struct held_list held;
	size_t held_count;
	uint64_t apply_to, apply_handed, applied;
	uint64_t apply_ends[LOOP_APPLY_JOBS_MAX]; /* last index of each job under way, oldest first */
	size_t apply_jobs;
	uint64_t dropped[LIMIT_MEMBERS]; /* peers for which a message of this run was dropped */
	size_t dropped_count;
	struct forwarded forwarded[PENDING_TAKE_MAX];
	size_t forwarded_count, forwarded_bytes;
	struct pending_try tries[PENDING_TAKE_MAX];
	struct raft_entry proposed[PENDING_TAKE_MAX];
	struct arena arena;
	struct buffer frame;
};

/* The source of the payloads for the entries of an event. */
struct loop_source {
	size_t count;
	const struct raft_entry *entries;
	const struct pending_try *tries; /* for proposals, or NULL */
	Peer__Entry **wired;             /* for a message, or NULL */
};

/* ---- loop.c ---- */

/* Fills in the envelope except for its body. after_write 0: send now. False: the message was dropped now. */
bool loop_send(struct loop *loop, uint64_t to, Peer__Envelope *envelope, uint64_t after_write);
/* Steps the core at the present time, and acts on the update. The caller handles the answer to a proposal. */
enum err loop_step(struct loop *loop, struct raft_event event, const struct loop_source *source);
/* Leader: the most up-to-date other voter from which it has heard recently; 0: none. */
uint64_t loop_furthest_peer(const struct loop *loop);
/* Nothing is proposed or asked for a moment. */
void loop_pause(struct loop *loop);

/* ---- loop_propose.c ---- */

/* Makes one round of tries. False: there is nothing more to try now. */
bool loop_propose_some(struct loop *loop);
void loop_on_forward(struct loop *loop, uint64_t from, const Peer__Forward *forward);
void loop_on_forward_reply(struct loop *loop, const Peer__ForwardReply *reply);
/* Appends loop->tries in one step; loop_admits() has admitted each. The core accepts or refuses all of them. *ret_index
 * is the index of the first one. */
enum err loop_append(struct loop *loop, size_t count, uint64_t *ret_index);
/* Adds a proposal to loop->tries, and takes its command. */
void loop_offer(struct loop *loop, const struct forwarded *forwarded, const struct pending_try *try);
/* Appends these proposals, or parks them. Their proposers are told the outcome. */
void loop_append_offered(struct loop *loop);

/* ---- loop_reads.c ---- */

void loop_reads_init(struct loop *loop, struct holding *holding);
void loop_reads_fini(struct loop *loop);
/* The request to send with a READ of the core, in loop->arena. NULL: there is none. */
Peer__ReadLeases *loop_read_lease_ask(struct loop *loop);
void loop_on_read_lease_ask(struct loop *loop, uint64_t from, const Peer__ReadLeases *ask);
void loop_on_read_lease_grant(struct loop *loop, uint64_t from, const Peer__ReadLeases *grant);
void loop_on_read_lease_return(struct loop *loop, uint64_t from, const Peer__ReadLeases *returned);
/* True: the command may be at this position of the next loop_append(), and no message may be handled before that.
 * False: read leases are in its way, and are being recalled. */
bool loop_admits(struct loop *loop, const struct blob *command, const struct forwarded *origin, size_t position);
/* For grants_command.shown. */
struct read_lease_ask loop_shown(struct loop *loop, const struct pending_try *try);
/* Takes the command, and offers it again when a recall has ended. False: there is no room. */
bool loop_park(struct loop *loop, const struct forwarded *forwarded, const struct pending_try *try);
/* True: loop_transfer() is called again when a recall has ended. */
bool loop_defers_transfer(struct loop *loop, uint64_t peer);
/* Sends recalls, and continues the work that has waited for them. loop->tries must be free. */
void loop_review_read_leases(struct loop *loop);

/* ---- loop_lease.c ---- */

void loop_leases_init(struct loop *loop);
void loop_leases_fini(struct loop *loop);
void loop_on_lease_ask(struct loop *loop, uint64_t from, const Peer__LeaseAsk *ask);
void loop_on_lease_reply(struct loop *loop, const Peer__LeaseReply *reply);
/* Handles the consequences of the events of a run, and of time. loop->tries must be free. */
void loop_count_leases(struct loop *loop);
uint64_t loop_leases_wake_ns(const struct loop *loop);

/* ---- loop_change.c ---- */

void loop_on_change(struct loop *loop, uint64_t from, const Peer__Change *change);
void loop_on_change_reply(struct loop *loop, const Peer__ChangeReply *reply);
/* Handles the consequences of the events of a run: finishes a change, makes one that is due, and asks for changes. */
void loop_changes(struct loop *loop);
