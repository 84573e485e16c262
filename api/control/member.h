/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a member by its name, or by its id in hexadecimal. */
#pragma once

#include "base/arena.h"
#include "replica/replica.h"

/* ERR_NOT_FOUND, or ERR_INVALID if several members have this name. Then *ret_why lists the members, in the arena. */
enum err member_find(const struct replica_status *status, const char *word, struct arena *arena, uint64_t *ret_id,
                     const char **ret_why);
/* "" if there is no such member. Borrowed from the status. */
const char *member_name(const struct replica_status *status, uint64_t id);
