/* SPDX-License-Identifier: Apache-2.0 */
/* The solo replica has no other members and no observers to ask. */
#include "replica/replica.h"

#include "base/check.h"

void replica_hear_inquiries(struct replica *replica, const struct replica_inquiries *inquiries)
{
}

enum err replica_send_inquiry(struct replica *replica, const struct replica_inquiry *inquiry)
{
	return ERR_UNREACHABLE;
}

enum err replica_list_observers(struct replica *replica, uint64_t ticket, const struct census_query *query)
{
	return ERR_UNREACHABLE;
}

void replica_answer(struct replica *replica, const struct census_question *question, struct bytes body)
{
}

enum err replica_plan_recovery(struct replica *replica, const struct replica_status *status,
                               struct replica_recovery *ret_recovery, struct problem *ret_problem)
{
	return problem_set(ret_problem, "the cluster has a quorum");
}

struct kv_member_list replica_unapplied_members(struct replica *replica, struct arena *arena)
{
	return (struct kv_member_list){0};
}

void replica_ask_recovery(struct replica *replica, const struct replica_recovery *recovery)
{
	check(false);
}
