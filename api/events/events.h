/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Delivers the changes of the store to watches. Each watch has a cursor into one change log that all share.
 *
 *     added --> CURRENT --- changes were dropped ---> BEHIND <--- events_resume() --- BLOCKED
 *       |         | ^                               ^ |  ^                             ^ ^
 *       '---------|-|-------------------------------' |  | more is left                | |
 *                 | '--- has read all --- READING <---'  |                             | |
 *                 |                          | '---------'                             | |
 *                 |                          '---------- changed() says ERR_BUSY ------' |
 *                 '------------------------------------- changed() says ERR_BUSY --------'
 *
 * Each applied change is copied once, and offered to all CURRENT watches that hold one of its keys. BEHIND watches read
 * the change log from disk, and those at the same place read it together. READING takes one turn of the loop for each
 * piece, also within one large change, and looks up only the records that one of the watches holds. A slow watch thus
 * costs only its cursor, and delays no other. When the part that it needs is compacted, lost() tells it.
 *
 * Invariants:
 *  1. A watch is offered each event of its keys from its first revision on exactly once, in the order of revisions. All
 *     events of one revision come in one batch, unless the watch takes pieces.
 *  2. A CURRENT watch has been offered all events up to events_revision().
 *  3. events_revision() never goes back.
 *
 * All on the api role, except the observer.
 */
#pragma once

#include <sys/queue.h>

#include "api/events/index.h"
#include "api/service/service.h"

struct events;

enum events_state { EVENTS_CURRENT, EVENTS_BEHIND, EVENTS_READING, EVENTS_BLOCKED, EVENTS_STATES };

struct events_hit {
	const struct kv_event *event;   /* prev, or its value, may be missing unless a watch wants it */
	const struct kv_change *change; /* without its events */
	size_t at;                      /* the event's index in the change */
};

/* The events for one watch; lent for the call. */
struct events_batch {
	const struct events_hit *hits;
	size_t count;     /* at least 1 */
	int64_t revision; /* of the last one */
	bool goes_on;     /* more events of that revision follow in another batch; only if the watch takes pieces */
};

/* Embedded in its owner. */
struct events_watch {
	struct events_span span;
	enum events_state state;
	/* Of the first change that it wants. A CURRENT watch has also had all changes up to events_revision(). */
	int64_t next_revision;
	size_t next_event; /* index of the first event that it wants of that change */
	/* Set these before events_add(). */
	bool takes_pieces; /* accepts a large change in several batches */
	bool wants_prev;
	bool is_of_files; /* a client's compaction does not end it, but values can be gone (kv_record.is_gone) */
	bool skips_gaps;  /* with is_of_files: neither do forgotten changes, which it then misses */
	/* ERR_BUSY: the watch took nothing, and gets the same batch again after events_resume(). Otherwise ERR_OK. May
	 * add and remove any watch. */
	enum err (*changed)(struct events_watch *watch, const struct events_batch *batch);
	/* The watch was behind, and has now been offered everything. May be NULL. May add and remove any watch. */
	void (*caught_up)(struct events_watch *watch);
	/* This node has replaced a damaged state: records may differ without a change. May be NULL. May remove
	 * only this watch. */
	void (*repaired)(struct events_watch *watch);
	/* The watch was removed. ERR_COMPACTED: the next change that it wants was compacted; `compacted` is the compact
	 * revision. Other errors: this node's disk. */
	void (*lost)(struct events_watch *watch, enum err err, int64_t compacted);

	TAILQ_ENTRY(events_watch) alike, hit; /* watches in the same state; watches with hits to offer */
	struct events_hit *hits;
	size_t hit_count, hit_capacity;
};

struct replica;
struct events *events_new(struct reactor *reactor, struct replica *replica);
void events_free(struct events *events); /* call it when no watch is left and the replica has stopped */
/* For replica_observe(). */
struct kv_observer events_observer(struct events *events);

/* Starts a watch, whose changed, caught_up and lost are set. `revision` is the first that it wants, and may be in the
 * future; 0: the next change. Returns the store's current revision: a watch with revision 0 gets only later changes.
 * Calls no callback itself. */
int64_t events_add(struct events *events, struct events_watch *watch, const struct kv_range *range, int64_t revision);
/* Call it at any time between events_add() and lost(), also from the watch's own callbacks. */
void events_remove(struct events *events, struct events_watch *watch);
/* The watch can take events again. Does nothing if it is not BLOCKED. */
void events_resume(struct events *events, struct events_watch *watch);
/* Call it from changed(), which then returns ERR_OK: the watch is offered everything from the beginning of `revision`
 * again. */
void events_rewind(struct events *events, struct events_watch *watch, int64_t revision);

/* All CURRENT watches have been offered the changes up to this revision. */
int64_t events_revision(const struct events *events);
/* The watch has been offered everything up to events_revision(). */
bool events_is_current(const struct events *events, const struct events_watch *watch);
size_t events_count(const struct events *events);
