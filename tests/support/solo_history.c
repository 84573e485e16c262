/* SPDX-License-Identifier: Apache-2.0 */
/* A solo replica is never rolled back. */
#include "replica/replica.h"

struct replica_moment replica_moment_of(struct replica *replica, struct kv_view *view)
{
	return (struct replica_moment){0};
}

bool replica_has_lost(struct replica *replica, struct kv_view *view, struct replica_moment seen)
{
	return false;
}
