/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Changes of the members. This node sends its requests to the leader. The leader decides on its own requests and on
 * those of others (decision.h), makes the automatic changes (roster.h), proposes one configuration at a time, and
 * answers when it is done.
 */
#include "replica/loop/loop_private.h"

#include <inttypes.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/proto.h"
#include "replica/loop/configuration.h"

/* ---- answers ---- */

/* The index of an outcome is its number on the wire. */
static const enum err change_outcomes[] = {ERR_OK, ERR_NOT_LEADER, ERR_BUSY, ERR_NOT_FOUND, ERR_EXISTS, ERR_INVALID};
enum { CHANGE_OUTCOMES = sizeof change_outcomes / sizeof change_outcomes[0] };

static uint32_t change_outcome_code(enum err err)
{
	uint32_t code = 0;
	while (code < CHANGE_OUTCOMES && change_outcomes[code] != err)
		code++;
	check(code < CHANGE_OUTCOMES);
	return code;
}

static void loop_answer_change(struct loop *loop, const struct asker *asker,
                               const struct replica_change_outcome *outcome)
{
	if (asker->from == loop->member) {
		change_requests_answered(loop->change_requests, asker->attempt, outcome, loop->now_ns);
		return;
	}
	Peer__ChangeReply reply = {.base = PROTO_BASE(peer__change_reply),
	                           .attempt = asker->attempt,
	                           .nonce = asker->nonce,
	                           .outcome = change_outcome_code(outcome->err),
	                           .id = outcome->id,
	                           .why = (char *)outcome->why};
	Peer__Envelope envelope = {
	    .base = PROTO_BASE(peer__envelope), .body_case = PEER__ENVELOPE__BODY_CHANGE_REPLY, .change_reply = &reply};
	loop_send(loop, asker->from, &envelope, 0); /* the asker repeats a lost request */
}

void loop_on_change_reply(struct loop *loop, const Peer__ChangeReply *reply)
{
	if (reply->nonce != loop->nonce)
		return; /* for an earlier start of this node */
	/* An outcome of a later version is a refusal; `why` explains it to people. */
	enum err err = reply->outcome < CHANGE_OUTCOMES ? change_outcomes[reply->outcome] : ERR_INVALID;
	change_requests_answered(loop->change_requests, reply->attempt,
	                         &(struct replica_change_outcome){.err = err, .why = reply->why, .id = reply->id},
	                         loop->now_ns);
}

/* ---- the change under way ---- */

static void reform_answer(struct loop *loop, enum err err)
{
	struct reform *reform = &loop->reform;
	struct replica_change_outcome outcome = {.err = err, .why = err == ERR_OK ? reform->why : "", .id = reform->id};
	reform->under_way = false;
	for (size_t i = 0; i < reform->asker_count; i++)
		loop_answer_change(loop, &reform->askers[i], &outcome);
}

/* True: the asker waits already; from now on it gets the answer for its newest attempt. */
static bool reform_join(struct reform *reform, const struct asker *asker)
{
	for (size_t i = 0; i < reform->asker_count; i++) {
		struct asker *other = &reform->askers[i];
		if (other->from == asker->from && other->nonce == asker->nonce &&
		    other->attempt >> CHANGE_REQUESTS_TRIES_BITS == asker->attempt >> CHANGE_REQUESTS_TRIES_BITS) {
			*other = *asker;
			return true;
		}
	}
	return false;
}

/* True if the request is for the change that is under way. */
static bool reform_is_same(const struct reform *reform, const struct replica_change *change)
{
	if (reform->kind != change->kind)
		return false;
	if (change->kind == REPLICA_ADD)
		return change->claim != 0 && change->claim == reform->claim;
	return change->kind != REPLICA_UPDATE && change->id == reform->id;
}

/* True: the asker gets its answer when the change under way is done. */
static bool reform_takes(struct reform *reform, const struct replica_change *change, const struct asker *asker)
{
	if (!reform->under_way)
		return false;
	if (reform_join(reform, asker))
		return true;
	if (!reform_is_same(reform, change) || reform->asker_count == REFORM_ASKERS_MAX)
		return false;
	reform->askers[reform->asker_count++] = *asker;
	return true;
}

/* Continues even if this node does not lead any more: the next leader leaves the joint configuration, or has
 * overwritten it. */
static void reform_follow(struct loop *loop, const struct raft_status *status)
{
	struct reform *reform = &loop->reform;
	if (!reform->under_way)
		return;
	if (!reform->committed && raft_term_at(loop->core, reform->index) != reform->term) {
		log_warn("members_unchanged",
		         "index=%" PRIu64 " reason=\"another leader was elected before the change was committed\"",
		         reform->index);
		reform_answer(loop, ERR_NOT_LEADER);
		return;
	}
	reform->committed = reform->committed || status->commit >= reform->index;
	bool settled = status->config_index <= loop->applied && !raft_config_is_joint(raft_config_now(loop->core));
	if (!reform->committed || !settled)
		return;
	log_info("members_changed", "index=%" PRIu64, reform->index);
	reform_answer(loop, ERR_OK);
}

/* ---- proposing ---- */

/* Whether there are exactly two voters, and the step changes who votes. */
static bool step_changes_pair(const struct roster_step *step, const struct raft_config *config)
{
	size_t voters = 0;
	bool changes_voters = false;
	for (size_t i = 0; i < config->count; i++)
		voters += config->members[i].voter;
	for (size_t i = 0; i < step->change_count; i++) {
		const struct raft_member *member = raft_config_find(config, step->changes[i].id);
		changes_voters |= (member != NULL && member->voter) != (step->changes[i].op == RAFT_CHANGE_VOTER);
	}
	return voters == 2 && changes_voters;
}

/*
 * The present configuration with the changes: in one step if at most one voter differs, else through a joint
 * configuration (thesis §4.3).
 *
 * A single step is committed by the new voters alone, so the leader of a pair could continue without its peer, and the
 * peer would never know. But `etcfs recover` concludes from the peer's log that it took part in every commit. So a pair
 * always uses a joint configuration, which both voters must store.
 */
static enum err loop_changed_config(const struct loop *loop, const struct roster_step *step, struct raft_config *config)
{
	raft_config_copy(config, raft_config_now(loop->core));
	enum err err = step_changes_pair(step, config) ? ERR_INVALID
	                                               : raft_config_change(config, step->changes, step->change_count);
	if (err != ERR_INVALID)
		return err;
	err = raft_config_enter_joint(config, step->changes, step->change_count);
	if (err == ERR_OK)
		config->auto_leave = true;
	return err;
}

static enum err loop_propose_config(struct loop *loop, struct bytes payload, uint64_t *ret_index)
{
	struct pending_try try = {.command = blob_new(payload)};
	struct raft_entry entry = {
	    .kind = RAFT_ENTRY_CONFIG, .size_bytes = (uint32_t)payload.size, .config_payload = payload};
	struct loop_source source = {.count = 1, .entries = &entry, .tries = &try};
	struct raft_event event = {.type = RAFT_EVENT_PROPOSE, .entries = &entry, .count = 1};
	uint64_t index = loop->window.next;
	enum err err = loop_step(loop, event, &source);
	blob_unref(try.command);
	if (err == ERR_OK)
		*ret_index = index;
	return err;
}

/* ERR_OK: the change is under way, and no asker waits for it yet. ERR_BUSY, ERR_NOT_LEADER, ERR_NO_LEADER: not now.
 * ERR_INVALID: the step is impossible from the present configuration. */
static enum err loop_reconfigure(struct loop *loop, const struct roster_step *step)
{
	struct raft_config config = {0};
	AUTO_BUFFER struct buffer payload;
	uint64_t index = 0, term = atomic_load(&loop->shown->term);
	check(!loop->reform.under_way);
	buffer_init(&payload, CONFIGURATION_BYTES_MAX);
	enum err err = loop_changed_config(loop, step, &config);
	if (err == ERR_OK)
		configuration_encode(&config, step->facts, step->fact_count, &payload);
	raft_config_fini(&config);
	if (err == ERR_OK)
		err = loop_propose_config(loop, buffer_bytes(&payload), &index);
	if (err == ERR_OK)
		loop->reform = (struct reform){.under_way = true, .index = index, .term = term};
	return err;
}

/* ---- the roster ---- */

static void roster_see(struct roster_member *member, const struct raft_peer_status *peer, const struct loop *loop,
                       uint64_t last)
{
	bool self = peer->id == loop->member;
	/* In a new term, the leader knows that a member is alive, and how far its log matches, only after the member
	 * has acknowledged something. */
	bool heard = self || (peer->recent_active && peer->match != 0);
	member->heard = heard && !peer->parted;
	member->parted = heard && peer->parted;
	member->heard_ms = self ? UINT64_MAX : peer->heard_ms;
	member->fetches = !self && peer->snapshot;
	if (self)
		member->lag = 0;
	else if (peer->match != 0 && !peer->snapshot)
		member->lag = last - peer->match;
}

static enum err loop_roster(struct loop *loop, struct arena *arena, struct roster *ret_roster,
                            struct kv_member_list *ret_removed)
{
	const struct raft_config *config = raft_config_now(loop->core);
	struct kv_member_list list = {0};
	struct raft_peer_status *peers = arena_zero(arena, LIMIT_MEMBERS, sizeof *peers);
	size_t peer_count = raft_peers(loop->core, peers, LIMIT_MEMBERS);
	struct raft_status status;
	raft_status(loop->core, &status);
	enum err err = loop->world.members(loop->world.argument, arena, &list, ret_removed);
	if (err != ERR_OK)
		return err;
	struct roster_member *members = arena_zero(arena, config->count, sizeof *members);
	for (size_t i = 0; i < config->count; i++) {
		uint64_t id = config->members[i].id;
		const struct kv_member *known = members_find(list.members, list.count, id);
		const struct kv_member unknown = {.id = id, .name = "", .peer_urls = "", .client_urls = ""};
		members[i] = (struct roster_member){
		    .known = known != NULL ? *known : unknown, .voter = config->members[i].voter, .lag = UINT64_MAX};
		for (size_t j = 0; j < peer_count; j++)
			if (peers[j].id == id)
				roster_see(&members[i], &peers[j], loop, status.last_index);
		if (members[i].known.replaces != 0 && members[i].heard && loop->world.lacks_census != NULL)
			members[i].lacks_census = loop->world.lacks_census(loop->world.argument, id);
	}
	*ret_roster = (struct roster){.members = members, .count = config->count, .voters_max = loop->voters_max};
	return ERR_OK;
}

/* True if the state includes the present configuration, so it tells who is a member, and another change may follow. */
static bool loop_may_reform(const struct loop *loop, const struct raft_status *status)
{
	return status->settled && status->config_index <= loop->applied && !loop->reform.under_way &&
	       !raft_config_is_joint(raft_config_now(loop->core));
}

/* ---- changes on request ---- */

static uint64_t loop_new_id(struct loop *loop, const struct kv_member_list *removed)
{
	uint64_t id = 0;
	while (id == 0 || raft_config_find(raft_config_now(loop->core), id) != NULL ||
	       members_find(removed->members, removed->count, id) != NULL)
		id = random_next(&loop->random);
	return id;
}

static const char *change_kind_name(enum replica_change_kind kind)
{
	static const char *const names[] = {"",       "add",  "remove",    "promote",   "demote",
	                                    "update", "lead", "read-only", "read-write"};
	return names[kind];
}

static void loop_log_change(const struct replica_change *change, const struct decision *decision,
                            const struct roster *roster, uint64_t index)
{
	const struct roster_member *member = roster_find(roster, decision->id);
	size_t voters = roster_voters_after(roster, &decision->step);
	log_info("member_change", "what=%s member=%016" PRIx64 " name=%.128s index=%" PRIu64 " voters=%zu",
	         change_kind_name(change->kind), decision->id, member != NULL ? member->known.name : change->name,
	         index, voters);
	if (change->kind != REPLICA_ADD && decision->step.change_count != 0 && voters % 2 == 0)
		log_warn("voters_even",
		         "voters=%zu reason=\"an even number of voters tolerates no more failures than one voter "
		         "fewer\" remedy=\"promote or demote one member\"",
		         voters);
}

/* Carries out a decision. ERR_OK with `take`: the change is under way. */
static void loop_carry_out(struct loop *loop, const struct roster *roster, const struct replica_change *change,
                           struct decision *decision)
{
	uint64_t settling_ns = loop->led_since_ns + (uint64_t)loop->election_timeout_ms * CLOCK_NS_PER_MS;
	/* A new leader has not yet heard from all members that are alive. */
	if (decision->err == ERR_INVALID && (loop->now_ns < settling_ns || roster_is_in_doubt(roster)))
		decision->err = ERR_BUSY;
	if (decision->transfer)
		loop_transfer(loop, decision->id); /* a repeated request has no effect */
	if (!decision->take)
		return;
	/* A voter that has lost power breaks no connection, and counts as alive for another election timeout. So the
	 * request is repeated until the remaining voters have answered, or until the silent one no longer counts. */
	enum err err = roster_is_confirmed(roster, &decision->step, loop->asked_ms)
	                   ? loop_reconfigure(loop, &decision->step)
	                   : ERR_BUSY;
	if (err != ERR_OK) {
		decision->err = err == ERR_INVALID ? ERR_INVALID : ERR_BUSY;
		decision->take = false;
		return;
	}
	if (decision->err == ERR_OK) /* otherwise the step only prepares the change, and answers nobody */
		loop->reform.kind = change->kind;
	loop->reform.id = decision->id;
	loop->reform.claim = change->claim;
	memcpy(loop->reform.why, decision->why, sizeof loop->reform.why);
	loop_log_change(change, decision, roster, loop->reform.index);
}

static enum err loop_decide(struct loop *loop, const struct replica_change *change, struct decision *ret_decision)
{
	AUTO_ARENA struct arena arena = {0};
	struct roster roster;
	struct kv_member_list removed = {0};
	enum err err = loop_roster(loop, &arena, &roster, &removed);
	if (err != ERR_OK)
		return err;
	struct decision_question question = {
	    .roster = &roster, .removed = &removed, .change = change, .leader = loop->member};
	if (change->kind == REPLICA_ADD)
		question.new_id = loop_new_id(loop, &removed);
	if (change->kind == REPLICA_ADD || change->kind == REPLICA_READ_ONLY)
		question.unheld = loop->world.unheld(loop->world.argument, change->id, &arena);
	decision_make(&question, ret_decision);
	loop_carry_out(loop, &roster, change, ret_decision);
	return ERR_OK;
}

/* Every member may get the request. The leader decides; any other member answers that it does not lead. */
static void loop_consider(struct loop *loop, const struct replica_change *change, const struct asker *asker)
{
	struct raft_status status;
	struct decision decision = {.err = ERR_NOT_LEADER, .id = change->id};
	raft_status(loop->core, &status);
	if (asker->attempt % (1 << CHANGE_REQUESTS_TRIES_BITS) == 1)
		loop->asked_ms = loop->now_ns / CLOCK_NS_PER_MS;
	if (reform_takes(&loop->reform, change, asker))
		return;
	if (status.settled)
		decision.err = ERR_BUSY;
	/* ERR_CORRUPT, ERR_IO: this node's disk is damaged; that was logged. */
	if (loop_may_reform(loop, &status) && loop_decide(loop, change, &decision) != ERR_OK)
		decision.err = ERR_BUSY;
	if (decision.err == ERR_OK && decision.take) {
		loop->reform.askers[loop->reform.asker_count++] = *asker;
		return;
	}
	loop_answer_change(
	    loop, asker, &(struct replica_change_outcome){.err = decision.err, .why = decision.why, .id = decision.id});
}

void loop_on_change(struct loop *loop, uint64_t from, const Peer__Change *change)
{
	const struct asker asker = {.from = from, .nonce = change->nonce, .attempt = change->attempt};
	const struct replica_change asked = {.kind = (enum replica_change_kind)change->kind,
	                                     .id = change->id,
	                                     .name = change->name,
	                                     .peer_urls = change->peer_urls,
	                                     .client_urls = change->client_urls,
	                                     .claim = change->claim,
	                                     .replaces = change->replaces,
	                                     .wants_no_vote = change->wants_no_vote,
	                                     .reads_only = change->reads_only};
	if (decision_check(&asked) != ERR_OK) {
		loop_answer_change(loop, &asker,
		                   &(struct replica_change_outcome){
		                       .err = ERR_INVALID, .why = "the leader does not support this kind of change"});
		return;
	}
	loop_consider(loop, &asked, &asker);
}

/* ---- automatic changes ---- */

static bool loop_has_learner(const struct loop *loop)
{
	const struct raft_config *config = raft_config_now(loop->core);
	for (size_t i = 0; i < config->count; i++)
		if (!config->members[i].voter)
			return true;
	return false;
}

static void loop_log_due(const struct roster_step *step, uint64_t index)
{
	for (size_t i = 0; i < step->change_count; i++)
		log_info("member_change", "what=%s member=%016" PRIx64 " index=%" PRIu64 " by=itself",
		         step->changes[i].op == RAFT_CHANGE_VOTER ? "promote" : "remove", step->changes[i].id, index);
}

static void loop_make_due(struct loop *loop, const struct raft_status *status)
{
	if (loop->now_ns < loop->roster_at_ns || !loop_may_reform(loop, status) || !loop_has_learner(loop))
		return;
	loop->roster_at_ns = loop->now_ns + REFORM_LOOK_MS * CLOCK_NS_PER_MS;
	AUTO_ARENA struct arena arena = {0};
	struct roster roster;
	struct roster_step step;
	if (loop_roster(loop, &arena, &roster, NULL) != ERR_OK || !roster_next(&roster, &step))
		return;
	if (loop_reconfigure(loop, &step) == ERR_OK)
		loop_log_due(&step, loop->reform.index);
}

/* ---- asking ---- */

static void loop_ask(struct loop *loop, uint64_t leader, const struct change_request_try *try)
{
	const struct replica_change *asked = try->change;
	Peer__Change change = {.base = PROTO_BASE(peer__change),
	                       .attempt = try->attempt,
	                       .nonce = loop->nonce,
	                       .kind = asked->kind,
	                       .id = asked->id,
	                       .name = (char *)asked->name,
	                       .peer_urls = (char *)asked->peer_urls,
	                       .client_urls = (char *)asked->client_urls,
	                       .claim = asked->claim,
	                       .replaces = asked->replaces,
	                       .wants_no_vote = asked->wants_no_vote,
	                       .reads_only = asked->reads_only};
	Peer__Envelope envelope = {
	    .base = PROTO_BASE(peer__envelope), .body_case = PEER__ENVELOPE__BODY_CHANGE, .change = &change};
	if (!loop_send(loop, leader, &envelope, 0))
		change_requests_dropped(loop->change_requests, try->attempt, loop->now_ns);
}

/* A leader that is stopping hands over once. Afterwards it only waits for its heir to confirm. If the leadership has
 * moved on, perhaps because the heir is stopping too, repeating the request would take it back to the heir. */
static bool loop_has_parted(const struct loop *loop, uint64_t leader, const struct replica_change *change)
{
	return change->parting_term != 0 && change->parting_term != atomic_load(&loop->shown->term) &&
	       leader != change->id;
}

static void loop_ask_some(struct loop *loop)
{
	uint64_t leader = atomic_load(&loop->shown->leader);
	struct change_request_try try;
	while (leader != 0 && change_requests_next(loop->change_requests, loop->now_ns, &try)) {
		if (loop_has_parted(loop, leader, try.change))
			change_requests_answered(loop->change_requests, try.attempt,
			                         &(struct replica_change_outcome){
			                             .err = leader != loop->member ? ERR_OK : ERR_TIMEOUT, .why = ""},
			                         loop->now_ns);
		else if (leader == loop->member)
			loop_consider(
			    loop, try.change,
			    &(struct asker){.from = loop->member, .nonce = loop->nonce, .attempt = try.attempt});
		else
			loop_ask(loop, leader, &try);
		leader = atomic_load(&loop->shown->leader);
	}
}

/* Chooses the member once. Otherwise that member, once it leads, would be asked to choose yet another one. */
static bool loop_name_furthest(struct loop *loop, struct change_request *request)
{
	uint64_t furthest = loop_furthest_peer(loop);
	if (furthest == 0)
		change_request_refuse(request, ERR_NOT_FOUND,
		                      "this node has not heard from another voter recently; start one first");
	else
		change_request_name_member(request, furthest);
	return furthest != 0;
}

void loop_change(struct loop *loop, struct change_request *request)
{
	if (change_request_lacks_member(request) && !loop_name_furthest(loop, request))
		return;
	change_requests_add(loop->change_requests, request);
	loop->review_at_ns = 0;
}

void loop_stop(struct loop *loop)
{
	loop->reform.asker_count = 0;
	change_requests_stop(loop->change_requests);
	lease_requests_stop(loop->leases.requests);
}

void loop_changes(struct loop *loop)
{
	struct raft_status status;
	raft_status(loop->core, &status);
	reform_follow(loop, &status);
	loop_ask_some(loop);
	raft_status(loop->core, &status);
	loop_make_due(loop, &status);
}
