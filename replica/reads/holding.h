/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The read leases that this node holds, and those that it wants. The caller passes the time. Thread-safe.
 *
 * Only a read that finds no lease makes the node ask, so a node that reads nothing holds up nobody. The request also
 * names the directories that were read under the last leases. So a path needs one request, not one for each directory.
 *
 * Invariants:
 *  1. A lease counts from its request, not from its grant.
 *  2. After holding_give_up(), no grant for an earlier request counts.
 *  3. While the answers take long, the requests name no directory: they only measure the time. Saves shall not wait
 *     for a member that is far away.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "replica/reads/terms.h"

enum {
	HOLDING_DIRECTORIES_MAX = 4096,
	HOLDING_UNUSED_MAX = 2, /* requests for a directory without a read of it */
	HOLDING_SLOW_MAX = 3,   /* slow answers in a row */
};

struct holding;
/* `nonce`: a random number of this start. */
struct holding *holding_new(uint64_t election_timeout_ms, uint64_t nonce);
void holding_free(struct holding *holding); /* NULL is allowed */

/* The end of the lease, if a state at this index shows the directory as it is now. 0: it may not. */
uint64_t holding_find(struct holding *holding, struct bytes directory, uint64_t index, uint64_t now_ms);
/* True: a read has found no lease, and holding_ask() has not been called since. */
bool holding_wants(struct holding *holding);

struct holding_request {
	struct read_lease_ask ask;
	struct read_lease *leases;
	size_t count;
};
/* The next request to the leader, in the arena. */
struct holding_request holding_ask(struct holding *holding, uint64_t now_ms, struct arena *arena);
/* Its number is 0 before the first request. */
struct read_lease_ask holding_last_ask(struct holding *holding);
/* The answer, with the leases that were granted. */
void holding_granted(struct holding *holding, const struct holding_request *answer, uint64_t now_ms);
/* Ends all leases. Returns what to tell the leader, once nothing relies on them any more. */
struct read_lease_ask holding_give_up(struct holding *holding);
/* The node wants no further leases. */
void holding_close(struct holding *holding);
