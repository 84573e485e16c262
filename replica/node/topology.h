/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which members this one dials. A voter dials all. A learner dials the voters and its leader, so its sockets do not
 * depend on the number of learners. It answers any other member on the connection that this member has dialled, so the
 * two need not agree on who votes.
 *
 * A learner dials other learners only while it has no leader. The voters that it knows may all be gone, and the new
 * ones may not dial it: it has moved, was removed, or is behind a firewall. So it probes the members in turn, and dials
 * the leaders they name.
 *
 * Does no I/O. Not thread-safe.
 */
#pragma once

#include "raft/raft.h"
#include "replica/node/reports.h"

enum {
	TOPOLOGY_PROBE_MS = 2000, /* without a leader: before the first probe, and between two */
	/* A member is dialled for this long after the reason has ended. A probe gets its answer in that time, and after
	 * a demotion, digests begin before the statuses end. */
	TOPOLOGY_LINGER_MS = 5000,
	TOPOLOGY_PEERS_MAX = 2 * LIMIT_MEMBERS, /* the state and the log may name different members */
};

/* Begins as {0}. */
struct topology {
	struct topology_peer {
		uint64_t member, until_ns;
	} dialled[TOPOLOGY_PEERS_MAX];
	size_t count;
	uint64_t probe_ns, probes; /* when the next one is due, and how many there were */
};

struct topology_facts {
	uint64_t self, leader, now_ns;
	const struct raft_config *config;
	const struct kv_member_list *members; /* all whose addresses are known */
	const struct report *reports;
	size_t report_count;
};

/* Decides again. Call it a few times a second. */
void topology_review(struct topology *topology, const struct topology_facts *facts);
bool topology_dials(const struct topology *topology, uint64_t member);

/* In either half of a joint configuration. */
bool topology_is_voter(const struct raft_config *config, uint64_t member);
/* In the configuration, and no voter. */
bool topology_is_learner(const struct raft_config *config, uint64_t member);
