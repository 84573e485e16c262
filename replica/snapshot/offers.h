/* SPDX-License-Identifier: Apache-2.0 */
/* Snapshots for other members: makes, lists and reads them. By the snapshot thread alone. */
#pragma once

#include "base/arena.h"
#include "replica/peer/peer.h"
#include "store/store.h"

enum { OFFERS_MAX = 4 }; /* members that can fetch at the same time; the oldest snapshot is dropped first */

struct offers;
struct offers *offers_new(struct store *store, const char *directory);
/* Called after each file that is read as a whole; true ends the reading. May be NULL. */
void offers_set_give_up(struct offers *offers, bool (*give_up)(void *argument), void *argument);
void offers_free(struct offers *offers); /* removes its snapshots */

/* Makes a snapshot, and reads all of it for the checksums. *ret_snapshot uses memory of the arena. ERR_CANCELED. */
enum err offers_make(struct offers *offers, uint64_t now_ns, struct arena *arena, struct store_snapshot *ret_snapshot);
/* The files of the snapshot at (index, term). No files: it does not exist. In the arena. */
Peer__SnapshotOffer *offers_describe(struct offers *offers, uint64_t now_ns, const Peer__SnapshotAsk *ask,
                                     struct arena *arena);
/* NULL: there is no such chunk. In the arena. */
Peer__Chunk *offers_read(struct offers *offers, uint64_t now_ns, const Peer__ChunkAsk *ask, struct arena *arena);
bool offers_has(struct offers *offers, uint64_t index, uint64_t term);
/* A member fetched this snapshot and found it broken: drops it. ERR_CORRUPT: this node's state is damaged. ERR_OK: it
 * is not, or that cannot be checked any more. ERR_CANCELED. */
enum err offers_refuted(struct offers *offers, uint64_t index, uint64_t term);
/* Removes snapshots that nobody has requested for SNAPSHOT_KEEP_MS. */
void offers_review(struct offers *offers, uint64_t now_ns);
