/* SPDX-License-Identifier: Apache-2.0 */
/* The roles and the election: thesis §3.4, §4.2.3 (loyalty to a live leader), §9.6 (pre-vote). */
#include "raft/core.h"

#include "base/check.h"
#include "raft/config.h"

/* Thesis §3.4: timeouts are spread over [timeout, 2 * timeout). The lease relies on the lower bound. */
void raft_timer_reset(struct raft *raft)
{
	uint32_t timeout_ms = raft->options.election_timeout_ms;
	raft->campaign_at_ms = raft->now_ms + timeout_ms + random_below(&raft->random, timeout_ms);
	/* Before a restart, this node may have promised to wait for a longer timeout. A candidate also votes, for
	 * itself. */
	if (raft->campaign_at_ms < raft->loyal_until_ms)
		raft->campaign_at_ms = raft->loyal_until_ms;
}

/* The asker may never win: its log is shorter, or it has given up while this node kept a promise of its last run. It
 * gets one more try first. Then this node campaigns at a random time, so that several such nodes split no vote. */
void raft_timer_hasten(struct raft *raft)
{
	uint64_t beat_ms = raft->options.heartbeat_interval_ms;
	bool is_loyal = raft->now_ms < raft->loyal_until_ms;
	if (raft->role != RAFT_FOLLOWER || (is_loyal && raft->leader != 0) || !raft_may_campaign(raft))
		return;
	uint64_t earliest_ms = (is_loyal ? raft->loyal_until_ms : raft->now_ms) + beat_ms;
	if (raft->campaign_at_ms > earliest_ms + 2 * beat_ms)
		raft->campaign_at_ms = earliest_ms + random_below(&raft->random, 2 * beat_ms);
}

static void raft_term_adopt(struct raft *raft, uint64_t term)
{
	check(term > raft->term);
	raft->term = term;
	raft->vote = 0;
	raft->leader = 0;
	raft->term_changed = true;
}

void raft_become_follower(struct raft *raft, uint64_t term, uint64_t leader)
{
	enum raft_role before = raft->role;
	uint64_t leader_before = raft->leader;
	check(term >= raft->term);
	check(leader != raft->options.id);
	if (!RAFT_HAS_BUG(READS_SURVIVE))
		raft_reads_fail(raft);
	if (term > raft->term)
		raft_term_adopt(raft, term);
	else if (RAFT_HAS_BUG(VOTE_TWICE) && before != RAFT_FOLLOWER)
		raft->vote = 0;
	/* The leader was one of the quorum of its lease, and others may still rely on what it has promised them. */
	if (raft->lease.until_ms > raft->loyal_until_ms)
		raft->loyal_until_ms = raft->lease.until_ms;
	if (before == RAFT_LEADER)
		raft_timer_reset(raft);
	if (before != RAFT_FOLLOWER)
		raft_peers_reset(&raft->peers, raft_last(raft) + 1, raft->now_ms);
	raft_lease_reset(&raft->lease);
	raft->transfer = (struct raft_transfer){0};
	raft->role = RAFT_FOLLOWER;
	raft->leader = leader;
	if (before != RAFT_FOLLOWER || leader != leader_before)
		raft_say(raft, "follow term=%ju leader=%ju", (uintmax_t)raft->term, (uintmax_t)leader);
}

void raft_stay_loyal(struct raft *raft)
{
	raft_timer_reset(raft);
	raft->loyal_until_ms = raft->now_ms + raft->options.election_timeout_ms;
}

bool raft_follow(struct raft *raft, const struct raft_message *message)
{
	check(message->term == raft->term);
	if (raft->role == RAFT_LEADER || (raft->leader != 0 && raft->leader != message->from)) {
		raft_say(raft, "second_leader term=%ju from=%ju", (uintmax_t)raft->term, (uintmax_t)message->from);
		return false;
	}
	if (raft->role != RAFT_FOLLOWER || raft->leader == 0)
		raft_become_follower(raft, raft->term, message->from);
	raft_stay_loyal(raft);
	return true;
}

/* Thesis §4.2.2: a voter that the latest configuration removes may be needed until that is committed, because only
 * this voter may have the entry. The configuration before it is committed, even if this node does not know that yet,
 * because there is only one change at a time. */
static bool raft_is_candidate(const struct raft *raft)
{
	const struct raft_history_item *now = raft_history_now(&raft->history);
	if (raft_is_voter(raft) || now->index <= raft->commit)
		return raft_is_voter(raft);
	return raft_config_votes(&raft_history_at(&raft->history, now->index - 1)->config, raft->options.id);
}

bool raft_may_campaign(const struct raft *raft)
{
	return (raft_is_candidate(raft) || RAFT_HAS_BUG(LEARNER_CAMPAIGNS)) && !raft->damaged && !raft->stalled &&
	       raft->fetch.from == 0;
}

static void raft_votes_ask(struct raft *raft, struct raft_message message)
{
	const struct raft_config *config = raft_config_latest(raft);
	message.index = raft_last(raft);
	message.index_term = raft_trail_last_term(&raft->trail);
	for (size_t i = 0; i < config->count; i++) {
		message.to = config->members[i].id;
		if (message.to != raft->options.id && raft_config_votes(config, message.to) &&
		    raft_peers_get(&raft->peers, message.to)->ballot != RAFT_BALLOT_YES)
			raft_send(raft, message);
	}
}

/* The leader of a term may succeed itself, whatever the voters have promised. A voter that is still in this term has
 * promised only this node, or earlier leaders, whose leases had ended when this node was elected. A voter that has
 * restarted cannot know that, so the request is marked like one after a transfer. */
static bool raft_succeeds_itself(const struct raft *raft)
{
	return raft->led_term != 0 && raft->led_term == raft->term;
}

/* A pre-vote changes nothing, so it is repeated at each heartbeat. A voter that comes back then need not wait for
 * the next election timeout. */
static void raft_pre_votes_ask(struct raft *raft)
{
	raft->ask_again_ms = raft->now_ms + raft->options.heartbeat_interval_ms;
	raft_votes_ask(raft, (struct raft_message){.type = RAFT_PRE_VOTE,
	                                           .term = raft->term + 1,
	                                           .read_id = raft->candidacy,
	                                           .transfer = raft_succeeds_itself(raft)});
}

void raft_ballot_own(struct raft *raft)
{
	struct raft_peer *own = raft_peers_find(&raft->peers, raft->options.id);
	if (own != NULL)
		own->ballot = RAFT_BALLOT_YES;
}

static void raft_candidacy_begin(struct raft *raft, enum raft_role role)
{
	raft_reads_fail(raft);
	raft_peers_reset(&raft->peers, raft_last(raft) + 1, raft->now_ms);
	raft_timer_reset(raft);
	raft->role = role;
	raft->leader = 0;
}

void raft_campaign_first(struct raft *raft)
{
	check(raft->role != RAFT_LEADER && raft_may_campaign(raft));
	raft_candidacy_begin(raft, RAFT_PRE_CANDIDATE);
	raft_say(raft, "pre_campaign term=%ju", (uintmax_t)raft->term + 1);
	raft_ballot_own(raft);
	raft->candidacy = raft->reads.next_wire_id++;
	raft->has_yielded = false;
	raft_pre_votes_ask(raft);
	raft_tally(raft);
}

/* Two pre-candidates that grant each other would split the vote. So the asker goes first. If their requests have
 * crossed, the one with the lower id drops its own. A node yields once in a candidacy: the asker may never win. */
void raft_candidacy_yield(struct raft *raft, uint64_t asker)
{
	if (raft->role != RAFT_PRE_CANDIDATE || raft->has_yielded)
		return;
	raft->has_yielded = true;
	raft->ask_again_ms = raft->now_ms + raft->options.heartbeat_interval_ms;
	if (asker < raft->options.id)
		return;
	raft_peers_reset(&raft->peers, raft_last(raft) + 1, raft->now_ms);
	raft_ballot_own(raft);
	raft->candidacy = raft->reads.next_wire_id++;
}

void raft_campaign(struct raft *raft)
{
	check(raft->role != RAFT_LEADER && raft_may_campaign(raft));
	bool transfer = raft->campaign_is_transfer || raft_succeeds_itself(raft);
	raft_candidacy_begin(raft, RAFT_CANDIDATE);
	raft_term_adopt(raft, raft->term + 1);
	raft->vote = raft->options.id;
	raft_say(raft, "campaign term=%ju", (uintmax_t)raft->term);
	raft_votes_ask(raft, (struct raft_message){.type = RAFT_VOTE, .transfer = transfer});
	raft->campaign_is_transfer = false;
}

static void raft_become_leader(struct raft *raft)
{
	check(raft->role == RAFT_CANDIDATE && raft->vote == raft->options.id);
	raft_say(raft, "lead term=%ju", (uintmax_t)raft->term);
	raft->role = RAFT_LEADER;
	raft->led_term = raft->term;
	raft->leader = raft->options.id;
	raft_peers_reset(&raft->peers, raft_last(raft) + 1, raft->now_ms);
	raft_lease_reset(&raft->lease);
	/* The appends of the no-op also serve as the first round. */
	raft_lease_round(&raft->lease, raft->now_ms);
	raft->heartbeat_at_ms = raft->now_ms + raft->options.heartbeat_interval_ms;
	raft_entry_make(raft, RAFT_ENTRY_NOOP, BYTES_NONE);
	raft->term_start = raft_last(raft);
}

static enum raft_ballot raft_ballot_of(const void *argument, uint64_t id)
{
	const struct raft *raft = argument;
	return raft_peers_get(&raft->peers, id)->ballot;
}

void raft_tally(struct raft *raft)
{
	check(raft->role == RAFT_PRE_CANDIDATE || raft->role == RAFT_CANDIDATE);
	switch (raft_quorum_tally(raft_config_latest(raft), raft_ballot_of, raft)) {
	case RAFT_BALLOT_OPEN:
		break;
	case RAFT_BALLOT_YES:
		if (raft->role == RAFT_CANDIDATE)
			raft_become_leader(raft);
		else
			raft_campaign(raft);
		break;
	case RAFT_BALLOT_NO:
		raft_become_follower(raft, raft->term, 0);
		break;
	}
}

void raft_election_tick(struct raft *raft)
{
	check(raft->role != RAFT_LEADER);
	if (raft->now_ms < raft->campaign_at_ms) {
		if (raft->role == RAFT_PRE_CANDIDATE && raft->now_ms >= raft->ask_again_ms)
			raft_pre_votes_ask(raft);
		return;
	}
	if (raft_may_campaign(raft)) {
		raft_campaign_first(raft);
		return;
	}
	/* A learner, or a voter whose disk is slow, has missed the leader as well, and names it no longer. */
	if (raft->leader != 0)
		raft_become_follower(raft, raft->term, 0);
	raft_timer_reset(raft);
}

uint64_t raft_election_wake_ms(const struct raft *raft)
{
	uint64_t wake_ms = raft->campaign_at_ms;
	if (raft->role == RAFT_PRE_CANDIDATE && raft->ask_again_ms < wake_ms)
		wake_ms = raft->ask_again_ms;
	for (size_t i = 0; i < raft->reads.count; i++) {
		const struct raft_waiting_read *read = &raft->reads.items[i];
		uint64_t read_ms = read->again_ms < read->until_ms ? read->again_ms : read->until_ms;
		wake_ms = read_ms < wake_ms ? read_ms : wake_ms;
	}
	return wake_ms;
}
