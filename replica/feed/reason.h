/* SPDX-License-Identifier: Apache-2.0 */
/* Why a connection of the feed was refused or has ended, and what an operator can do about it. */
#pragma once

#include "base/tls/tls.h"

enum feed_reason {
	FEED_REASON_NONE,
	/* An upstream sends these, so their numbers stay. */
	FEED_REASON_NOT_READY,
	FEED_REASON_LOOP,
	FEED_REASON_TOO_DEEP,
	FEED_REASON_FULL,
	FEED_REASON_DISK,
	FEED_REASON_AHEAD,
	FEED_REASON_NO_PROFILE,
	FEED_REASON_PROFILE_CHANGED,
	FEED_REASON_NOT_RELAYED,
	FEED_REASON_NEW_CLUSTER,
	FEED_REASON_UNKNOWN, /* any later number */

	FEED_REASON_CLOSED,
	FEED_REASON_SILENT,
	FEED_REASON_UNREACHABLE,
	FEED_REASON_NO_ADDRESS,
	FEED_REASON_STALLED,
	FEED_REASON_CROWDED,
	FEED_REASON_PROTOCOL,
	FEED_REASON_SINK,
	FEED_REASON_NEW_SUBJECT,
	FEED_REASON_HANDSHAKE,
	/* The other side's certificate. */
	FEED_REASON_CA,
	FEED_REASON_DATES,
	FEED_REASON_REVOKED,
	FEED_REASON_DISTRUSTED,
	FEED_REASON_HOST,
	FEED_REASON_KIND,
	/* This side's certificate. */
	FEED_REASON_OWN_CA,
	FEED_REASON_OWN_DATES,
	FEED_REASON_OWN_REVOKED,
	FEED_REASON_OWN_KIND,
	FEED_REASONS,
};

/* A later one tells an operator more. */
enum feed_severity {
	FEED_SEVERITY_NONE,
	FEED_SEVERITY_NETWORK,
	FEED_SEVERITY_TRANSIENT,
	FEED_SEVERITY_PERMANENT, /* until an operator acts */
};

struct feed_explanation {
	enum feed_severity severity;
	const char *reason, *remedy; /* for the logs of both sides; NULL for FEED_REASON_NONE */
};

const struct feed_explanation *feed_explain(enum feed_reason reason);
/* Of a session that has failed. */
enum feed_reason feed_reason_of_tls(const struct tls *tls);

/* Lets each reason into the log once a minute. All zero at first. */
struct feed_log_limit {
	uint64_t next_ms[FEED_REASONS];
};
bool feed_log_limit_passes(struct feed_log_limit *limit, enum feed_reason reason, uint64_t now_ms);
