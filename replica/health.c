/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/health.h"

#include "base/check.h"
#include "base/clock.h"

static const struct replica_trouble health_troubles[HEALTH_KINDS] = {
    [HEALTH_REMOVED] = {"removed", "this member was removed from the cluster",
                        "to come back, join as a new member with an empty data directory"},
    [HEALTH_OTHER_DIRECTORY] = {"directory_lost", "this member had another data directory, and has lost it",
                                "restore that directory, or empty this one and join with --replace"},
    [HEALTH_DIFFERS] = {"state_differs", "the state of this node differs from the others'",
                        "this node serves nobody until it has installed their state, which happens automatically"},
    [HEALTH_DAMAGED] = {"damaged", "the log of this node is damaged",
                        "this node repairs it from the others once a majority of them runs"},
    [HEALTH_COPIED] = {"data_directory_copied",
                       "another node runs, or ran, with a copy of this data directory, as this member",
                       "stop the other node for good: this one continues once all other voters run"},
    [HEALTH_FIRST_START] = {"first_start", "no quorum: this member is new, and waits for the other initial members",
                            "start the other initial members; if they run, etcfs status and the log say why they "
                            "cannot be reached; if one was removed, empty this data directory and join with --replace"},
    [HEALTH_CERTIFICATES] = {"certificates", "no quorum: a member cannot be reached because of TLS or a certificate",
                             "etcfs status and the log name the member and the reason"},
    [HEALTH_NO_LEADER] = {"no_leader", "no quorum: no leader is known",
                          "a majority of the members must run, and reach each other's peer ports"},
    [HEALTH_STARTING] = {"starting", "this node has just started, and waits for its first answer from the leader",
                         "wait a moment"},
    [HEALTH_UNANSWERED] = {"unanswered", "no quorum: the leader sends messages, but does not answer this node",
                           "check whether the leader is overloaded, or the peer ports are blocked in one direction"},
    [HEALTH_DISPUTED] =
        {"states_disputed", "members have different states, and no majority agrees on one",
         "compare their files, and save again what one of them lacks; then, if there are two members, add a third one; "
         "if there are more, let one join again with --replace"},
    [HEALTH_DISK_FULL] = {"disk_full", "the disk of the data directory is full",
                          "free space: without it this node refuses saves and falls behind, but nothing is lost"},
    [HEALTH_UNAUDITED] = {"audit_log_unwritten", "the audit log cannot be written",
                          "free space, or check its directory: reads and writes are served, and the log continues "
                          "where it was"},
    [HEALTH_NO_FILES] = {"no_files", "this observer has not got its files yet",
                         "if this lasts, etcfs status and the log say why no upstream serves it"},
    [HEALTH_NO_UPSTREAM] = {"no_upstream", "this observer has no upstream, so its files may be outdated",
                            "etcfs status and the log say why no upstream serves it"},
    [HEALTH_OUTDATED] = {"outdated", "this observer is catching up, or its upstream is cut off from the quorum",
                         "if this lasts, run etcfs health on the upstream that etcfs status names"},
};

static bool health_is_unanswered(const struct health_facts *facts)
{
	return facts->asked_ns > facts->answered_ns &&
	       facts->now_ns > facts->asked_ns + HEALTH_PATIENCE_MS * CLOCK_NS_PER_MS;
}

enum health health_of(const struct health_facts *facts)
{
	if (facts->verdict == ERR_REMOVED)
		return HEALTH_REMOVED;
	if (facts->verdict != ERR_OK)
		return HEALTH_OTHER_DIRECTORY;
	if (facts->differs)
		return HEALTH_DIFFERS;
	if (facts->damaged)
		return HEALTH_DAMAGED;
	if (facts->has_twin)
		return HEALTH_COPIED;
	if (facts->waits_for_room)
		return HEALTH_DISK_FULL;
	if (!facts->confirmed)
		return facts->is_refused ? HEALTH_CERTIFICATES : HEALTH_FIRST_START;
	if (!facts->has_leader)
		return facts->is_refused ? HEALTH_CERTIFICATES : HEALTH_NO_LEADER;
	if (health_is_unanswered(facts))
		return HEALTH_UNANSWERED;
	if (facts->answered_ns == 0)
		return HEALTH_STARTING;
	if (facts->disputed)
		return HEALTH_DISPUTED;
	if (facts->disk_full)
		return HEALTH_DISK_FULL;
	return facts->unaudited ? HEALTH_UNAUDITED : HEALTH_WELL;
}

const struct replica_trouble *health_trouble(enum health health)
{
	check(health < HEALTH_KINDS);
	return health == HEALTH_WELL ? NULL : &health_troubles[health];
}
