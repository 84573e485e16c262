/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/peer/outage.h"

#include "base/lineage.h"
#include "base/release.h"
#include "replica/peer/stream.h"

enum { OUTAGE_QUIET_MS = 3000 };

static const struct refusal outage_no_address = {"the host name in its peer URL cannot be resolved",
                                                 "check the name servers and /etc/hosts of this machine",
                                                 REFUSAL_NO_ANSWER};
static const struct refusal outage_closed = {
    "nothing is listening at its peer URL",
    "start that node; if it is running, compare its --listen-peer-urls with these addresses, and check its firewall",
    REFUSAL_NO_ANSWER};
static const struct refusal outage_silent = {
    "there is no response at its peer URL",
    "check that its machine and its daemon are running, then check the network and firewalls", REFUSAL_NO_ANSWER};

const struct refusal outage_outdated = {
    "its etcfs is older than " RELEASE_OLDEST_PEER ", so this node ignores it",
    "install this release on all members, stop etcfsd on all of them, and then start it on all; no data is lost (see "
    "docs/upgrade.md)",
    REFUSAL_UNCLEAR};
const struct refusal outage_newer_cluster = {"it belongs to a new cluster now, because 'etcfs recover' was run there",
                                             "set up this machine again as a new member of that cluster",
                                             REFUSAL_ANSWERED};
const struct refusal outage_older_cluster = {
    "it has old data, from before 'etcfs recover' was run",
    "keep this node's data, which is newer: stop etcfsd there, run 'etcfs recover' here if there is no quorum, and set "
    "up that machine again as a new member",
    REFUSAL_UNCLEAR};
const struct refusal outage_other_cluster = {
    "it belongs to another cluster now",
    "decide which cluster to keep, and set up the machines of the other one again as new members", REFUSAL_ANSWERED};

const struct refusal *outage_of_cluster(uint64_t own, uint64_t theirs)
{
	if (lineage_includes(theirs, own))
		return &outage_newer_cluster;
	return lineage_includes(own, theirs) ? &outage_older_cluster : &outage_other_cluster;
}

bool outage_is_network(const struct refusal *refusal)
{
	return refusal == &outage_no_address || refusal == &outage_closed || refusal == &outage_silent;
}

void outage_miss_name(struct outage *outage)
{
	outage->failure = &outage_no_address;
}

void outage_miss_user(struct outage *outage, const struct refusal *refusal)
{
	outage->failure = refusal;
}

/* An address that refuses shows that the machine is there, so it says more than another one without a route. */
void outage_miss(struct outage *outage, int error)
{
	if (outage->failure == NULL || outage->failure == &outage_silent || outage->failure == &outage_no_address)
		outage->failure = error == NNG_ECONNREFUSED ? &outage_closed : &outage_silent;
}

/* The failures of a network may take turns, so they count as one. */
bool outage_refuse(struct outage *outage, const struct refusal *refusal)
{
	/* A node without TLS closes every connection during the handshake. A node that is starting or stopping can do
	 * that too, but only once, so we wait for the next attempt. */
	if (refusal == security_refusal(TLS_FAULT_OTHER, true) && !outage->was_cut_short) {
		outage->was_cut_short = true;
		return false;
	}
	uint64_t now_ns = clock_steady_ns();
	bool is_same = outage->told == refusal || (outage_is_network(outage->told) && outage_is_network(refusal));
	outage->trouble = refusal;
	if (is_same && now_ns - outage->told_ns < STREAM_COMPLAINT_MS * CLOCK_NS_PER_MS)
		return false;
	outage->told = refusal;
	outage->told_ns = now_ns;
	return true;
}

bool outage_end_round(struct outage *outage, uint64_t down_since_ns)
{
	const struct refusal *failure = outage->is_answered ? NULL : outage->failure;
	outage->failure = NULL;
	outage->is_answered = false;
	if (failure != NULL || outage_is_network(outage->trouble))
		outage->trouble = NULL;
	bool lasts = clock_steady_ns() > down_since_ns + OUTAGE_QUIET_MS * CLOCK_NS_PER_MS;
	return failure != NULL && lasts && outage_refuse(outage, failure);
}
