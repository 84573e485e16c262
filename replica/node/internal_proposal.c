/* SPDX-License-Identifier: Apache-2.0 */
/* Proposals of the node's own. */
#include "base/clock.h"
#include "replica/node/node.h"

enum { INTERNAL_PROPOSAL_MS = 10000 };

static void internal_proposal_done(void *argument, enum err err, struct kv_result *result)
{
	struct internal_proposal *proposal = argument;
	(void)err;
	kv_result_free(result);
	atomic_store(&proposal->under_way, false);
}

void replica_propose_internal(struct replica *replica, struct internal_proposal *proposal,
                              const struct kv_command *command)
{
	uint64_t deadline_ns = clock_steady_ns() + INTERNAL_PROPOSAL_MS * CLOCK_NS_PER_MS;
	if (pending_session(replica->pending) == 0 || atomic_exchange(&proposal->under_way, true))
		return;
	if (pending_add(replica->pending, command, deadline_ns, internal_proposal_done, proposal) != ERR_OK)
		atomic_store(&proposal->under_way, false);
	else
		crew_want(replica->crew, CREW_RAFT);
}
