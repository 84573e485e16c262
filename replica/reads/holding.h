/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The read leases that this node holds, and those that it wants. The caller passes the time. Thread-safe.
 *
 * Only a read makes the node ask: one that finds no lease, or a lease that is half over. So a node that reads nothing
 * delays nobody. The request also names the directories that were read under the last leases. So a path needs one
 * request, not one for each directory.
 *
 * A subtree lease delays writers of files that this node may never read. So only a distant node asks for one, only
 * below the root of its mount, and only until the directories that it reads have leases of their own.
 *
 * Invariants:
 *  1. A lease counts from its request, not from its grant.
 *  2. After holding_give_up(), no grant for an earlier request counts.
 *  3. While the answers take longer than read_lease_times.round_trip_max_ms, the requests name no directory: they only
 *     measure the time.
 *  4. A file that a lease excludes is covered by no lease until that one has expired.
 *  5. No lease covers a suspended directory, whenever it was granted. Afterwards, no lease covers a state from before
 *     the change.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "replica/reads/suspension.h"
#include "replica/reads/terms.h"

enum {
	HOLDING_DIRECTORIES_MAX = 4096,
	HOLDING_UNUSED_MAX = 2, /* requests for a directory without a read of it */
	HOLDING_SLOW_MAX = 3,   /* slow answers in a row */
	/* See holding_lack(). The times are in election timeouts. A member that has stalled once is barred for 25. */
	HOLDING_LACK_ANSWERS = 8,
	HOLDING_LACK_FAR_TIMEOUTS = 2,
	HOLDING_LACK_WITHHELD_TIMEOUTS = 30,
	HOLDING_LACK_REPORT_TIMEOUTS = 600,
};

struct holding;
/* `nonce`: a random number of this start. */
struct holding *holding_new(uint64_t election_timeout_ms, uint64_t nonce);
void holding_free(struct holding *holding); /* NULL is allowed */

/* Directories whose keys are at most this long get no subtree lease. At first, that is only "/". */
void holding_set_root(struct holding *holding, size_t key_size);

/* The end of the lease, if a state at this index shows the file or directory as it is now. 0: it may not. */
uint64_t holding_find(struct holding *holding, struct bytes key, uint64_t index, uint64_t now_ms);
/* True, once for each request: a read has used a lease that should be renewed, and will not wait for that. */
bool holding_take_renewal(struct holding *holding);
/* True: a read wants a lease, and holding_ask() has not been called since. */
bool holding_wants(struct holding *holding);

/* Stops using the leases on the directories that a change of this node touches. Call it before proposing the change,
 * and then remove the suspension's keys from the caches, which would otherwise keep showing the old state. */
void holding_suspend(struct holding *holding, const struct suspension *suspension);
/* The change has no effect after this index. HOLDING_IN_DOUBT: it may have, so the leases that it spares end. */
void holding_resume(struct holding *holding, const struct suspension *suspension, uint64_t index);
#define HOLDING_IN_DOUBT UINT64_MAX

/* The next request to the leader, in the arena. */
struct read_leases holding_ask(struct holding *holding, uint64_t now_ms, struct arena *arena);
/* Its number is 0 before the first request. */
struct read_lease_ask holding_last_ask(struct holding *holding);
/* The first step for an answer. Between the two steps, the caller makes its caches forget the excluded files. */
void holding_exclude(struct holding *holding, const struct read_leases *answer, uint64_t now_ms);
/* The second step: the granted leases can be used. */
void holding_granted(struct holding *holding, const struct read_leases *answer, uint64_t now_ms);
/* If the node has been reading for a while without getting any lease: how long the last answer took, at least 1 ms.
 * Otherwise 0. For a distant node, it is enough that the root gets no lease, because every path leads through it. */
uint32_t holding_lack(struct holding *holding, uint64_t now_ms);
/* Call it regularly, before a barrier. While holding_lack() is not 0, this makes the node ask even if nothing is read,
 * so that it notices when the cause has gone. */
void holding_probe(struct holding *holding, uint64_t now_ms);
/* Ends all leases. Returns what to tell the leader, once nothing relies on them any more. */
struct read_lease_ask holding_give_up(struct holding *holding);
/* The node wants no further leases. */
void holding_close(struct holding *holding);
