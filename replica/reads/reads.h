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
 * A lease covers the directory itself, the names in it, and the records of the files and directories in it. It covers
 * neither the content of its subdirectories, nor the record of a file with several names, which a put to another name
 * changes.
 *
 * Messages may be lost, repeated, reordered and late. This layer has no threads, clocks or sockets.
 */
#pragma once

#include "replica/reads/grants.h"  /* the leader's side */
#include "replica/reads/holding.h" /* the holder's side */
