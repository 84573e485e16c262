/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Read leases: a member reads a directory from its own state, without asking anybody, and the read is linearizable.
 *
 * The leader promises to append nothing that changes the directory while the lease lasts. If a proposal would, the
 * leader first recalls the lease, and only this proposal waits. The holder keeps nothing on disk, and no commit waits
 * for it. Compare C. Gray and D. Cheriton, "Leases", 1989, and the delegations of NFSv4.
 *
 *     holder                                leader
 *     holding_find(): none  ── ask ──>      grants_give()
 *     holding_granted()    <── grant ──
 *     holding_find(): until                 grants_admit(): the proposal waits
 *     holding_give_up()    <── recall ──    grants_next_recall()
 *                           ── return ──>   grants_returned(); the proposal is appended
 *
 * A lease covers the directory itself, the names in it, and the records of the files and directories in it. It does not
 * cover the content of its subdirectories. A put to one name of a hard-linked file changes the records at all its
 * names, so a reader of such a file needs leases that cover all of them. There are two variants:
 *
 *  - A lease can exclude busy files (busy.h). They may be overwritten in place without a recall.
 *  - A subtree lease also covers everything below the directory. It saves a distant member a round trip for each level.
 *
 * A holder's own change needs no recall of its leases if the holder suspends them meanwhile (suspension.h).
 *
 * Messages may be lost, repeated, reordered and late. This layer has no threads, clocks or sockets.
 */
#pragma once

#include "replica/reads/grants.h"  /* the leader's side */
#include "replica/reads/holding.h" /* the holder's side */
