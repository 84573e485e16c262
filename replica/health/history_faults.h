/* SPDX-License-Identifier: Apache-2.0 */
/* The conditions and texts of the findings about the history of files: see replica/finding.h. */
#pragma once

#include "replica/replica.h"

/* In the arena, or static. */
struct history_fault {
	const char *text, *remedy; /* NULL: there is no such fault */
};

/* The leader applies its own settings, and any member with write access may become the leader. */
bool member_limits_history(const struct replica_member_status *member);
/* A limit has cut the history short, or will soon. */
struct history_fault history_find_shortage(const struct replica_status *status, struct arena *arena);
/* The newest commit has a time that no member's clock has reached. */
struct history_fault history_find_future(const struct replica_status *status, struct arena *arena);
