/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/health/health.h"

#include "base/check.h"
#include "base/clock.h"

static const struct replica_trouble health_troubles[HEALTH_KINDS] = {
    [HEALTH_REMOVED] = {"removed", "this member was removed from the cluster",
                        "to rejoin, empty the data directory and join as a new member"},
    [HEALTH_OTHER_DIRECTORY] = {"directory_lost", "this member has lost its original data directory",
                                "restore that directory, or empty this one and join with --replace"},
    [HEALTH_DIFFERS] = {"state_differs", "this node's data differs from that of the other members",
                        "no action is needed: this node fetches the other members' data automatically, and refuses "
                        "requests until it has finished"},
    [HEALTH_DAMAGED] =
        {"damaged", "this node's Raft log is damaged",
         "make sure that a majority of the other members is running; this node then repairs its log automatically"},
    [HEALTH_COPIED] = {"data_directory_copied",
                       "another node is or was running as this member, with a copy of this data directory",
                       "stop the other node permanently; this node resumes once all other voters are running"},
    [HEALTH_FIRST_START] =
        {"first_start", "no quorum: this member is new, and is waiting for the other initial members",
         "start the other initial members; if they are running, check 'etcfs status' and the log to see why they are "
         "unreachable; if an initial member was removed, empty this data directory and join with --replace"},
    [HEALTH_CERTIFICATES] = {"certificates", "no quorum: a member is unreachable because of a TLS or certificate error",
                             "check 'etcfs status' or the log for the member and the error"},
    [HEALTH_NO_LEADER] = {"no_leader", "no quorum: no leader is known",
                          "make sure that a majority of the voters are running, and can reach each other's peer ports"},
    [HEALTH_STARTING] = {"starting", "this node has just started, and is waiting for the leader's first response",
                         "wait a moment"},
    [HEALTH_UNANSWERED] = {"unanswered",
                           "no quorum: this node receives messages from the leader, but no replies to its requests",
                           "check whether the leader is overloaded, the peer ports are blocked in one direction, or "
                           "the network drops large packets because the MTU is too high"},
    [HEALTH_DISPUTED] = {"states_disputed", "members have different data, and no majority agrees on one version",
                         "compare the members' files, and save again any file that a member is missing; then add a "
                         "third member if there are only two, or otherwise rejoin one of the members with --replace"},
    [HEALTH_DISK_FULL] =
        {"disk_full", "the data directory's disk is full",
         "free up disk space; until then this node may refuse writes and fall behind, but no data is lost"},
    [HEALTH_UNAUDITED] = {"audit_log_unwritten", "the audit log cannot be written",
                          "free up disk space, or check the log's directory; reads and writes still work, and the log "
                          "will resume where it stopped"},
    [HEALTH_NO_FILES] = {"no_files", "this observer has not received its files yet",
                         "if this persists, check 'etcfs status' or the log to see why it has no upstream"},
    [HEALTH_NO_UPSTREAM] = {"no_upstream", "this observer has no upstream, so its files may be outdated",
                            "check 'etcfs status' or the log to see why it has no upstream"},
    [HEALTH_OUTDATED] = {"outdated", "this observer is catching up, or its upstream has no quorum",
                         "if this persists, run 'etcfs health' on the upstream shown by 'etcfs status'"},
    [HEALTH_LEFT_BEHIND] =
        {"left_behind",
         "no quorum: another member belongs to a new cluster now, probably because 'etcfs recover' was run there",
         "to join that cluster, stop etcfsd, move /var/lib/etcfs, /etc/etcfsd.conf and /etc/etcfs-certificates away, "
         "and run 'etcfs setup NAME=ADDRESS' on that member; if this node's data is the one to keep, stop etcfsd there "
         "and run 'etcfs recover' here"},
    [HEALTH_OTHER_CLUSTER] =
        {"other_cluster",
         "no quorum: another member belongs to a different cluster, probably after 'etcfs recover' or a restore",
         "either one may have the newer data, so compare 'etcfs log' on both; to keep this node's data, stop etcfsd "
         "there and run 'etcfs recover' here; otherwise set up this machine again as a new member"},
    [HEALTH_WAS_REFUSED] =
        {"was_refused",
         "no quorum: another member has refused this one, and may have newer changes if 'etcfs recover' was run there",
         "start that member, and check 'etcfs health' on both; run 'etcfs recover' here only if it is lost for good"},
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
	if (!facts->has_leader && facts->is_left_behind)
		return HEALTH_LEFT_BEHIND;
	if (!facts->has_leader && facts->meets_other_cluster)
		return HEALTH_OTHER_CLUSTER;
	if (!facts->has_leader && facts->is_refused)
		return HEALTH_CERTIFICATES;
	if (!facts->has_leader)
		return facts->was_refused ? HEALTH_WAS_REFUSED : HEALTH_NO_LEADER;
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
