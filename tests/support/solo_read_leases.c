/* SPDX-License-Identifier: Apache-2.0 */
/* The replica of solo.h has no peers: it grants no read leases, and its barriers pass whenever it leads. */
#include "replica/replica.h"

#include "base/clock.h"

uint64_t replica_read_lease(struct replica *replica, struct bytes directory, uint64_t index)
{
	return 0;
}

enum err replica_propose_suspending(struct replica *replica, const struct kv_command *command, uint64_t deadline_ns,
                                    replica_proposed done, void *argument)
{
	return replica_propose(replica, command, deadline_ns, done, argument);
}

uint64_t replica_barrier_passed_ns(struct replica *replica)
{
	return replica_place(replica).leader_id != 0 ? clock_steady_ns() : 0;
}

bool replica_has_last_state(struct replica *replica)
{
	return replica_serves(replica);
}
