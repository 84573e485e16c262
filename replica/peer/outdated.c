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
	return !release_is_supported(hello->release);
}

void outdated_note_hello(struct transport *transport, const Peer__Hello *hello)
{
	bool is_outdated = outdated_is_hello(hello);
	if (stream_peer_set_outdated(transport, hello->from, is_outdated) && is_outdated)
		log_error("peer_too_old", "member=%016" PRIx64 " reason=\"%s\" remedy=\"%s\"", hello->from,
		          outage_outdated.reason, outage_outdated.remedy);
}

bool outdated_is_peer(struct transport *transport, uint64_t peer)
{
	return atomic_load(&transport->has_met_outdated) && stream_peer_get(transport, peer).is_outdated;
}
