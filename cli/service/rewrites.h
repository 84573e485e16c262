/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Notices a service, reload or check that rewrites one of its own files. Each run would then cause the next one, on
 * every machine.
 *
 * The watcher does not know which process wrote a file. So it looks for a key that this node changes during several
 * runs in a row, and never between them. After that, changes of the key that belong to a run are ignored: this node's
 * during the run, and those of other nodes, which do the same, until shortly after it. Any other change is an edit.
 */
#pragma once

#include "api/control/control.h"

enum { REWRITES_KEYS_MAX = 64 /* Once one of these is ignored, so are the further keys of that run. */ };

struct rewrite {
	struct bytes key;
	uint64_t last_run;
	unsigned runs; /* in a row */
};

struct rewrites {
	struct rewrite all[REWRITES_KEYS_MAX];
	size_t count;
	uint64_t run;      /* the number of the latest run */
	int64_t revision;  /* of the node when that run ended */
	uint64_t until_ms; /* Until then, other machines may still be busy with the same change. */
};

/* Call it after each run. The changes that were made during the run arrive afterwards. */
void rewrites_note_run(struct rewrites *rewrites, int64_t revision, uint64_t took_ms, uint64_t spread_ms);
/* Returns true if this change of the key must not cause a run. is_own: this node has made it. */
bool rewrites_add(struct rewrites *rewrites, struct bytes key, int64_t revision, bool is_own);
/* A key that has been rewritten in the last several runs; size 0: there is none. Lent until the next call. */
struct bytes rewrites_find(const struct rewrites *rewrites);
void rewrites_fini(struct rewrites *rewrites);
