/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Peers whose release is too old to work with (base/release.h).
 *
 * The newer node yields: it answers the hello, but then drops all frames from and to that peer, which sees a member
 * that is down. It must not refuse the peer with a verdict, or send it entries that it cannot read. Either makes the
 * peer exit, so upgrading one machine by accident would stop all the others.
 */
#include <inttypes.h>

#include "base/log.h"
#include "base/release.h"
#include "replica/peer/outage.h"
#include "replica/peer/stream.h"

bool outdated_is_hello(const Peer__Hello *hello)
{
	/* COMPAT 0.8.0: it sends no release. Without one, the hello reveals only releases before 0.3.0. */
	enum { KNOWN_SINCE_0_3_0 = 11 };
	if (hello->release[0] == '\0')
		return hello->knows < KNOWN_SINCE_0_3_0;
	return !release_is_supported(hello->release);
}

static void outdated_note(struct transport *transport, uint64_t peer, bool is_outdated)
{
	if (stream_peer_set_outdated(transport, peer, is_outdated) && is_outdated)
		log_error("peer_too_old", "member=%016" PRIx64 " reason=\"%s\" remedy=\"%s\"", peer,
		          outage_outdated.reason, outage_outdated.remedy);
}

void outdated_note_hello(struct transport *transport, const Peer__Hello *hello)
{
	bool is_outdated = outdated_is_hello(hello);
	/* COMPAT 0.8.0: a hello without a release does not disprove what the peer's status has said. */
	if (is_outdated || hello->release[0] != '\0')
		outdated_note(transport, hello->from, is_outdated);
}

/* COMPAT 0.8.0: releases 0.3.0 to 0.8.0 send the same hello, and differ only in their status, which comes every second.
 * Until the first one, the peer passes for 0.8.0. We cannot wait for it, because a member sends no status to a leader
 * that is not yet in its configuration. */
void outdated_note_status(struct transport *transport, uint64_t peer, const Peer__Status *status)
{
	outdated_note(transport, peer, !release_is_supported(status->version));
}

bool outdated_is_peer(struct transport *transport, uint64_t peer)
{
	return atomic_load(&transport->has_met_outdated) && stream_peer_get(transport, peer).is_outdated;
}
