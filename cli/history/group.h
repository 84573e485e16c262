/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Groups the changes of the history into edits. This is a pure function of changes that were read with details.
 *
 * The history does not record processes, so the rules are a heuristic:
 *
 *  1. A commit by an etcfs command, by sync or by an etcd client is an edit by itself.
 *  2. One person's changes on one node's mount form a burst, which ends with a pause of EDIT_PAUSE_MS.
 *  3. A burst is split where it begins to save a file for the second time, or returns to a file that somebody else has
 *     changed in between. Editors' own files and git's never split it.
 */
#pragma once

#include "api/control/control.h"

enum { EDIT_PAUSE_MS = 2000 };

struct edit {
	Etcfs__Control__Change **changes; /* the oldest first; there is at least one */
	size_t count;
	int64_t first, last; /* revisions; other people's changes can lie between them */
	bool may_shift;      /* Its burst may reach past the horizon, so older changes could move the splits. */
	bool lacks_start;    /* It is the first edit of such a burst, so it may itself have older changes. */
};

struct edits {
	struct edit *all; /* by their last revision, the newest first */
	size_t count;
};

/* The point before which the changes are unknown. Zero: there are no older ones. */
struct horizon {
	int64_t revision, time_ns;
};

/* The changes may be in any order, and each has at least one event. The result borrows them. */
struct edits edits_group(Etcfs__Control__Change *const *changes, size_t count, struct horizon horizon,
                         struct arena *arena);

int64_t change_time_ns(const Etcfs__Control__Change *change);
/* Whether the event renames a file to its key that the same person has only just created. */
bool event_renames_temporary_file(const Etcfs__Control__Event *event);
/* Whether such a rename is the last step of a save, rather than a move of a file that has just been saved. */
bool event_completes_save(const Etcfs__Control__Event *event);
/* Whether the key was changed between two of its events. */
bool events_are_interrupted(const Etcfs__Control__Event *earlier, const Etcfs__Control__Event *later);
