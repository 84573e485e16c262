/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the live keys of a range at a revision, in order. At the newest revision it reads only `head`. At an older one
 * it merges `head` with `past`, which has all deleted keys, and looks up the version of each key. Patches are changes
 * that the database does not have yet (those of the current transaction). Values can be left out: see kv_look().
 */
#pragma once

#include "store/mvcc/version.h"

struct scan_patch {
	struct bytes key;
	const struct kv_record *record; /* NULL: deleted */
};

struct scan {
	int64_t revision;
	bool newest;
	bool as_etcd;   /* without folders */
	bool head_used; /* its row was returned last: move on at the next step */
	struct walk head, past;
	struct versions versions;
	const struct scan_patch *patches; /* ascending by key; only at the newest revision */
	size_t patch_count;
	/* About how many bytes it may skip before it pauses. To read in pieces, set this before each step. */
	size_t patience;
	bool paused;
	struct bytes past_key; /* of the current row of `past`, in the arena; no data: none */
	struct arena arena, bounds, step;
	enum err err;
};

struct scan_options {
	struct kv_view *view;
	struct kv_range range;
	int64_t revision; /* from the view's compacted to its newest revision */
	bool as_etcd;
	const struct scan_patch *patches;
	size_t patch_count;
};

/* The patches and the range are lent until scan_close(). */
void scan_open(struct scan *scan, const struct scan_options *options);
/* False: at the end, or paused. The record is lent until the next step. */
bool scan_next(struct scan *scan, struct kv_record *ret_record);
/* Returns the error of the scan, if there was one: ERR_CORRUPT, ERR_IO. */
enum err scan_close(struct scan *scan);

/* ---- ranges ---- */

bool range_is_single(const struct kv_range *range);
