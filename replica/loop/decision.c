/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/loop/decision.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/limits.h"
#include "replica/peer/peer.h"

static bool decision_string_is_good(const char *string)
{
	return string == NULL || strlen(string) <= LIMIT_MEMBER_STRING_BYTES;
}

static bool decision_is_empty(const char *string)
{
	return string == NULL || string[0] == 0;
}

enum err decision_check(const struct replica_change *change)
{
	bool good = decision_string_is_good(change->name) && decision_string_is_good(change->peer_urls) &&
	            decision_string_is_good(change->client_urls);
	switch (change->kind) {
	case REPLICA_ADD:
		good =
		    good && change->id == 0 && !decision_is_empty(change->peer_urls) && change->claim != KV_CLAIM_OPEN;
		break;
	case REPLICA_UPDATE:
		good = good && change->id != 0 && !decision_is_empty(change->peer_urls);
		break;
	case REPLICA_REMOVE:
	case REPLICA_PROMOTE:
	case REPLICA_DEMOTE:
	case REPLICA_LEAD:
	case REPLICA_READ_ONLY:
	case REPLICA_READ_WRITE:
		good = good && change->id != 0;
		break;
	default:
		good = false;
	}
	return good ? ERR_OK : ERR_INVALID;
}

__attribute__((format(printf, 3, 4))) static void decision_refuse(struct decision *decision, enum err err,
                                                                  const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(decision->why, sizeof decision->why, format, arguments);
	va_end(arguments);
	decision->err = err;
	decision->take = false;
}

/* Takes the step if it leaves a quorum that is alive. */
static void decision_take(const struct roster *roster, struct decision *decision)
{
	char why[ROSTER_WHY_BYTES];
	decision->take = roster_is_safe(roster, &decision->step, why);
	if (!decision->take)
		decision_refuse(decision, ERR_INVALID, "%s", why);
}

/* ---- names and addresses ---- */

/* False: another member has the name or one of the URLs. */
static bool decision_is_free(const struct roster *roster, const struct replica_change *change,
                             struct decision *decision)
{
	for (size_t i = 0; i < roster->count; i++) {
		const struct kv_member *known = &roster->members[i].known;
		if (known->id == change->id)
			continue;
		if (change->kind == REPLICA_ADD && change->name[0] != 0 && strcmp(change->name, known->name) == 0) {
			decision_refuse(decision, ERR_EXISTS,
			                "the name %.128s belongs to member %016" PRIx64
			                "; use another name, or replace that member (etcfsd --replace %.64s)",
			                known->name, known->id, known->name);
			return false;
		}
		if (address_lists_meet(change->peer_urls, known->peer_urls)) {
			decision_refuse(decision, ERR_EXISTS,
			                "member %.128s (%016" PRIx64
			                ") already has that peer URL; use another one, or remove that member first",
			                known->name, known->id);
			return false;
		}
	}
	return true;
}

/* ---- adding ---- */

static const struct kv_member *decision_claimed(const struct roster *roster, uint64_t claim)
{
	for (size_t i = 0; i < roster->count && claim != 0; i++)
		if (roster->members[i].known.claim == claim)
			return &roster->members[i].known;
	return NULL;
}

static bool decision_claim_was_removed(const struct kv_member_list *removed, uint64_t claim)
{
	for (size_t i = 0; i < removed->count && claim != 0; i++)
		if (removed->members[i].claim == claim)
			return true;
	return false;
}

/* A member that was added in advance for a node with this name and address, and that no node has claimed yet. */
static const struct roster_member *decision_open(const struct roster *roster, const struct replica_change *change)
{
	for (size_t i = 0; i < roster->count; i++) {
		const struct kv_member *known = &roster->members[i].known;
		bool named = known->name[0] == 0 || strcmp(known->name, change->name) == 0;
		if (known->claim == KV_CLAIM_OPEN && named && strcmp(known->peer_urls, change->peer_urls) == 0)
			return &roster->members[i];
	}
	return NULL;
}

static void decision_adopt(const struct roster *roster, const struct roster_member *member,
                           const struct replica_change *change, struct decision *decision)
{
	struct kv_member fact = roster_fact(member);
	decision->id = fact.id;
	if (change->claim == 0)
		return; /* a repeated request */
	fact.claim = change->claim;
	fact.name = change->name;
	fact.client_urls = change->client_urls;
	roster_step_say(&decision->step, &fact);
	decision_take(roster, decision);
}

static bool roster_has_reader(const struct roster *roster)
{
	for (size_t i = 0; i < roster->count; i++)
		if (roster->members[i].known.reads_only)
			return true;
	return false;
}

/* A member's place is also its right to write. A certificate proves the address. */
static bool decision_may_take_place(const struct roster *roster, const struct kv_member *old,
                                    const struct replica_change *change, struct decision *decision)
{
	if (!roster_has_reader(roster) || address_lists_meet(old->peer_urls, change->peer_urls))
		return true;
	decision_refuse(decision, ERR_INVALID,
	                "with read-only members, --replace requires the old member's peer URL; run "
	                "`etcfs member update %.64s %.170s` as root on a voter, and start this node again",
	                old->name, change->peer_urls);
	return false;
}

/* False: the member to replace does not exist, or another one replaces it already. */
static bool decision_may_replace(const struct roster *roster, const struct replica_change *change,
                                 struct decision *decision)
{
	uint64_t id = change->replaces;
	const struct roster_member *old = roster_find(roster, id);
	if (id == 0)
		return true;
	if (old == NULL) {
		decision_refuse(decision, ERR_NOT_FOUND, "there is no member %016" PRIx64 " to replace", id);
		return false;
	}
	if (!decision_may_take_place(roster, &old->known, change, decision))
		return false;
	for (size_t i = 0; i < roster->count; i++)
		if (roster->members[i].known.replaces == id) {
			decision_refuse(decision, ERR_EXISTS,
			                "member %.128s (%016" PRIx64
			                ") is already replacing that member; remove the replacement first",
			                roster->members[i].known.name, roster->members[i].known.id);
			return false;
		}
	return true;
}

/* Machines may join on their own only while the leader has heard from most of the earlier joiners. */
static bool decision_has_room(const struct roster *roster, const struct replica_change *change,
                              struct decision *decision)
{
	size_t unheard = 0;
	for (size_t i = 0; i < roster->count; i++) {
		const struct roster_member *member = &roster->members[i];
		unheard += !member->voter && member->known.claim > KV_CLAIM_OPEN && member->lag == UINT64_MAX;
	}
	if (change->claim != 0 && unheard >= ROSTER_UNHEARD_MAX) {
		decision_refuse(decision, ERR_INVALID,
		                "%zu members have joined but never contacted the leader; start or remove them first "
		                "(see `etcfs member list`)",
		                unheard);
		return false;
	}
	if (roster->count >= LIMIT_MEMBERS) {
		decision_refuse(decision, ERR_INVALID,
		                "the cluster already has the maximum of %zu members; remove one first", roster->count);
		return false;
	}
	return true;
}

/* The replaced member keeps its name until then, and the new one may run on the same machine, at the same address. */
static bool decision_may_add(const struct roster *roster, const struct replica_change *change,
                             struct decision *decision)
{
	if (!decision_may_replace(roster, change, decision))
		return false;
	struct replica_change but_replaced = *change;
	but_replaced.id = change->replaces;
	return decision_is_free(roster, &but_replaced, decision) && decision_has_room(roster, change, decision);
}

static bool decision_reads_only(const struct roster *roster, const struct replica_change *change)
{
	const struct roster_member *old = roster_find(roster, change->replaces);
	if (old != NULL)
		return old->known.reads_only;
	return change->reads_only || (change->claim != 0 && roster_has_reader(roster));
}

static void decision_add_new(const struct decision_question *question, struct decision *decision)
{
	const struct replica_change *change = question->change;
	bool reads_only = decision_reads_only(question->roster, change);
	if (reads_only && question->unheld != NULL) {
		decision_refuse(decision, ERR_INVALID, "%s", question->unheld);
		return;
	}
	decision->id = question->new_id;
	roster_step_change(&decision->step, RAFT_CHANGE_LEARNER, question->new_id);
	roster_step_say(&decision->step,
	                &(struct kv_member){.id = question->new_id,
	                                    .name = change->name,
	                                    .peer_urls = change->peer_urls,
	                                    .client_urls = change->client_urls,
	                                    .claim = change->claim != 0 ? change->claim : KV_CLAIM_OPEN,
	                                    .replaces = change->replaces,
	                                    .wants_no_vote = change->wants_no_vote,
	                                    .reads_only = reads_only});
	decision_take(question->roster, decision);
}

static void decision_add(const struct decision_question *question, struct decision *decision)
{
	const struct roster *roster = question->roster;
	const struct replica_change *change = question->change;
	const struct kv_member *claimed = decision_claimed(roster, change->claim);
	const struct roster_member *open = decision_open(roster, change);
	if (claimed != NULL) {
		decision->id = claimed->id;
	} else if (decision_claim_was_removed(question->removed, change->claim)) {
		decision_refuse(decision, ERR_INVALID,
		                "this member was removed from the cluster; join again with an empty data directory");
	} else if (open != NULL) {
		decision_adopt(roster, open, change, decision);
	} else if (decision_may_add(roster, change, decision)) {
		decision_add_new(question, decision);
	}
}

/* ---- changes of one member ---- */

static void decision_remove(const struct roster *roster, uint64_t id, struct decision *decision)
{
	roster_step_change(&decision->step, RAFT_CHANGE_REMOVE, id);
	roster_keep_a_voter(roster, &decision->step);
	decision_take(roster, decision);
}

static void decision_promote(const struct roster *roster, const struct roster_member *member, struct decision *decision)
{
	if (member->voter)
		return;
	const struct roster_member *old = roster_find(roster, member->known.replaces);
	if (member->known.reads_only || (old != NULL && old->known.reads_only)) {
		decision_refuse(decision, ERR_INVALID,
		                "%.128s is read-only, so it cannot vote; run `etcfs member read-write %.128s` first",
		                member->known.name, member->known.name);
		return;
	}
	bool ready = roster_member_is_ready(member);
	if (!ready && !member->known.wants_no_vote) {
		decision_refuse(
		    decision, ERR_INVALID,
		    member->heard ? "%.128s has not caught up yet; it will be promoted automatically once it catches up"
		                  : "the leader has not heard from %.128s recently; start it first",
		    member->known.name);
		return;
	}
	struct kv_member fact = roster_fact(member);
	if (ready && fact.replaces != 0) {
		roster_replace(roster, member, &decision->step);
		fact = decision->step.facts[--decision->step.fact_count];
	}
	fact.wants_no_vote = false;
	roster_step_say(&decision->step, &fact);
	if (ready)
		roster_step_change(&decision->step, RAFT_CHANGE_VOTER, fact.id);
	decision_take(roster, decision);
	if (decision->take && !ready)
		snprintf(decision->why, sizeof decision->why, "%.128s will become a voter once it has caught up",
		         member->known.name);
}

static void decision_demote(const struct roster *roster, const struct roster_member *member, struct decision *decision)
{
	if (!member->voter && member->known.wants_no_vote)
		return;
	struct kv_member fact = roster_fact(member);
	fact.wants_no_vote = true;
	roster_step_say(&decision->step, &fact);
	if (member->voter)
		roster_step_change(&decision->step, RAFT_CHANGE_LEARNER, fact.id);
	roster_keep_a_voter(roster, &decision->step);
	decision_take(roster, decision);
}

/* The member also loses its vote. */
static void decision_read_only(const struct decision_question *question, const struct roster_member *member,
                               struct decision *decision)
{
	if (member->known.reads_only)
		return;
	if (question->unheld != NULL) {
		decision_refuse(decision, ERR_INVALID, "%s", question->unheld);
		return;
	}
	if (member->known.id == question->leader) {
		decision_refuse(decision, ERR_INVALID, "%.128s is the leader; run `etcfs leader move` first",
		                member->known.name);
		return;
	}
	/* It may have voted in a newer term. From a member that only reads, nobody would take that term. */
	if (!member->heard) {
		decision_refuse(decision, ERR_INVALID,
		                "the leader has not heard from %.128s recently; start it first, or remove it",
		                member->known.name);
		return;
	}
	struct kv_member fact = roster_fact(member);
	if (member->voter)
		roster_step_change(&decision->step, RAFT_CHANGE_LEARNER, fact.id);
	/* A pair changes through a joint configuration, which still needs this member's vote if the leader restarts.
	 * So the member first becomes a learner, and the repeated request makes it read-only. */
	if (member->voter && roster_voters_after(question->roster, &decision->step) == 1) {
		decision->err = ERR_BUSY;
	} else {
		fact.reads_only = true;
		roster_step_say(&decision->step, &fact);
	}
	decision_take(question->roster, decision);
}

static void decision_read_write(const struct roster *roster, const struct roster_member *member,
                                struct decision *decision)
{
	if (!member->known.reads_only)
		return;
	struct kv_member fact = roster_fact(member);
	fact.reads_only = false;
	roster_step_say(&decision->step, &fact);
	decision_take(roster, decision);
}

static void decision_update(const struct roster *roster, const struct roster_member *member,
                            const struct replica_change *change, struct decision *decision)
{
	if (strcmp(member->known.peer_urls, change->peer_urls) == 0 || !decision_is_free(roster, change, decision))
		return;
	struct kv_member fact = roster_fact(member);
	fact.peer_urls = change->peer_urls;
	roster_step_say(&decision->step, &fact);
	decision_take(roster, decision);
}

static void decision_lead(const struct roster_member *member, uint64_t leader, struct decision *decision)
{
	if (member->known.id == leader)
		return;
	if (member->known.reads_only)
		decision_refuse(decision, ERR_INVALID, "%.128s is read-only, so it cannot become the leader",
		                member->known.name);
	else if (!member->voter)
		decision_refuse(decision, ERR_INVALID,
		                "%.128s is not a voter, so it cannot become the leader; promote it first",
		                member->known.name);
	else if (!member->heard)
		decision_refuse(decision, ERR_INVALID, "the leader has not heard from %.128s recently; start it first",
		                member->known.name);
	else {
		decision_refuse(decision, ERR_BUSY, "leadership is being transferred to %.128s", member->known.name);
		decision->transfer = true;
	}
}

static void decision_of_member(const struct decision_question *question, const struct roster_member *member,
                               struct decision *decision)
{
	const struct roster *roster = question->roster;
	const struct replica_change *change = question->change;
	switch (change->kind) {
	case REPLICA_REMOVE:
		decision_remove(roster, change->id, decision);
		break;
	case REPLICA_PROMOTE:
		decision_promote(roster, member, decision);
		break;
	case REPLICA_DEMOTE:
		decision_demote(roster, member, decision);
		break;
	case REPLICA_UPDATE:
		decision_update(roster, member, change, decision);
		break;
	case REPLICA_LEAD:
		decision_lead(member, question->leader, decision);
		break;
	case REPLICA_READ_ONLY:
		decision_read_only(question, member, decision);
		break;
	case REPLICA_READ_WRITE:
		decision_read_write(roster, member, decision);
		break;
	case REPLICA_ADD:
		break;
	}
}

void decision_make(const struct decision_question *question, struct decision *ret_decision)
{
	const struct replica_change *change = question->change;
	struct decision *decision = ret_decision;
	*decision = (struct decision){.err = ERR_OK, .id = change->id};
	if (change->kind == REPLICA_ADD) {
		decision_add(question, decision);
		return;
	}
	const struct roster_member *member = roster_find(question->roster, change->id);
	const struct kv_member_list *removed = question->removed;
	if (member != NULL)
		decision_of_member(question, member, decision);
	else if (change->kind != REPLICA_REMOVE || members_find(removed->members, removed->count, change->id) == NULL)
		decision_refuse(decision, ERR_NOT_FOUND, "there is no member %016" PRIx64 "; see `etcfs member list`",
		                change->id);
}
