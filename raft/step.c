/* SPDX-License-Identifier: Apache-2.0 */
/* The public functions: creating a core, stepping it, and reading its state. */
#include "raft/core.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/limits.h"
#include "base/memory.h"
#include "raft/config.h"

/* ---- events without a file of their own ---- */

void raft_on_tick(struct raft *raft, const struct raft_event *event)
{
	if (raft->role == RAFT_LEADER) {
		raft_leader_tick(raft);
		return;
	}
	raft_reads_tick(raft);
	raft_election_tick(raft);
}

void raft_on_written(struct raft *raft, const struct raft_event *event)
{
	raft_writes_complete(&raft->writes, event->write_id);
	raft->stalled = false;
	/* A candidate's vote for itself counts after it is durable. */
	if (raft->role != RAFT_CANDIDATE || !raft_writes_term_is_durable(&raft->writes))
		return;
	raft_ballot_own(raft);
	raft_tally(raft);
}

void raft_on_applied(struct raft *raft, const struct raft_event *event)
{
	if (event->index <= raft->applied)
		return;
	check(event->index <= raft->commit && event->index <= raft->writes.durable);
	raft_applied_to(raft, event->index);
}

void raft_on_trimmed(struct raft *raft, const struct raft_event *event)
{
	check(event->index <= raft->applied);
	if (event->index <= raft->trail.base_index)
		return;
	raft_trail_trim(&raft->trail, event->index);
	raft_history_trim(&raft->history, event->index);
}

/* A leader with a stalled disk commits nothing, and keeps others from leading. So it steps down. */
void raft_on_disk_stalled(struct raft *raft, const struct raft_event *event)
{
	raft_say(raft, "disk_stalled");
	raft->stalled = true;
	if (raft->role != RAFT_FOLLOWER)
		raft_become_follower(raft, raft->term, 0);
}

/* ---- creating a core ---- */

static enum err raft_start_entries(struct raft *raft, const struct raft_start *start)
{
	for (size_t i = 0; i < start->count; i++) {
		const struct raft_entry *entry = &start->entries[i];
		struct raft_trail_slot slot = {
		    .term = entry->term, .size_bytes = entry->size_bytes, .kind = (uint8_t)entry->kind};
		if (entry->term < raft_trail_last_term(&raft->trail))
			return ERR_CORRUPT;
		raft_trail_append(&raft->trail, slot);
		raft->uncommitted_bytes += entry->size_bytes + RAFT_ENTRY_OVERHEAD_BYTES;
		if (entry->kind != RAFT_ENTRY_CONFIG)
			continue;
		enum err err = raft_history_append(&raft->history, raft_last(raft), entry->config_payload);
		if (err != ERR_OK)
			return err;
	}
	/* A crash may have kept the entries of a write without its term. The node had not sent anything in that term
	 * yet. */
	if (raft_trail_last_term(&raft->trail) > raft->term) {
		raft->term = raft_trail_last_term(&raft->trail);
		raft->vote = 0;
	}
	return ERR_OK;
}

/* A node that is the only voter needs no answers. But its configuration must be known to be committed. Otherwise the
 * leader that committed it may still lead and have a lease, even if it is not a voter itself. */
static bool raft_is_only_voter(const struct raft *raft)
{
	const struct raft_config *config = raft_config_latest(raft);
	size_t voters = 0;
	for (size_t i = 0; i < config->count; i++)
		voters += config->members[i].voter || config->members[i].voter_outgoing;
	return voters == 1 && raft_is_voter(raft) && raft_history_now(&raft->history)->index <= raft->commit;
}

static uint64_t raft_promised_ms(const struct raft *raft, const struct raft_start *start)
{
	uint32_t timeout_ms = raft->options.election_timeout_ms;
	return start->promised_ms > timeout_ms ? start->promised_ms : timeout_ms;
}

/* How long other members may still rely on what an earlier run of this node has promised them as their leader. The
 * rest is a margin for a member that is stopped with its clock, as large as an election would leave it. */
static uint64_t raft_leases_before_ms(const struct raft *raft, const struct raft_start *start)
{
	size_t others = 0;
	for (size_t i = 0; i < raft->history.count; i++)
		others += raft->history.items[i].config.count > 1;
	uint64_t promise_ms = raft_promised_ms(raft, start) / RAFT_PROMISE_PART;
	if (others != 0)
		return promise_ms * (RAFT_PROMISE_PART - 1) + 1;
	/* After a crash, the caches of this machine may still rely on it. */
	return raft->options.leases && raft->term != 0 && start->absent_ms == 0 ? promise_ms + 1 : 0;
}

static void raft_begin(struct raft *raft, const struct raft_start *start)
{
	/* After a restart, the node does not know whose messages it had answered. So it votes for nobody for as long
	 * as it may have promised. */
	uint64_t promised_ms = raft_promised_ms(raft, start);
	if (raft->term != 0 && start->absent_ms < promised_ms && !RAFT_HAS_BUG(DISLOYAL))
		raft->loyal_until_ms = raft->now_ms + promised_ms - start->absent_ms;
	raft->commit = raft->applied = start->snapshot_index;
	raft_membership_follow(raft);
	raft_commit_to(raft, start->applied);
	raft_applied_to(raft, start->applied);
	raft_peers_refresh(raft);
	raft_timer_reset(raft);
	if (raft_is_only_voter(raft))
		raft->campaign_at_ms = raft->now_ms + raft_leases_before_ms(raft, start);
}

enum err raft_new(const struct raft_options *options, const struct raft_start *start, struct raft **ret_raft)
{
	check(options->id != 0 && options->heartbeat_interval_ms > 0);
	check(options->election_timeout_ms > options->heartbeat_interval_ms);
	check(options->inflight_messages_max > 0 && options->inflight_bytes_max > 0 && options->append_bytes_max > 0);
	struct raft *raft = memory_new(sizeof *raft);
	*raft = (struct raft){.options = *options,
	                      .now_ms = start->now_ms,
	                      .term = start->term,
	                      .vote = start->vote,
	                      .damaged = start->damaged};
	random_init(&raft->random, options->seed);
	raft_reads_init(&raft->reads, random_next(&raft->random));
	raft->repair_id = random_next(&raft->random) | 1;
	raft_trail_init(&raft->trail, start->snapshot_index, start->snapshot_term);
	raft_writes_init(&raft->writes, start->snapshot_index + start->count);
	enum err err = raft_history_init(&raft->history, start->snapshot_index, start->config_payload);
	if (err == ERR_OK)
		err = raft_start_entries(raft, start);
	if (err != ERR_OK) {
		raft_free(raft);
		return err;
	}
	check(start->applied >= start->snapshot_index && start->applied <= raft_last(raft));
	raft_begin(raft, start);
	*ret_raft = raft;
	return ERR_OK;
}

void raft_free(struct raft *raft)
{
	raft_trail_fini(&raft->trail);
	raft_history_fini(&raft->history);
	raft_writes_fini(&raft->writes);
	raft_peers_fini(&raft->peers);
	raft_reads_fini(&raft->reads);
	arena_fini(&raft->arena);
	free(raft->outbox.items);
	free(raft->resolved);
	free(raft);
}

/* ---- stepping ---- */

static void (*const raft_event_handlers[])(struct raft *raft, const struct raft_event *event) = {
    [RAFT_EVENT_TICK] = raft_on_tick,
    [RAFT_EVENT_MESSAGE] = raft_on_message,
    [RAFT_EVENT_PROPOSE] = raft_on_propose,
    [RAFT_EVENT_WRITTEN] = raft_on_written,
    [RAFT_EVENT_APPLIED] = raft_on_applied,
    [RAFT_EVENT_READ] = raft_on_read,
    [RAFT_EVENT_TRANSFER] = raft_on_transfer,
    [RAFT_EVENT_TRIMMED] = raft_on_trimmed,
    [RAFT_EVENT_UNREACHABLE] = raft_on_unreachable,
    [RAFT_EVENT_SNAPSHOT_READY] = raft_on_snapshot_ready,
    [RAFT_EVENT_SNAPSHOT_FAILED] = raft_on_snapshot_failed,
    [RAFT_EVENT_SNAPSHOT_INSTALLED] = raft_on_snapshot_installed,
    [RAFT_EVENT_DISK_STALLED] = raft_on_disk_stalled,
    [RAFT_EVENT_ARRIVING] = raft_on_arriving,
};

void raft_step(struct raft *raft, const struct raft_event *event, struct raft_update *ret_update)
{
	raft_update_begin(raft, event);
	raft_event_handlers[event->type](raft, event);
	if (raft->role == RAFT_LEADER)
		raft_lead(raft);
	raft_update_finish(raft);
	raft_holds(raft);
	*ret_update = raft->update;
}

/* ---- reading the state ---- */

const struct raft_config *raft_config_now(const struct raft *raft)
{
	return raft_config_latest(raft);
}

void raft_status(const struct raft *raft, struct raft_status *ret_status)
{
	*ret_status = (struct raft_status){.id = raft->options.id,
	                                   .term = raft->term,
	                                   .vote = raft->vote,
	                                   .leader = raft->leader,
	                                   .commit = raft->commit,
	                                   .applied = raft->applied,
	                                   .first_index = raft->trail.base_index + 1,
	                                   .last_index = raft_last(raft),
	                                   .durable_index = raft->writes.durable,
	                                   .role = raft->role,
	                                   .uncommitted_bytes = raft->uncommitted_bytes,
	                                   .unapplied_bytes = raft->unapplied_bytes,
	                                   .config_index = raft_history_now(&raft->history)->index,
	                                   .settled = raft_leader_is_settled(raft),
	                                   .transfers = raft->transfer.peer != 0,
	                                   .is_quorum = raft_is_quorum_with(raft, 0)};
}

size_t raft_peers(const struct raft *raft, struct raft_peer_status *ret_peers, size_t max)
{
	size_t count = 0;
	for (size_t i = 0; i < raft->peers.count && raft->role == RAFT_LEADER && count < max; i++) {
		const struct raft_peer *peer = &raft->peers.items[i];
		bool self = peer->id == raft->options.id;
		ret_peers[count++] = (struct raft_peer_status){
		    .id = peer->id,
		    .match = self ? raft->writes.durable : peer->match,
		    .next = self ? raft_last(raft) + 1 : peer->next,
		    .heard_ms = peer->heard_ms,
		    .recent_active = self || raft->now_ms < peer->heard_ms + raft->options.election_timeout_ms,
		    .parted = !self && peer->parted,
		    .snapshot = peer->progress == RAFT_SNAPSHOTTING};
	}
	return count;
}

uint64_t raft_term_at(const struct raft *raft, uint64_t index)
{
	return raft_trail_term(&raft->trail, index);
}
