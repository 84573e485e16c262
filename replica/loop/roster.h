/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which members should vote: the changes that a leader makes automatically, and whether enough voters are alive
 * after a change to form a quorum. Pure: the caller passes all facts.
 *
 * A member begins as a learner. Once it has caught up, it takes the place of the member that it replaces, or is
 * promoted if fewer than voters_max members vote. The number of voters becomes the largest odd number that voters and
 * ready learners allow, because an even number tolerates no more failures than the odd number below it (thesis §4.2.1,
 * §4.3). One joint change promotes several learners, so one voter becomes three without being two in between. Only a
 * replaced member is removed automatically; none is demoted.
 */
#pragma once

#include "base/limits.h"
#include "raft/raft.h"
#include "store/kv.h"

enum {
	ROSTER_VOTERS_DEFAULT = 5,
	/* A learner that lacks fewer entries gets them within about a second. */
	ROSTER_LAG_ENTRIES_MAX = 1000,
	/* Limits learners that joined on their own and from which this leader has not heard. Anybody who reaches the
	 * port can create some, and must not fill all places. */
	ROSTER_UNHEARD_MAX = LIMIT_MEMBERS / 4,
	ROSTER_FACTS_MAX = 4, /* members about which one change includes facts */
	ROSTER_WHY_BYTES = 384,
};

/* The member with that id, or NULL. */
const struct kv_member *members_find(const struct kv_member *members, size_t count, uint64_t id);
/* Adds a member, or replaces the one with the same id. There is room for one more. */
void members_put(struct kv_member_list *list, const struct kv_member *member);

struct roster_member {
	struct kv_member known; /* from the state; borrows its strings */
	bool voter;
	/* The leader has heard from it within an election timeout, and in this term. True for the leader itself. */
	bool heard;
	/* The leader had heard from it, and then the connection broke. A crash may have cost it its log, so it does not
	 * count until it answers. */
	bool parted;
	uint64_t heard_ms; /* when the leader last heard from it */
	/* It is fetching a snapshot. Until the snapshot is installed, it acknowledges nothing, and does not vote if its
	 * log is damaged. */
	bool fetches;
	bool lacks_census; /* it replaces a member, but has not received the list of observers yet */
	uint64_t lag;      /* entries that it may lack; UINT64_MAX: unknown in this term */
};

struct roster {
	struct roster_member *members; /* the members of the present configuration, which is not joint */
	size_t count;
	uint32_t voters_max;
};

/* One configuration entry, or a joint configuration. */
struct roster_step {
	struct raft_change changes[LIMIT_MEMBERS];
	size_t change_count; /* may be 0: only facts change */
	struct kv_member facts[ROSTER_FACTS_MAX];
	size_t fact_count;
};

const struct roster_member *roster_find(const struct roster *roster, uint64_t id); /* or NULL */
/* The leader has heard from it, and it is not far behind: it could vote. */
bool roster_member_is_ready(const struct roster_member *member);

/* True if a member is parted: it will soon be clear whether it counts. */
bool roster_is_in_doubt(const struct roster *roster);

/* The present facts of a member, for the caller to change. Names and addresses are left out. */
struct kv_member roster_fact(const struct roster_member *member);
void roster_step_change(struct roster_step *step, enum raft_change_op op, uint64_t id);
void roster_step_say(struct roster_step *step, const struct kv_member *fact);

/* True if the leader has heard recently from a quorum of the voters, both now and after the step. Else ret_why explains
 * it to people. */
bool roster_is_safe(const struct roster *roster, const struct roster_step *step, char ret_why[ROSTER_WHY_BYTES]);
/* True if the step leaves the voters unchanged, or if a quorum of the new voters has answered since `since_ms`. */
bool roster_is_confirmed(const struct roster *roster, const struct roster_step *step, uint64_t since_ms);
size_t roster_voters_after(const struct roster *roster, const struct roster_step *step);

/* Gives the member the place of the one that it replaces: its vote, or the wish to have none, or its right to read
 * only. */
void roster_replace(const struct roster *roster, const struct roster_member *member, struct roster_step *ret_step);

/* If the step leaves no voter, adds the promotion of the learner that lags least, among those that wait for a vote and
 * have caught up. There may be none. */
void roster_keep_a_voter(const struct roster *roster, struct roster_step *step);

/* The automatic change that is due. False: there is none, or none is safe. */
bool roster_next(const struct roster *roster, struct roster_step *ret_step);
