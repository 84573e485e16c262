/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The commit times that reveal a rollback, kept for longer than the history.
 *
 * If a cluster's disks are rolled back to revision S, its next revision is committed after all the lost ones. So the
 * time of revision S + 1 contradicts every observer that has seen a lost revision (origin_contradicts()). The cluster
 * does not know S, but the lost period is a pause in its commit times. A timeline therefore keeps the revisions that
 * follow the most significant pauses. All its times are real, so it never contradicts an observer of the same history.
 *
 * A member builds its timeline from its history. Relays and observers get copies with their transfers.
 */
#pragma once

#include "replica/feed/feed.h"
#include "store/kv.h"

enum { TIMELINE_MOMENTS_MAX = 256 };

struct timeline_moments {
	size_t count;
	struct feed_moment all[TIMELINE_MOMENTS_MAX]; /* ascending */
};

/* All functions: ON_ANY_THREAD */

struct timeline;
/* Reads the file, if there is one. `started_ns` is the wall-clock time at which the daemon started. */
struct timeline *timeline_open(const char *path, struct kv_view *view, int64_t started_ns);
/* Saves the file. The timeline may be NULL. */
void timeline_close(struct timeline *timeline);

/* Adds a change that was just applied. Does no I/O: after a gap, it leaves the change to timeline_extend(). */
void timeline_note(struct timeline *timeline, struct feed_moment change);
/* Adds the view's later changes. */
void timeline_extend(struct timeline *timeline, struct kv_view *view);
/* Extends the timeline, and saves it if the history no longer suffices to rebuild it. By one thread only. */
void timeline_review(struct timeline *timeline, struct kv_view *view);
void timeline_copy(struct timeline *timeline, struct timeline_moments *ret_moments);
