/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The steps that wait, in the order of their changes. Not thread-safe. Knows only the ids of nodes, and owns no step.
 *
 * Invariants:
 *  1. Of two steps that share a directory, the earlier one is taken first. Steps of other directories may overtake,
 *     except that the removal of a directory waits for the steps in it.
 *  2. While a local call is in flight in a directory, the directory's steps are parked. A step waits only for the calls
 *     that were in flight when it was first considered, so a stream of local calls cannot hold it back for ever.
 *  3. At most STEP_QUEUE_MAX steps wait. If there are more, step_queue_collapse() merges the steps of each name into
 *     one. When its turn comes, it reports the difference between what watchers know and what is there. If there is
 *     no room even then, new steps are dropped.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/map.h"
#include "fs/replay/step.h"

enum {
	/* four times the events that inotify keeps for a watcher (fs.inotify.max_queued_events) */
	STEP_QUEUE_MAX = 65536,
	/* A collapse that frees less than this would be repeated for every push. */
	STEP_QUEUE_FREED_MIN = STEP_QUEUE_MAX / 8,
	STEP_SCAN_MAX = 1024, /* parked steps that are skipped in search of a step of another directory */
};

struct step_queue {
	struct step *first, **end;
	size_t count;
	struct step *running; /* taken, and not done yet: its name and links still count */
	struct map lanes;     /* directory id → struct step_lane */
	struct map names;     /* hash of directory id and name → struct step_name */
	struct map links;     /* node id → number of its links that are still to be removed */
	uint64_t pass;
	size_t count_max; /* STEP_QUEUE_MAX; less in tests */
};

void step_queue_init(struct step_queue *queue);
/* The caller keeps the steps that are still queued. */
void step_queue_fini(struct step_queue *queue);

enum step_pushed {
	STEP_ADDED,
	STEP_COALESCED, /* a queued step reports the same, or will: the caller frees the new one */
	STEP_FULL,      /* the caller collapses the queue, and tries once more */
};
enum step_pushed step_queue_push(struct step_queue *queue, struct step *step);
/* Returns the steps that are no longer needed: a list that the caller frees. */
struct step *step_queue_collapse(struct step_queue *queue);

/* The next step that may run. NULL: there is none, or all are parked. */
struct step *step_queue_take(struct step_queue *queue);
void step_queue_done(struct step_queue *queue, struct step *step);
/* The running step was interrupted, and becomes the first one again. */
void step_queue_put_back(struct step_queue *queue, struct step *step);
/* Takes out all steps, in any state. */
struct step *step_queue_clear(struct step_queue *queue);

void step_queue_park(struct step_queue *queue, uint64_t directory);
void step_queue_unpark(struct step_queue *queue, uint64_t directory);

bool step_queue_is_pending(const struct step_queue *queue, uint64_t directory, const char *name);
uint32_t step_queue_links(const struct step_queue *queue, uint64_t node);
/* The kernel is about to subtract the link that this step removes from its own count. */
void step_queue_unlinked(struct step_queue *queue, struct step *step);
