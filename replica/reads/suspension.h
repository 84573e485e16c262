/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A node need not have its leases recalled for its own change. Instead, it stops using them on the directories that the
 * change touches, from before the proposal until it has applied the result, and the leader spares them. So a program
 * that creates one file after another waits for the leader only to commit.
 *
 * The leader spares every lease of the proposer, so the suspension must not miss a directory. That is why the
 * transaction may create or remove only the directories whose keys it names. The plans of store/object/plan.h have
 * guards for that.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "store/kv.h"

/* The keys that a transaction may change, and the directories that list them. A key may occur more than once. */
struct suspension {
	struct bytes *keys;
	size_t count;
};

/* Adds the keys of the transaction, as copies in the arena. False: it needs a recall, because it changes a range of
 * keys, as the rename of a directory does. */
bool suspension_add(struct suspension *suspension, const struct kv_txn *txn, struct arena *arena);
