/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Why a link does not reach its peer, for the status and the log.
 *
 * A refusal by TLS counts at once. The network counts when no address of the peer has answered in a whole round
 * (route.h), and the link has been down for longer than a restart takes. Such a round also ends an earlier refusal.
 */
#pragma once

#include "replica/peer/security.h"

/* All zero: no reason is known. */
struct outage {
	const struct refusal *trouble; /* the reason; or NULL */
	const struct refusal *told;    /* the one that was logged last */
	uint64_t told_ns;
	const struct refusal *failure; /* of the network, in this round */
	bool is_answered;              /* something has answered in this round */
	bool was_cut_short;            /* The peer has closed a connection during the TLS handshake. */
};

/* The peer has answered, but for a cluster that continues this one, that this one continues, or for any other. */
extern const struct refusal outage_newer_cluster, outage_older_cluster, outage_other_cluster;
const struct refusal *outage_of_cluster(uint64_t own, uint64_t theirs);
/* The peer has answered, but its release is too old. See outdated.c. */
extern const struct refusal outage_outdated;

/* Whether the network is that reason, and not TLS or a certificate. The refusal may be NULL. */
bool outage_is_network(const struct refusal *refusal);
/* Notes a failure of the network: the name has no address; or an error of nng, from a dial or from a silent peer. */
void outage_miss_name(struct outage *outage);
void outage_miss(struct outage *outage, int error);
/* Notes that a local program which is not trusted has taken the connection. The peer itself has not answered. */
void outage_miss_user(struct outage *outage, const struct refusal *refusal);
/* These two return true if the caller is to log outage->trouble: it is new, or was logged a minute ago. */
bool outage_refuse(struct outage *outage, const struct refusal *refusal);
bool outage_end_round(struct outage *outage, uint64_t down_since_ns);
