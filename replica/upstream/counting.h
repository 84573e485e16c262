/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Carries the records of the census (replica/census/) between nodes. None of them goes through the log.
 *
 * An observer reports to its upstream every few seconds, and when its flags change, but never for a save. Relays pass
 * the reports up in batches, and a member passes those from below to all voters. So each voter knows all observers, and
 * keeps them in DATA/census. A voter that knows more than another one sends its whole table. Learners ask a voter.
 *
 * For a rollout, one voter is the collector. Its question goes down the tree as often as the command asks, and the
 * observers answer each time. So the nodes in between remember nothing, and a lost message costs only time.
 *
 * Invariants:
 *  1. An observer speaks only for itself, and a relay also for the profiles that its own covers. Of another profile,
 *     a relay can only tell that it refuses a known observer.
 *  2. A member that only reads can ask, but nothing that it tells counts.
 */
#pragma once

#include <pthread.h>

#include "replica/census/census.h"
#include "replica/feed/feed.h"
#include "replica/peer/peer.h"
#include "replica/replica.h"

struct counting {
	pthread_mutex_t mutex; /* protects the next nine; a leaf */
	struct census *table;
	struct polls polls;
	struct buffer groups;  /* of the table, or from a voter */
	struct buffer answers; /* on their way to one collector */
	uint64_t collector;
	int64_t answered_ms, complained_ms;
	uint64_t heir; /* see counting_is_awaited() */
	int64_t heir_until_ms;

	/* Used by the keeper alone, or on an observer by the feed's thread: */
	int64_t summed_ms, saved_ms, repeated_ms;
	uint64_t summed_generation, saved_generation;
};

void counting_init(struct counting *counting);
void counting_fini(struct counting *counting);
/* Also tells the table the time, and returns it. */
int64_t counting_lock(struct counting *counting);
void counting_unlock(struct counting *counting);

/* ---- counting.c: reports on their way up ---- */
/* As the functions of the feed's source and sink. */
void counting_heard_below(struct replica *replica, const struct feed_peer *sender, struct bytes reports);
void counting_left(struct replica *replica, const struct feed_peer *observer);
void counting_refused(struct replica *replica, const struct feed_peer *observer, enum feed_reason reason,
                      uint64_t alone_ms);
void counting_attached(struct replica *replica);
void counting_tick(struct replica *replica);
/* ON_ANY_THREAD */
void counting_send_news(struct replica *replica);
/* False: the batch of reports was not sent. ON_ANY_THREAD */
bool counting_send_batch(struct replica *replica, struct bytes batch);
/* See census_compare_crls(). ON_ANY_THREAD */
struct tls_revocations counting_compare_crls(struct replica *replica, int64_t revision,
                                             const struct tls_revocations *of_members);
/* Sends the runs of census_take_displaced() down the tree. Call it in each round. */
void counting_send_displaced(struct replica *replica);
/* Passes such runs, from a voter or the upstream, on to this node's observers. ON_ANY_THREAD */
void counting_pass_displaced(struct replica *replica, struct bytes runs);
/* By its options. */
int64_t counting_ttl_ms(const struct replica *replica);
/* Completes the key of a record that this node has sent. False: it may not speak for that observer. `covered` remembers
 * the profiles of one message. */
bool counting_vouch(struct replica *replica, const struct feed_peer *sender, struct map *covered,
                    struct census_key *key);

/* ---- counting_members.c: between members, and on their disks ---- */
/* The other members that take part, by their recent reports. */
struct counting_peers {
	uint64_t voters[LIMIT_MEMBERS]; /* and learners that are replacing a member */
	uint64_t upstreams[LIMIT_MEMBERS];
	size_t voter_count, upstream_count;
	size_t records_min, records_max; /* in the tables of these voters */
	uint64_t source;                 /* the voter that a learner asks; 0: this node uses its own table */
	int64_t ttl_ms;                  /* the shortest one of these voters and this node */
	bool keeps_missing;              /* this node is one of them, and they all have the default time to live */
};
struct counting_peers counting_peers(struct replica *replica);
/* For loop_world.lacks_census. The census is not in the log, so a replacement waits a moment to receive it: the member
 * that it replaces may be the only one that has it. */
bool counting_is_awaited(void *argument, uint64_t member);
/* The message may be lost. */
void counting_send(struct replica *replica, uint64_t member, enum replica_topic topic, struct bytes body);
void counting_heard_member(struct replica *replica, const struct replica_inquiry *inquiry);
/* By the keeper, or while it does not run. */
void counting_review(struct replica *replica);
void counting_load(struct replica *replica);
void counting_save(struct replica *replica);
/* For a member's status to the others, and to its clients; in the arena. ON_ANY_THREAD */
Peer__Census *counting_pack(struct replica *replica, struct arena *arena);
void counting_describe(struct replica *replica, struct arena *arena, struct replica_status *status);

/* ---- counting_rollout.c: pages, questions and answers. ON_ANY_THREAD ---- */
void counting_write_page(struct replica *replica, uint64_t asker, const struct census_query *query,
                         struct buffer *page);
/* From the collector or the upstream. */
void counting_heard_question(struct replica *replica, struct bytes question);
/* sender NULL: from another member. */
void counting_heard_answers(struct replica *replica, const struct feed_peer *sender, struct bytes answers);
void counting_send_answers(struct replica *replica);

/* ---- counting_metrics.c ---- */
enum err counting_metrics(const struct replica_status *status, struct buffer *buffer);
