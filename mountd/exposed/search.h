/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a few examples of each kind of exposure up to date while the store changes.
 *
 * Invariants:
 *  1. A scan always runs to its end, so that a stream of changes cannot keep it from reaching a key.
 *  2. An example may stand for many keys. It is dropped only after a whole scan has failed to confirm it, so that
 *     deleting one key does not hide the others.
 */
#pragma once

#include "base/limits.h"
#include "mountd/exposed/rules.h"
#include "mountd/exposed/saves.h"

enum { SEARCH_EXAMPLES_MAX = 5 }; /* per kind */

struct example {
	uint8_t key[LIMIT_KEY_BYTES];
	size_t key_size;    /* 0 if this slot is free */
	size_t target_size; /* see struct exposure */
	uint64_t last_scan; /* the key is no longer exposed, and the example ends with this scan; otherwise 0 */
};

/* The directory that a scan covers. */
struct scope {
	uint8_t key[LIMIT_KEY_BYTES];
	size_t size; /* 0: nothing */
};
/* Widens the scope to the lowest directory that also contains the key, which begins with '/'. */
void scope_include(struct scope *scope, struct bytes key);

struct search {
	struct rules rules;
	struct saves saves;
	struct example examples[EXPOSURE_KINDS][SEARCH_EXAMPLES_MAX];
	struct scope current, next;
	uint64_t scans; /* how many have started */
	uint8_t cursor[LIMIT_KEY_BYTES + 1];
	size_t cursor_size; /* 0 unless a scan is running */
};

/* The options are lent until search_fini(). The struct must be zeroed. */
void search_init(struct search *search, const struct exposed_options *options);
void search_fini(struct search *search);
/* Root has saved this record, or has deleted its key if it has no attributes. The view may be newer. */
void search_note_root(struct search *search, struct kv_view *view, const struct kv_record *record);
/* A change has written this record, or has changed the permissions of this directory. The view may be newer. */
void search_note_change(struct search *search, struct kv_view *view, const struct kv_record *record);
/* Checks the examples and root's remembered saves again. Call it after a batch of changes. */
void search_review(struct search *search, struct kv_view *view);
/* Scans the next few keys, if a scan is needed. Returns true if more work is left. */
bool search_scan(struct search *search, struct kv_view *view);
