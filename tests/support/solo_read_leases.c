/* SPDX-License-Identifier: Apache-2.0 */
/* The replica of solo.h grants no read leases, so it has none to suspend. */
#include "replica/replica.h"

uint64_t replica_read_lease(struct replica *replica, struct bytes directory, uint64_t index)
{
	return 0;
}

enum err replica_propose_suspending(struct replica *replica, const struct kv_command *command, uint64_t deadline_ns,
                                    replica_proposed done, void *argument)
{
	return replica_propose(replica, command, deadline_ns, done, argument);
}
