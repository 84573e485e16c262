/* SPDX-License-Identifier: Apache-2.0 */
/* The paths that the members sync, from the lists that they store in the cluster (sync/cluster/lists.h). */
#pragma once

#include "cli/common/command.h"
#include "client/local/synced.h"

struct member_paths {
	struct member_path {
		const char *member;
		struct synced synced; /* Its commands are for the member alone, and must not be run. */
	} * all;
	size_t count;
};

/* Needs no quorum, and prints nothing. The result is empty if the lists are out of reach, as they are
 * without a node, on an observer, and for users other than root. */
struct member_paths member_paths_read(const struct invocation *invocation, struct arena *arena);
