/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Notices a service, reload or check that rewrites one of its own files. Each run would then cause the next one, on
 * every machine.
 *
 * The watcher does not know which process wrote a file. So it looks for a key that this node keeps changing during its
 * runs, and never between them. After that, changes of the key that belong to a run are ignored: this node's during the
 * run, and those of other nodes, which do the same, until shortly after it. Any other change is an edit.
 *
 * If the runs are slow, a script's saves may all happen to fall into them. So before a key is ignored, the watcher
 * pauses a few times for as long as a run takes. The script then either saves in a pause, or has finished.
 *
 * Each machine may write a key of its own. So while this node's runs write files, the keys that other nodes keep
 * changing shortly after them are learned in the same way.
 *
 * A run may also leave a file of a new name each time, such as a dated backup. All such files of this node count as one
 * key, and those of all other nodes as another. Once that is learned, the files that a run creates or deletes are
 * ignored, but changes of the existing ones are not.
 */
#pragma once

#include "api/control/control.h"

enum { REWRITES_KEYS_MAX = 256 /* Once one of these is ignored, so are the further keys of that run. */ };

struct rewrite {
	struct bytes key;
	uint64_t last_run;
	unsigned runs;
	bool is_own;  /* This node has changed it too. */
	bool is_new;  /* The latest run has created it, and no recent one has touched it before. */
	bool is_gone; /* Its last change was a deletion. */
};

struct rewrites {
	struct rewrite all[REWRITES_KEYS_MAX];
	size_t count;
	struct rewrite any;                       /* counts the runs during which this node has changed any key */
	struct rewrite own_series, others_series; /* These count the past runs that have left a new file. */
	uint64_t run;                             /* the number of the latest run */
	uint64_t run_ms;                          /* how long that run took */
	int64_t revision;                         /* of the node when that run ended */
	uint64_t others_ms; /* for how long after that run other machines may still be busy with the same change */
	uint64_t until_ms;  /* when that time is over */
};

/* Call both after each run, and the second one again if its job ends later. The changes that were made during the run
 * arrive afterwards. `spread_ms` is the longest random delay before a run. */
void rewrites_note_run(struct rewrites *rewrites, uint64_t run_ms, uint64_t spread_ms);
void rewrites_note_end(struct rewrites *rewrites, int64_t revision);
/* Returns true if this change of the key must not cause a run. is_own: this node has made it. */
bool rewrites_add(struct rewrites *rewrites, const Etcfs__Control__Event *event, int64_t revision, bool is_own);
/* Whether this node keeps changing files during its runs, even if their names differ each time. */
bool rewrites_are_habit(const struct rewrites *rewrites);
/* By how much to postpone the next run. */
uint64_t rewrites_pause_ms(const struct rewrites *rewrites);
/* A key that is being ignored, and has changed with the latest run; NULL: there is none. Lent until the next call. */
const struct rewrite *rewrites_find(const struct rewrites *rewrites);
void rewrites_fini(struct rewrites *rewrites);
