/* SPDX-License-Identifier: Apache-2.0 */
/* The solo replica has no other members and no observers to ask. */
#include "replica/replica.h"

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
