/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rules for the whole cluster. Each rule ends the run with the seed that breaks it.
 *
 *  1. A term has at most one leader, ever.
 *  2. A node votes at most once in a term, ever. This vote is on its disk.
 *  3. If two logs have the same term at an index, they are the same up to there (log matching).
 *  4. If one node has committed an entry, every node that commits this index commits the same entry, and a quorum has
 *     it on disk.
 *  5. A new leader has all committed entries (leader completeness).
 *  6. The commit index of a node grows until the node crashes. A node applies the committed entries, one by one.
 *  7. A message claims only what is on its sender's disk: term, vote, acknowledged entries. A heartbeat commits nothing
 *     beyond the entries that its receiver has acknowledged.
 *  8. The configuration in force is the last one in the log. A leader has at most one uncommitted configuration, and
 *     proposes none before it has committed an entry of its term.
 *  9. The index of a read is at least the highest commit index that any node knew when the read began.
 * 10. If a leader has a match for a member, that member's disk has the entry, while both are in that term. The match
 *     grows, except if the member itself reports damage or a missing entry.
 * 11. Only a voter campaigns: a voter of the latest configuration, or of the previous one while the latest is not known
 *     to be committed.
 * 12. A node adopts the higher term of a message from a member. Pre-votes, and answers of nodes that are not members,
 *     change nothing.
 * 13. A node that is told to campaign has the leader's whole log on disk.
 * 14. A node does not lead once a committed configuration has taken its vote, or once its clock shows that no quorum
 *     has answered within an election timeout.
 * 15. A node that has lost its log is repaired only when it has on disk all entries that were committed.
 * 16. A leader commits every entry that it may: one that a quorum has, of its own term.
 * 17. A node that campaigns after a pre-vote has the support of a quorum that answered after the node had asked.
 */
#pragma once

#include "tests/sim/node.h"

enum { CHECKER_NODES_MAX = 9, CHECKER_TERMS_MAX = 1 << 16, CHECKER_READS_MAX = 1 << 16 };

struct checker_entry { /* one known (term, chain) at an index */
	uint64_t term, chain;
};

struct checker_index {
	struct checker_entry *known;
	size_t count;
	uint64_t term, chain;     /* the committed one; term 0: none yet */
	uint64_t by_term;         /* the term in which it was committed */
	struct node_entry config; /* in force there, once committed */
};

struct checker_read {
	uint64_t floor, node;
	bool done; /* or the node has crashed */
};

struct checker {
	struct node *nodes; /* by id, 1 … */
	size_t node_count;
	uint64_t leaders[CHECKER_TERMS_MAX];
	uint64_t votes[CHECKER_NODES_MAX + 1][CHECKER_TERMS_MAX];
	uint64_t commits[CHECKER_NODES_MAX + 1]; /* since the last start */
	uint64_t terms[CHECKER_NODES_MAX + 1];
	uint64_t lost[CHECKER_NODES_MAX + 1];                           /* the highest committed index lost by damage */
	uint64_t matches[CHECKER_NODES_MAX + 1][CHECKER_NODES_MAX + 1]; /* [leader][member], in the leader's term */
	enum raft_role roles[CHECKER_NODES_MAX + 1];
	uint64_t said;                           /* messages so far; `asked` and `wanted` hold their numbers */
	uint64_t asked[CHECKER_NODES_MAX + 1];   /* the last request for pre-votes, when it was first sent */
	uint64_t request[CHECKER_NODES_MAX + 1]; /* its number */
	uint64_t wanted[CHECKER_NODES_MAX + 1][CHECKER_NODES_MAX + 1]; /* [candidate][member]: the last grant */
	struct checker_index *indexes;
	size_t index_capacity;
	uint64_t committed;         /* the highest index */
	struct checker_read *reads; /* by id - 1 */
	size_t read_count;
	uint64_t trace_hash;
	uint64_t elections, read_oks;
};

struct checker *checker_new(struct node *nodes, size_t node_count);
void checker_free(struct checker *checker);
void checker_crashed(struct checker *checker, uint64_t node);
void checker_restarted(struct checker *checker, const struct node *node);
void checker_updated(struct checker *checker, struct node *node, const struct raft_event *event,
                     const struct raft_update *update);
void checker_damaged(struct checker *checker, const struct node *node); /* before its log is lost */
void checker_repaired(const struct checker *checker, uint64_t node, uint64_t index);
/* Rules 10, 13, 14 and 16, for a leader after a step (checker_leader.c). */
void checker_leader_stepped(struct checker *checker, struct node *leader, const struct raft_event *event,
                            const struct raft_update *update);
void checker_leader_elected(struct checker *checker, const struct node *leader);
void checker_leader_hands_over(const struct checker *checker, const struct node *leader, uint64_t to);
/* Rules 11 and 17 (checker_candidate.c). */
void checker_campaigns(const struct checker *checker, const struct node *node, const struct raft_event *event,
                       const struct raft_update *update);
void checker_candidate_sent(struct checker *checker, const struct raft_message *message);
void checker_wrote(struct checker *checker, struct node *node, const struct node_write *write);
void checker_disk_changed(struct checker *checker, struct node *node);
void checker_applied(struct checker *checker, struct node *node, uint64_t index, const struct node_entry *entry);
void checker_sent(struct checker *checker, struct node *node, const struct raft_message *message);
/* Ids are assigned in order, from 1. */
uint64_t checker_read_begins(struct checker *checker, uint64_t node);
void checker_read_ends(struct checker *checker, const struct raft_read *read);
void checker_hash(struct checker *checker, uint64_t number);
void checker_hash_line(struct checker *checker, const char *line);
/* The state after this committed index. */
struct node_state checker_state(const struct checker *checker, uint64_t index);
