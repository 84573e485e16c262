/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Faults to plant in the core, to show that the simulator finds them. A build with RAFT_PLANT_BUGS has the fault that
 * raft_bug_planted names. In the product's library all conditions are the constant false. Most of these faults have
 * been shipped in some implementation.
 */
#pragma once

#include <stdbool.h>

/* clang-format off */
#define RAFT_BUGS(each) \
	each(NONE, "") \
	/* elections */ \
	each(VOTE_TWICE, "a node forgets its vote when it steps down within a term") \
	each(VOTE_NOT_DURABLE, "votes are answered before they are durable") \
	each(VOTE_STALE, "votes of an earlier term are counted") \
	each(LOG_COMPARED_BY_EITHER, "a candidate's log is accepted for its term or its length alone") \
	each(LEARNER_CAMPAIGNS, "a member without a vote campaigns") \
	each(DAMAGED_VOTES, "a node with a damaged log votes") \
	each(DISLOYAL, "a restarted node votes although it may have answered a leader just before") \
	each(NO_STEP_DOWN, "a higher term in an answer is not adopted") \
	each(PRE_VOTE_ADOPTED, "a pre-vote raises the term") \
	each(PRE_VOTE_STALE, "a pre-vote counts for later candidacies") \
	each(STRANGER_HEARD, "an answer from a node that is not a member raises the term") \
	each(NO_CHECK_QUORUM, "a leader without a quorum continues to lead") \
	/* replication */ \
	each(COMMIT_OLD_TERM, "entries of older terms are committed by counting") \
	each(COMMIT_UNVERIFIED, "a follower commits its whole log, not only the entries that match") \
	each(QUORUM_HALF, "half of an even number is a quorum") \
	each(LEARNER_COUNTS, "the entries of a learner count for a quorum") \
	each(ACK_BEFORE_DURABLE, "a follower acknowledges entries before they are durable") \
	each(LEADER_NOT_DURABLE, "the leader counts its own entries before they are durable") \
	each(WRITE_ABA, "a write of a truncated log counts for the entries that replaced it") \
	each(TRUNCATE_ALWAYS, "every append truncates the log at its first entry") \
	each(HEARTBEAT_COMMIT, "heartbeats commit entries that the member may not have") \
	each(MATCH_FALLS, "an old answer takes back a newer one") \
	each(GAP_MATCHES, "a missing entry matches") \
	each(WINDOW_LEAKS, "lost messages fill the window for ever") \
	/* members */ \
	each(CONFIG_NOT_ROLLED_BACK, "a truncated configuration stays in force") \
	each(CONFIG_UNSETTLED, "a leader changes members before it has committed anything") \
	each(CONFIG_TWICE, "a change of members begins before the previous one is committed") \
	each(LEAVE_EARLY, "the joint configuration is left before it is committed") \
	each(REMOVED_LEADS, "a removed leader continues to lead") \
	each(COMMIT_NOT_LOOKED_AT, "entries are not committed when a smaller quorum already has them") \
	/* snapshots */ \
	each(SNAPSHOT_DISCARDS, "a snapshot replaces a log that has all its entries and more") \
	each(INSTALL_ACKED_EARLY, "a snapshot is acknowledged before it is installed") \
	each(REPAIR_BY_ANY, "a damaged node accepts any snapshot") \
	/* reads, transfers */ \
	each(READ_OLD_ROUND, "an acknowledgement confirms reads that are younger than its round") \
	each(READ_UNSETTLED, "a new leader answers with its own commit index before it knows the real one") \
	each(LEASE_FROM_ACK, "the lease runs from the time of the acknowledgement") \
	each(LEASE_UNSETTLED, "a new leader has a lease before it has committed anything") \
	each(ARRIVING_CONFIRMS, "bytes that arrive count as the answer to the latest round") \
	each(READS_SURVIVE, "reads continue to wait after a change of role") \
	each(TRANSFER_BY_NEXT, "the target of a transfer counts as complete once everything was sent to it") \
	each(TRANSFER_STUCK, "a failed transfer never ends")
/* clang-format on */

#define RAFT_BUGS_ENUM(name, text) RAFT_BUG_##name,
enum raft_bug { RAFT_BUGS(RAFT_BUGS_ENUM) RAFT_BUG_COUNT };
#undef RAFT_BUGS_ENUM

#ifdef RAFT_PLANT_BUGS
extern enum raft_bug raft_bug_planted;
#define RAFT_HAS_BUG(bug) (raft_bug_planted == RAFT_BUG_##bug)
#else
#define RAFT_HAS_BUG(bug) false
#endif
