/* SPDX-License-Identifier: Apache-2.0 */
/* The read leases of this node, as the program uses them. replica/reads/reads.h explains them. */
#include "replica/private.h"

#include <stdlib.h>

#include "base/bug.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/memory.h"

static void replica_renewed(void *argument, enum err err)
{
	(void)argument;
	(void)err;
}

/* A follower's request travels with a barrier. A renewal has no reader that waits for one, so it starts its own. */
static void replica_renew(struct replica *replica)
{
	uint64_t deadline_ns = clock_steady_ns() + replica->options.election_timeout_ms * CLOCK_NS_PER_MS;
	bool pending = false;
	enum err err = replica_barrier(replica, deadline_ns, replica_renewed, NULL, &pending);
	(void)err; /* then the lease expires, and the next read asks */
}

uint64_t replica_read_lease(struct replica *replica, struct bytes key, uint64_t index)
{
	if (!replica_promises(replica) || !replica_serves(replica) || replica_verdict(replica) != ERR_OK)
		return 0;
	uint64_t until_ms = holding_find(replica->holding, key, index, clock_steady_ms());
	bool renews = holding_take_renewal(replica->holding), leads = atomic_load(&replica->shown.role) == RAFT_LEADER;
	if (leads && holding_wants(replica->holding)) /* the leader's barrier wakes nobody */
		crew_want(replica->crew, CREW_RAFT);
	else if (renews)
		replica_renew(replica);
	return until_ms * CLOCK_NS_PER_MS;
}

/* A proposal for which this node has suspended leases. */
struct suspending {
	struct replica *replica;
	struct suspension suspension;
	struct arena arena;
	replica_proposed done;
	void *argument;
};

static void suspending_end(struct suspending *suspending, uint64_t index)
{
	holding_resume(suspending->replica->holding, &suspending->suspension, index);
	arena_fini(&suspending->arena);
	free(suspending);
}

static void suspending_proposed(void *argument, enum err err, struct kv_result *result)
{
	const struct suspending ended = *(struct suspending *)argument;
	suspending_end(argument, err == ERR_UNKNOWN_OUTCOME ? HOLDING_IN_DOUBT : store_applied(ended.replica->store));
	ended.done(ended.argument, err, result);
}

enum err replica_propose_suspending(struct replica *replica, const struct kv_command *command, uint64_t deadline_ns,
                                    replica_proposed done, void *argument)
{
	struct suspending *suspending = memory_new(sizeof *suspending);
	struct suspension *suspension = &suspending->suspension;
	*suspending = (struct suspending){.replica = replica, .done = done, .argument = argument};
	struct kv_command own = *command;
	own.is_shown = suspension_add(suspension, &command->txn, &suspending->arena);
	if (!own.is_shown)
		suspension->count = 0;
	holding_suspend(replica->holding, suspension);
	for (size_t i = 0; i < suspension->count && !HAS_BUG(SUSPENDED_KEY_CACHED); i++)
		replica->cache.suspended(replica->cache.argument, suspension->keys[i]);
	enum err err = replica_propose(replica, &own, deadline_ns, suspending_proposed, suspending);
	if (err != ERR_OK)
		suspending_end(suspending, 0);
	return err;
}

void replica_set_cache(struct replica *replica, const struct replica_cache *cache)
{
	check(!atomic_load(&replica->running));
	replica->cache = *cache;
	holding_set_root(replica->holding, cache->root_size);
}

void replica_world_recalled(void *argument)
{
	const struct replica *replica = argument;
	if (replica->cache.recalled != NULL)
		replica->cache.recalled(replica->cache.argument);
}

void replica_world_excluded(void *argument, struct bytes key)
{
	const struct replica *replica = argument;
	if (replica->cache.excluded != NULL)
		replica->cache.excluded(replica->cache.argument, key);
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
