/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Guesses which threads are walking a tree, from the requests that they have sent without a long pause. A wrong guess
 * only costs time, so threads may share a slot, and nothing is locked. ON_ANY_THREAD
 */
#pragma once

#include <stdatomic.h>
#include <stdint.h>

enum {
	WALKERS_SLOTS = 256,
	WALKERS_PAUSE_MS = 1000, /* A thread that has sent no LOOKUP or READDIR for this long starts afresh. */
};

struct walker {
	_Atomic int32_t thread;
	_Atomic uint64_t seen_ms;
	/* The thread has listed a directory, so it will probably not need the names that it looks up again soon. */
	atomic_bool has_listed;
	/* The thread has looked up a file, and has changed no directory since. So it will probably use the files of its
	 * next listing, as ls -l does. A plain find does not, and rm -r would have to wait for each name to expire. */
	atomic_bool uses_files;
};

/* Starts with all zeros. */
struct walkers {
	struct walker slots[WALKERS_SLOTS];
};

/* Call it for a request of the thread. The caller reads and updates the result. */
struct walker *walkers_get(struct walkers *walkers, int32_t thread, uint64_t now_ms);
