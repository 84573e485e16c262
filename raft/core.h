/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state of the core, and the functions that its files share. In a step, one handler changes the state and asks for
 * messages. Then, on a leader, raft_lead() does the work that follows from it, once: commit, reads, sends. Then the
 * update is built.
 *
 *                      timer                 quorum would vote              quorum voted
 *     FOLLOWER --------------> PRE_CANDIDATE ------------------> CANDIDATE --------------> LEADER
 *        ^  |                    |     |                          |  ^                        |
 *        |  +-- TIMEOUT_NOW -----|-----|--------------------------|--+                        |
 *        +-----------------------+-----+--------------------------+---------------------------+
 *          a leader or a higher term is seen; refused by a quorum; no quorum heard; removed; disk stalled
 *
 * Invariants (raft_holds() checks them after each step):
 *  1. applied <= commit <= last; applied <= durable <= last.
 *  2. vote changes only when the term grows, or from 0.
 *  3. The leader of a term has an entry of that term at term_start, and no entry of a later term.
 *  4. Peers are the members of the latest configuration in the log.
 *  5. Reads and transfers that wait for a confirmation exist only in the role that asked for it.
 */
#pragma once

#include "base/arena.h"
#include "base/random.h"
#include "raft/bug.h"
#include "raft/history.h"
#include "raft/lease.h"
#include "raft/progress.h"
#include "raft/raft.h"
#include "raft/reads.h"
#include "raft/trail.h"
#include "raft/writes.h"

enum {
	/* Messages with larger numbers are refused, so that no sum overflows. */
	RAFT_NUMBER_BITS = 60,
	/* The maximum of entries in one append message. It limits the work of a step. */
	RAFT_APPEND_ENTRIES_MAX = 4096,
	/* The cost of an entry in addition to its payload, for the limits in bytes. */
	RAFT_ENTRY_OVERHEAD_BYTES = 32,
};
#define RAFT_NUMBER_MAX (UINT64_C(1) << RAFT_NUMBER_BITS)

/* Until the update is built, after_write of an outgoing message says which write the message waits for. */
enum raft_wait {
	RAFT_WAIT_TERM,  /* the current term and vote */
	RAFT_WAIT_ENTRY, /* the current term and vote, and the entry at message.index */
};

struct raft_outbox {
	struct raft_message *items;
	size_t count, capacity;
};

struct raft_transfer {
	uint64_t peer; /* 0: none */
	uint64_t until_ms;
	bool told; /* TIMEOUT_NOW has been sent */
};

/* A snapshot that the driver is fetching. `from` is 0 if there is none. */
struct raft_fetch {
	uint64_t from, index, term;
};

struct raft {
	struct raft_options options;
	struct random random;
	uint64_t now_ms;

	uint64_t term, vote;
	struct raft_trail trail;
	struct raft_history history;
	struct raft_writes writes;
	uint64_t commit, applied;
	size_t uncommitted_bytes; /* of the entries above commit */
	size_t unapplied_bytes;   /* of the entries above applied, up to commit */

	enum raft_role role;
	uint64_t leader;
	uint64_t campaign_at_ms; /* the time to campaign, if this node does not lead */
	/* before this time, only the leader gets this node's vote: thesis §4.2.3, and raft/lease.h */
	uint64_t loyal_until_ms;
	bool campaign_is_transfer;
	uint64_t candidacy;    /* pre-candidate: the number of its current request */
	uint64_t ask_again_ms; /* pre-candidate: the time to repeat that request */
	bool has_yielded;      /* pre-candidate: see raft_candidacy_yield() */
	uint64_t led_term;     /* the last term that this run has led; 0: none */

	struct raft_peers peers;
	uint64_t term_start; /* leader: the index of its no-op */
	uint64_t heartbeat_at_ms;
	struct raft_lease lease;
	struct raft_reads reads;
	struct raft_transfer transfer;

	struct raft_fetch fetch;
	bool damaged;
	uint64_t repair_id;
	bool stalled; /* the disk has stalled: no campaign until a write completes */
	bool member;  /* this node has been in a committed configuration */
	bool removed;

	/* The update of this step. */
	struct raft_update update;
	struct arena arena;
	struct raft_outbox outbox;
	struct raft_read *resolved;
	size_t resolved_count, resolved_capacity;
	bool term_changed, round_begun;
	bool round_is_narrow; /* see raft_round_begin_narrow() */
	uint64_t round_noted; /* by raft_round_note_acked() */
	uint64_t generation;  /* of the history before this step */
};

/* ---- state that several files use (state.c) ---- */

const struct raft_config *raft_config_latest(const struct raft *raft);
bool raft_is_voter(const struct raft *raft);
uint64_t raft_last(const struct raft *raft);
/* Appends to the trail and the history. The payload of a configuration must be valid. */
void raft_entry_append(struct raft *raft, uint64_t term, enum raft_entry_kind kind, struct bytes payload,
                       size_t size_bytes);
/* Leader: appends an entry of the core's own, which the update names. `payload` is lent with the update. */
void raft_entry_make(struct raft *raft, enum raft_entry_kind kind, struct bytes payload);
void raft_entries_truncate(struct raft *raft, uint64_t from);
void raft_commit_to(struct raft *raft, uint64_t index);
void raft_applied_to(struct raft *raft, uint64_t index);
void raft_peers_refresh(struct raft *raft);
void raft_membership_follow(struct raft *raft); /* called after each change of the commit index */
/* True if this node's log is not newer than one that ends at (index, term): thesis §3.6.1. */
bool raft_log_is_covered_by(const struct raft *raft, uint64_t index, uint64_t term);

/* ---- sending (update.c) ---- */

/* Fills in `from`, and `term` unless it is set. */
void raft_send(struct raft *raft, struct raft_message message);
void raft_send_after_entry(struct raft *raft, struct raft_message message);
void raft_resolve(struct raft *raft, uint64_t read_id, enum err err, uint64_t index);
void raft_update_begin(struct raft *raft, const struct raft_event *event);
void raft_update_finish(struct raft *raft);

/* ---- roles (election.c) ---- */

void raft_timer_reset(struct raft *raft);
/* Adopts the term if it is higher. `leader` is 0 if it is unknown. */
void raft_become_follower(struct raft *raft, uint64_t term, uint64_t leader);
/* Handles the sender of a message as this term's leader. False: this node does not follow it. */
bool raft_follow(struct raft *raft, const struct raft_message *message);
/* The leader is alive: for an election timeout, this node neither campaigns nor votes for another one. */
void raft_stay_loyal(struct raft *raft);
bool raft_may_campaign(const struct raft *raft);
void raft_campaign_first(struct raft *raft); /* asks whether it would be elected: thesis §9.6 */
void raft_campaign(struct raft *raft);
void raft_ballot_own(struct raft *raft); /* votes for itself, if it is a voter */
void raft_tally(struct raft *raft);
/* Called when this node has refused a pre-vote. If it has no leader either, it campaigns early. */
void raft_timer_hasten(struct raft *raft);
/* Called when this node has granted a pre-vote. */
void raft_candidacy_yield(struct raft *raft, uint64_t asker);
void raft_election_tick(struct raft *raft);
uint64_t raft_election_wake_ms(const struct raft *raft);

/* ---- the leader (leader.c, replicate.c, round.c, transfer.c) ---- */

void raft_lead(struct raft *raft);
void raft_leader_tick(struct raft *raft);
uint64_t raft_leader_wake_ms(const struct raft *raft);
/* The end of the time for which a leader tolerates the silence of a quorum. */
uint64_t raft_quorum_until_ms(const struct raft *raft);
bool raft_leader_is_settled(const struct raft *raft); /* an entry of its term is committed */
void raft_replicate(struct raft *raft);
void raft_round_begin(struct raft *raft);
/* A client can ask for thousands of rounds a second. Such a round goes only to the members that were first to confirm
 * the last one. It does not put off the next heartbeat to all, which confirms it if one of them has failed. */
void raft_round_begin_narrow(struct raft *raft);
void raft_round_note_acked(struct raft *raft, uint64_t acked); /* Finds those members. */
uint64_t raft_round_acked(const struct raft *raft);
void raft_heartbeats_send(struct raft *raft);
void raft_transfer_advance(struct raft *raft);
void raft_transfer_tick(struct raft *raft);

/* ---- reads (read.c) ---- */

/* Whether this node is a settled leader, and forms a quorum together with the peer, or for 0 alone. */
bool raft_is_quorum_with(const struct raft *raft, uint64_t peer);
void raft_reads_fail(struct raft *raft);
void raft_reads_confirm(struct raft *raft);
void raft_reads_tick(struct raft *raft);
bool raft_lease_is_valid(const struct raft *raft);

/* ---- snapshots (snapshot.c) ---- */

/* The sender of an answer. It is alive and follows this node. NULL if this node does not lead it in that term. */
struct raft_peer *raft_peer_heard(struct raft *raft, const struct raft_message *message);
void raft_snapshot_ask(struct raft *raft); /* puts at most one request into the update */
void raft_snapshot_repeat(struct raft *raft);
void raft_repair_request(struct raft *raft, uint64_t leader);

/* ---- handlers: one event, or one message that passed raft_message_is_sane() ---- */

void raft_on_tick(struct raft *raft, const struct raft_event *event);
void raft_on_message(struct raft *raft, const struct raft_event *event);
void raft_on_propose(struct raft *raft, const struct raft_event *event);
void raft_on_written(struct raft *raft, const struct raft_event *event);
void raft_on_applied(struct raft *raft, const struct raft_event *event);
void raft_on_trimmed(struct raft *raft, const struct raft_event *event);
void raft_on_read(struct raft *raft, const struct raft_event *event);
void raft_on_transfer(struct raft *raft, const struct raft_event *event);
void raft_on_unreachable(struct raft *raft, const struct raft_event *event);
void raft_on_arriving(struct raft *raft, const struct raft_event *event);
void raft_on_disk_stalled(struct raft *raft, const struct raft_event *event);
void raft_on_snapshot_ready(struct raft *raft, const struct raft_event *event);
void raft_on_snapshot_failed(struct raft *raft, const struct raft_event *event);
void raft_on_snapshot_installed(struct raft *raft, const struct raft_event *event);

void raft_recv_pre_vote(struct raft *raft, const struct raft_message *message);
void raft_recv_pre_vote_reply(struct raft *raft, const struct raft_message *message);
void raft_recv_vote(struct raft *raft, const struct raft_message *message);
void raft_recv_vote_reply(struct raft *raft, const struct raft_message *message);
void raft_recv_append(struct raft *raft, const struct raft_message *message);
void raft_recv_append_reply(struct raft *raft, const struct raft_message *message);
void raft_recv_heartbeat(struct raft *raft, const struct raft_message *message);
void raft_recv_heartbeat_reply(struct raft *raft, const struct raft_message *message);
void raft_recv_receiving(struct raft *raft, const struct raft_message *message);
void raft_recv_snapshot(struct raft *raft, const struct raft_message *message);
void raft_recv_repair(struct raft *raft, const struct raft_message *message);
void raft_recv_read(struct raft *raft, const struct raft_message *message);
void raft_recv_read_reply(struct raft *raft, const struct raft_message *message);
void raft_recv_timeout_now(struct raft *raft, const struct raft_message *message);

/* ---- checks and traces (holds.c, trace.c) ---- */

bool raft_message_is_sane(const struct raft *raft, const struct raft_message *message);
void raft_holds(const struct raft *raft);
void raft_say(const struct raft *raft, const char *format, ...) __attribute__((format(printf, 2, 3)));
