/* SPDX-License-Identifier: Apache-2.0 */
/* Whether connections between members use TLS, and why one of them is refused. */
#pragma once

#include "base/tls/tls.h"

struct peer_security {
	struct tls_files *files; /* of the peer certificate; NULL: this node speaks no TLS */
	/* Other nodes may connect without TLS, and are dialled without it while their URL says so. Must be true without
	 * files. */
	bool allows_plain;
};

static inline struct peer_security security_of(struct tls_files *files, bool allows_plain)
{
	return (struct peer_security){.files = files, .allows_plain = allows_plain || files == NULL};
}

/* Whether to dial the first of these URLs with TLS. */
bool security_dials_tls(const struct peer_security *security, const char *urls);

/* What a failed connection shows about the member at the other end. */
enum refusal_evidence {
	REFUSAL_NO_ANSWER, /* Nothing: the member may be switched off. */
	REFUSAL_UNCLEAR,   /* Something answers there, but that is no sign of newer changes once it has stopped. */
	REFUSAL_ANSWERED,  /* The member is running, and one of the two nodes does not accept the other. */
};

/* Why one node refuses another one, or cannot reach it. The strings are static. */
struct refusal {
	const char *reason, *remedy;
	enum refusal_evidence evidence;
};
/* For a connection without TLS whose other end is on this machine. */
extern const struct refusal security_other_user, security_unknown_user;
/* A connection without TLS was reset before its other end could be identified. */
extern const struct refusal security_hung_up;
/* For a connection that was open when this node's files changed. */
extern const struct refusal security_distrust;
/* For the certificate of a removed member; and the same for that machine itself, when it asks to join. */
extern const struct refusal security_removed;
#define SECURITY_REMOVED_JOINER                                                                                        \
	"this node's certificate belongs to a member that was removed or replaced; set this machine up again with a "  \
	"new "                                                                                                         \
	"file from 'etcfs setup NAME=ADDRESS', or give it a new certificate from 'etcfs cert node NAME ADDRESS'"
/* by_other: the other node has refused this one. */
const struct refusal *security_refusal(enum tls_fault fault, bool by_other);
