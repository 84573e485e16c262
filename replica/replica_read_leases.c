/* SPDX-License-Identifier: Apache-2.0 */
/* The read leases of this node, as the program uses them. replica/reads/reads.h explains them. */
#include "replica/private.h"

#include "base/check.h"
#include "base/clock.h"

uint64_t replica_read_lease(struct replica *replica, struct bytes directory, uint64_t index)
{
	if (!replica_promises(replica) || !replica_serves(replica) || replica_verdict(replica) != ERR_OK)
		return 0;
	uint64_t until_ms = holding_find(replica->holding, directory, index, clock_steady_ms());
	/* A follower asks with its barrier. The leader's barrier wakes nobody. */
	if (until_ms == 0 && holding_wants(replica->holding) && atomic_load(&replica->shown.role) == RAFT_LEADER)
		crew_want(replica->crew, CREW_RAFT);
	return until_ms * CLOCK_NS_PER_MS;
}

void replica_set_cache(struct replica *replica, const struct replica_cache *cache)
{
	check(!atomic_load(&replica->running));
	replica->cache = *cache;
}

void replica_world_recalled(void *argument)
{
	const struct replica *replica = argument;
	if (replica->cache.recalled != NULL)
		replica->cache.recalled(replica->cache.argument);
}

void replica_return_read_leases(struct replica *replica)
{
	uint64_t grantor = atomic_load(&replica->shown.grantor);
	holding_close(replica->holding);
	replica_post(replica, letter_new((struct letter){.kind = LETTER_RETURN_READ_LEASES, .peer = grantor}));
	if (grantor == 0)
		return;
	/* The transport drops what it has not sent when it stops. The barrier follows the return on its connection. */
	uint64_t deadline_ns = clock_steady_ns() + replica->options.heartbeat_interval_ms * CLOCK_NS_PER_MS;
	enum err err = replica_barrier_wait(replica, deadline_ns);
	(void)err; /* then the leases end by their time */
}
