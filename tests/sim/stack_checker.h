/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rules for cores and logs. The checker sees every step of every core and every write of every log, because the
 * linker puts it in between (STACK_LINK in sources.mk). Each rule ends the run with the seed that breaks it.
 *
 *  1. A term has at most one leader, ever.
 *  2. A node votes at most once in a term, ever. This vote is on its disk.
 *  3. If two logs have the same term at an index, they have the same entry there and the same one before it (log
 *     matching).
 *  4. If one node has committed an entry, every node that commits this index commits the same entry, and a quorum has
 *     it on disk.
 *  5. A new leader has all entries that were committed in earlier terms (leader completeness).
 *  6. The commit index of a node grows until the node crashes. A node applies the committed entries, one by one (state
 *     machine safety).
 *  7. A frame claims only what is on its sender's disk: term, vote, acknowledged entries. A heartbeat commits nothing
 *     beyond the entries that its receiver has acknowledged.
 *  8. The configuration in force is the last one in the log. A leader has at most one uncommitted configuration.
 *  9. After a start, the log has everything that was durable before, and the term and vote, unless it reports damage.
 * 10. If a leader has a match for a member, that member's disk has the entry, while both are in that term.
 * 11. Nodes that have applied the same index have the same checksum of the state.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"

void checker_begin(void);
/* The faults have ended: from now on, appends have their normal size. */
void checker_calm(void);
void checker_end(void);

void checker_crashed(unsigned node);
/* A bit of the node's durable log was flipped. Until the repair, the node counts as having all its entries. */
void checker_flipped(unsigned node);
/* True: the frame is a message of the core. */
bool checker_sent(unsigned from, struct bytes frame);

/* ---- queries ---- */
uint64_t checker_committed(void); /* the highest committed index */
unsigned checker_leader(void);    /* of the highest term, among running nodes; 0: none */
bool checker_has_led_since(unsigned node, uint64_t us);
uint64_t checker_commit_of(unsigned node);
bool checker_is_damaged(unsigned node);      /* or its next start will find the damage */
bool checker_is_voter(unsigned node);        /* in the newest committed configuration */
bool checker_is_member(unsigned node);       /* in the newest committed configuration */
size_t checker_member_count(void);           /* in the newest committed configuration; 0: there is no leader */
bool checker_was_removed(unsigned node);     /* it was a member, but no committed configuration has it any more */
bool checker_can_spare_a_voter(void);        /* by the leader's newest configuration, and by the committed one */
bool checker_fetches_in_vain(unsigned node); /* a running node waits for the snapshot of a removed member */
bool checker_is_joint(void);
