/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opens the data directory: identity, log and store, and derives the state from which the core starts.
 *
 *     DATA/lock       held by the running process, which writes its pid into it
 *     DATA/identity   the member to which the directory belongs; see replica/member/identity.h
 *     DATA/joining    the claim of a node that asks to join, until it has an identity; see replica/member/join.h
 *     DATA/peers      the directories of the other members; see replica/member/known_peers.h
 *     DATA/peer.urls  where the other members dial this one over TLS; see replica/dialled.h
 *     DATA/twin       exists after another process ran with a copy of this directory; see replica/member/twin.h
 *     DATA/differs    exists while the state differs from a majority's; see replica/repair/mend.c
 *     DATA/log/       the Raft log, term and vote
 *     DATA/store/     the applied state
 *     DATA/installing the position in the log of a snapshot that is being installed
 *     DATA/restoring/ the store of a backup that is being restored; see replica/repair/restore.h
 *     DATA/recovering/ the work of `etcfs recover`; see replica/survivor.h
 *     DATA/snapshots/ snapshots that are being sent or fetched; a start removes all except unfinished fetches
 *     DATA/replaced/  records that were lost when another member's state was installed; see replica/repair/replaced.h
 */
#pragma once

#include "replica/private.h"

/* Fills lock, identity, log and store of a replica whose options are set. After a failure, recovery_close() closes what
 * was opened. */
enum err recovery_open(struct replica *replica, struct raftlog_state *ret_state);
void recovery_close(struct replica *replica);

/* Applies the entries that are known to be committed. *ret_start is for raft_new(); everything in it is in the
 * arena. */
enum err recovery_start(struct replica *replica, const struct raftlog_state *state, struct arena *arena,
                        struct raft_start *ret_start);
