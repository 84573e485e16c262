/* SPDX-License-Identifier: Apache-2.0 */
/* The owners that the cluster's files use, and the warnings about those that may mean another account elsewhere. */
#pragma once

#include "base/idmap.h"
#include "client/node/client.h"

static inline enum idmap_kind owner_kind(const Etcfs__Control__Owner *owner)
{
	return owner->group ? IDMAP_GROUP : IDMAP_USER;
}

/* All pages as one, with the users before the groups. Prints its errors. */
enum cli_exit owner_list_fetch(const struct invocation *invocation, Etcfs__Control__OwnersRequest request,
                               struct arena *arena, Etcfs__Control__OwnersResponse *ret_list);
/* After a request that stored files: warns once about each owner that stays a number, except root and nobody. */
void owner_warn_numeric(const ProtobufCMessage *request);
