/* SPDX-License-Identifier: Apache-2.0 */
/* Members tell their observers where the voters listen, so that an observer finds the cluster after its configured
 * upstreams have been replaced. */
#include <stdlib.h>

#include "base/clock.h"
#include "base/crc32c.h"
#include "replica/upstream/upstream.h"

enum {
	ANNOUNCE_REPEAT_MS = 3000, /* for new observers, and for lost notices; a change is sent immediately */
	ANNOUNCE_START_MS = 10000, /* after a start, the other voters have this long to report their addresses */
	DECIMAL = 10,
};

void upstream_pack_address(const struct replica *replica, Peer__Census *message)
{
	const struct replica_feed *feed = &replica->options.feed;
	if (feed->listen_count == 0)
		return;
	const struct url *url = feed->listen;
	while (url_is_loopback(url) && url + 1 < feed->listen + feed->listen_count)
		url++;
	message->host = (char *)(url_is_any(url) ? "" : url->host);
	message->port = (uint32_t)strtoul(url->port, NULL, DECIMAL);
}

/* A member that listens on all addresses is reached at the host of its peer URL, which its certificate covers. */
static void announce_add(struct feed_voters *voters, const struct kv_member *member, const char *host, unsigned port,
                         struct arena *arena)
{
	char peer_host[ADDRESS_HOST_BYTES_MAX + 1];
	if (port == 0 || voters->count == FEED_VOTERS_MAX)
		return;
	address_next_host(member->peer_urls, peer_host);
	const struct url url = {.host = host[0] != '\0' ? host : peer_host, .port = arena_format(arena, "%u", port)};
	voters->urls[voters->count++] = feed_url_text(&url, arena);
}

/* False: a voter has not reported since this member started. */
static bool announce_collect(struct replica *replica, const struct kv_member_list *members, struct arena *arena,
                             struct feed_voters *voters)
{
	Peer__Census own = {0};
	struct report report;
	bool is_complete = true;
	upstream_pack_address(replica, &own);
	for (const struct kv_member *member = members->members; member < members->members + members->count; member++) {
		if (!replica_is_voter(replica, member->id))
			continue;
		if (member->id == replica->identity.member)
			announce_add(voters, member, own.host, own.port, arena);
		else if (reports_find(replica->reports, member->id, &report))
			announce_add(voters, member, report.census.host, report.census.port, arena);
		else
			is_complete = false;
	}
	return is_complete;
}

/* A member without a leader stays silent, because its list of members may be out of date. */
void upstream_announce_voters(struct replica *replica, uint64_t now_ns)
{
	AUTO_ARENA struct arena arena = {0};
	struct upstream *upstream = replica->upstream;
	struct kv_member_list members = {0};
	struct feed_voters voters = {0};
	if (feed_server_stats(upstream->server).observers == 0 || atomic_load(&replica->shown.leader) == 0 ||
	    replica_world_members(replica, &arena, &members, NULL) != ERR_OK)
		return;
	bool is_complete = announce_collect(replica, &members, &arena, &voters);
	if (voters.count == 0 || (!is_complete && now_ns < replica->opened_ns + ANNOUNCE_START_MS * CLOCK_NS_PER_MS))
		return;
	const struct feed_notice notice = {.topic = FEED_TOPIC_VOTERS, .body = feed_voters_encode(&voters, &arena)};
	uint32_t crc = crc32c(0, notice.body);
	if (crc == upstream->announced_crc && now_ns < upstream->announced_ns + ANNOUNCE_REPEAT_MS * CLOCK_NS_PER_MS)
		return;
	upstream->announced_crc = crc;
	upstream->announced_ns = now_ns;
	feed_server_notify(upstream->server, &notice);
}
