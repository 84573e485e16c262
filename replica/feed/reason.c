/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/feed/reason.h"

#include "base/check.h"

enum { REASON_LOG_PAUSE_MS = 60000 };

#define REASON_COPY " on the machine that has the CA, and copy the new node.* files over the old ones"
#define REASON_RENEW "correct the clocks, or run `etcfs cert renew`" REASON_COPY

static const struct feed_explanation explanations[FEED_REASONS] = {
    [FEED_REASON_NOT_READY] = {FEED_SEVERITY_TRANSIENT,
                               "the upstream has nothing to serve yet, has no quorum, or is a read-only member",
                               "see `etcfs status` on the upstream; list voters or relays in --observe"},
    [FEED_REASON_LOOP] = {FEED_SEVERITY_NETWORK, "the upstream is the relay itself, or gets its changes from it",
                          "add a member to the relay's --observe option"},
    [FEED_REASON_TOO_DEEP] = {FEED_SEVERITY_TRANSIENT, "there would be more than 4 relays in a row",
                              "add a member, or a relay closer to a member, to the relay's --observe option"},
    [FEED_REASON_FULL] = {FEED_SEVERITY_TRANSIENT, "the upstream has reached its maximum number of observers",
                          "add a relay, or raise the upstream's open file limit"},
    [FEED_REASON_DISK] = {FEED_SEVERITY_TRANSIENT, "the upstream cannot read its store", "check the upstream's log"},
    [FEED_REASON_AHEAD] = {FEED_SEVERITY_TRANSIENT, "the observer has a later revision than the upstream",
                           "let the upstream catch up; if this is a new cluster, empty the observer's data directory"},
    [FEED_REASON_NO_PROFILE] = {FEED_SEVERITY_PERMANENT, "the upstream does not have the observer's profile",
                                "create it with `etcfs profile add` on a member"},
    [FEED_REASON_NOT_RELAYED] =
        {FEED_SEVERITY_PERMANENT,
         "the relay's profile does not cover the observer's profile, or that profile does not exist",
         "on a member, see `etcfs profile list`; then use `etcfs profile add` to create the "
         "profile, or to add the path to the relay's profile"},
    [FEED_REASON_NEW_CLUSTER] =
        {FEED_SEVERITY_PERMANENT,
         "the upstream belongs to a new cluster that started empty, or to one whose disks were rolled back, so the "
         "observer is keeping its files",
         "if the cluster lost its data, restore it from a backup; to replace the observer's files with the cluster's "
         "current files, stop etcfsd on the observer, empty its data directory, and start it again"},
    [FEED_REASON_PROFILE_CHANGED] = {FEED_SEVERITY_NETWORK, "the profile changed during a transfer",
                                     "wait for the observer to reconnect"},
    [FEED_REASON_UNKNOWN] = {FEED_SEVERITY_TRANSIENT,
                             "the upstream refused the connection for a reason that this version does not recognize",
                             "check the upstream's log"},
    [FEED_REASON_CLOSED] = {FEED_SEVERITY_NETWORK, "the other side closed the connection",
                            "check that the other side is running, and read its log"},
    [FEED_REASON_SILENT] = {FEED_SEVERITY_NETWORK, "the upstream is not responding",
                            "check that the upstream is running and reachable"},
    [FEED_REASON_UNREACHABLE] =
        {FEED_SEVERITY_NETWORK, "the upstream cannot be reached",
         "check that the upstream is running, and that --observe lists one of its --listen-observer-urls; "
         "the log names each URL that fails"},
    [FEED_REASON_NO_ADDRESS] = {FEED_SEVERITY_TRANSIENT, "the upstream's host name cannot be resolved",
                                "check the name in --observe, and the name server"},
    [FEED_REASON_STALLED] = {FEED_SEVERITY_TRANSIENT, "the observer has stopped reading, or reads too slowly",
                             "check that the observer is running, and check its disk and network"},
    [FEED_REASON_CROWDED] = {FEED_SEVERITY_TRANSIENT, "too many connections are waiting for a handshake",
                             "observers retry automatically; if this persists, check what is running at this address"},
    [FEED_REASON_PROTOCOL] = {FEED_SEVERITY_PERMANENT, "the other side does not speak the observer protocol",
                              "check that --observe lists one of the upstream's --listen-observer-urls"},
    [FEED_REASON_SINK] = {FEED_SEVERITY_PERMANENT, "the observer cannot store the changes",
                          "check the preceding lines in the observer's log"},
    [FEED_REASON_NEW_SUBJECT] = {FEED_SEVERITY_NETWORK, "the observer has a certificate for another profile now",
                                 "wait for the observer to reconnect"},
    [FEED_REASON_HANDSHAKE] =
        {FEED_SEVERITY_TRANSIENT, "the TLS connection failed",
         "check that --observe lists one of the upstream's --listen-observer-urls, and see the other side's log"},
    [FEED_REASON_CA] = {FEED_SEVERITY_PERMANENT, "the other side's certificate is from an unknown CA",
                        "give both sides certificates issued by this cluster's CA"},
    [FEED_REASON_DATES] = {FEED_SEVERITY_PERMANENT, "the other side's certificate has expired, or is not valid yet",
                           REASON_RENEW},
    [FEED_REASON_REVOKED] = {FEED_SEVERITY_PERMANENT, "the other side's certificate was revoked",
                             "give it a new certificate"},
    [FEED_REASON_DISTRUSTED] = {FEED_SEVERITY_PERMANENT,
                                "the other side's certificate was revoked, or its CA is no longer trusted",
                                "give it a new certificate"},
    [FEED_REASON_HOST] =
        {FEED_SEVERITY_PERMANENT, "the upstream's certificate does not cover the host in --observe",
         "use a host name that the certificate lists, or give the upstream a certificate for this host"},
    [FEED_REASON_KIND] = {FEED_SEVERITY_PERMANENT, "the other side's certificate is missing, or of the wrong kind",
                          "an observer needs a certificate from `etcfs cert observer`, and an upstream needs a member "
                          "or relay certificate"},
    [FEED_REASON_OWN_CA] = {FEED_SEVERITY_PERMANENT,
                            "the other side does not trust the CA that issued this node's certificate",
                            "give both sides certificates issued by this cluster's CA"},
    [FEED_REASON_OWN_DATES] = {FEED_SEVERITY_PERMANENT,
                               "the other side says that this node's certificate has expired, or is not valid yet",
                               REASON_RENEW},
    [FEED_REASON_OWN_REVOKED] = {FEED_SEVERITY_PERMANENT,
                                 "the other side says that this node's certificate was revoked",
                                 "run `etcfs cert observer PROFILE` (or `cert relay`, `cert node`)" REASON_COPY},
    [FEED_REASON_OWN_KIND] =
        {FEED_SEVERITY_PERMANENT, "the other side rejected this node's certificate",
         "check that --observe lists one of the upstream's --listen-observer-urls, and see the other side's log"},
};

const struct feed_explanation *feed_explain(enum feed_reason reason)
{
	check(reason < FEED_REASONS);
	return &explanations[reason];
}

enum feed_reason feed_reason_of_tls(const struct tls *tls)
{
	static const enum feed_reason reasons[TLS_FAULTS][2] = {
	    [TLS_FAULT_NO_CERTIFICATE] = {FEED_REASON_KIND, FEED_REASON_OWN_KIND},
	    [TLS_FAULT_CA] = {FEED_REASON_CA, FEED_REASON_OWN_CA},
	    [TLS_FAULT_EXPIRED] = {FEED_REASON_DATES, FEED_REASON_OWN_DATES},
	    [TLS_FAULT_NOT_YET_VALID] = {FEED_REASON_DATES, FEED_REASON_OWN_DATES},
	    [TLS_FAULT_REVOKED] = {FEED_REASON_REVOKED, FEED_REASON_OWN_REVOKED},
	    [TLS_FAULT_HOST] = {FEED_REASON_HOST, FEED_REASON_OWN_KIND},
	    [TLS_FAULT_NOT_ALLOWED] = {FEED_REASON_KIND, FEED_REASON_OWN_KIND},
	    [TLS_FAULT_USE] = {FEED_REASON_KIND, FEED_REASON_OWN_KIND},
	    [TLS_FAULT_BAD_CERTIFICATE] = {FEED_REASON_KIND, FEED_REASON_OWN_KIND},
	};
	bool by_other;
	enum tls_fault fault = tls_fault(tls, &by_other);
	return reasons[fault][by_other] != FEED_REASON_NONE ? reasons[fault][by_other] : FEED_REASON_HANDSHAKE;
}

bool feed_log_limit_passes(struct feed_log_limit *limit, enum feed_reason reason, uint64_t now_ms)
{
	if (now_ms < limit->next_ms[reason])
		return false;
	limit->next_ms[reason] = now_ms + REASON_LOG_PAUSE_MS;
	return true;
}
