/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Programs that read directories under read leases. Each node has a cache like the kernel's: it answers until the time
 * that the replica has named, unless it is recalled, and it outlives a daemon that is killed. Clocks of followers stop.
 *
 *  1. A read under a lease shows the directory as the most advanced node has applied it.
 *  2. The one exception is the documented one: the reader's clock has stopped, and another member leads by now.
 *  3. A node that saves a key shows the new value until it has the answer (kv_command.is_shown), and no longer.
 *  4. A file that a lease has covered once stays in the cache until the replica excludes it.
 *  5. A directory stays in the cache during its node's own change (stack_changes.h), unless the replica suspends it.
 *
 * Some runs write files in bursts, with a longer round trip.
 */
#pragma once

#include <stdbool.h>

#include "replica/peer/peer.pb-c.h"
#include "replica/replica.h"

void reads_begin(void);
void reads_opened(unsigned node, struct replica *replica);           /* before the replica starts */
void reads_machine_lost(unsigned node);                              /* its cache is gone */
void reads_grant_sent(unsigned node, const Peer__ReadLeases *grant); /* to this node */
bool reads_withholds_entries(unsigned node);                         /* the network loses all appends to it */
/* True: in this run, nodes are cut off when they have asked for leases. */
bool reads_cut_nodes(void);
void reads_end_cuts(void);
bool reads_is_save(const struct kv_change *change);
void reads_calm(void);
