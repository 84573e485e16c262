/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The plan with which etcfs sync publishes changes of a path. Only root may ask for it.
 *
 * Invariants:
 *  1. A written key is root's alone afterwards, whoever created it or attached a lease to it.
 *  2. Untrusted keys (store/subtree/synced_key.h) stay unless the change names them or removes their directory. An
 *     untrusted "/a" is not in the way of "/a/", nor the reverse.
 *  3. Without watched_revision, the cost depends on the size of the change, and not on that of the path.
 */
#pragma once

#include "store/subtree/tree.h"

struct tree_publish {
	const struct tree_want *wants; /* each has an attr */
	size_t count;
	const struct bytes *removed; /* keys, ascending; that of a directory stands for everything below it */
	size_t removed_count;
	int64_t base_revision;       /* ERR_CONFLICT if one of these keys has changed since */
	int64_t watched_revision;    /* not 0: the same for all trusted keys at and below the path */
	const struct bytes *emptied; /* synced paths that lose their last file: the path itself, or names in it */
	size_t emptied_count;
	struct bytes removal; /* the value to record for each of them as sync_attr_removal() */
};
/* Creates missing directories above the path. Errors: see tree_restore(). */
enum err tree_publish(struct tree_plan *plan, const struct tree_publish *asked);
