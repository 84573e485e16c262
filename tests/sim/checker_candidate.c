/* SPDX-License-Identifier: Apache-2.0 */
/* The rules for candidates: 11 and 17. */
#include "raft/config.h"
#include "tests/sim/checker.h"
#include "tests/sim/verdict.h"

/* ---- 11: voters ---- */

static bool candidate_votes_in(struct bytes payload, uint64_t id)
{
	struct raft_config config;
	struct bytes rest;
	raft_config_init(&config);
	bool votes = raft_config_decode(payload, &config, &rest) == ERR_OK && raft_config_votes(&config, id);
	raft_config_fini(&config);
	return votes;
}

static void candidate_has_vote(const struct node *node, const struct raft_update *update)
{
	uint64_t index = node_log_last(&node->log);
	while (index > update->commit && node_log_at(&node->log, index)->kind != RAFT_ENTRY_CONFIG)
		index--;
	if (candidate_votes_in(node_config_at(node, index), node->id))
		return;
	if (index <= update->commit || !candidate_votes_in(node_config_at(node, index - 1), node->id))
		verdict_fail(RULE_CANDIDATES, "node %ju campaigns, but has no vote", (uintmax_t)node->id);
}

/* ---- 17: support ---- */

void checker_candidate_sent(struct checker *checker, const struct raft_message *message)
{
	checker->said++;
	if (message->type == RAFT_PRE_VOTE && message->read_id != checker->request[message->from]) {
		checker->request[message->from] = message->read_id;
		checker->asked[message->from] = checker->said;
	}
	if (message->type == RAFT_PRE_VOTE_REPLY && !message->reject)
		checker->wanted[message->to][message->from] = checker->said;
}

static bool candidate_half_wants(const struct checker *checker, const struct node *node, bool outgoing)
{
	const struct raft_config *config = raft_config_now(node->raft);
	size_t voters = 0, want = 0;
	for (size_t i = 0; i < config->count; i++) {
		const struct raft_member *member = &config->members[i];
		if (outgoing ? !member->voter_outgoing : !member->voter)
			continue;
		voters++;
		want += member->id == node->id || checker->wanted[node->id][member->id] > checker->asked[node->id];
	}
	return voters == 0 || 2 * want > voters;
}

void checker_campaigns(const struct checker *checker, const struct node *node, const struct raft_event *event,
                       const struct raft_update *update)
{
	candidate_has_vote(node, update);
	bool pre_voted = event->type == RAFT_EVENT_MESSAGE && event->message->type == RAFT_PRE_VOTE_REPLY;
	if (pre_voted && update->role == RAFT_CANDIDATE &&
	    (!candidate_half_wants(checker, node, false) || !candidate_half_wants(checker, node, true)))
		verdict_fail(RULE_CANDIDATES, "node %ju campaigns, but no quorum has granted its pre-vote",
		             (uintmax_t)node->id);
}
