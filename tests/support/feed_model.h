/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A model of a store, as the feed's source and sink. A change is only its revision and some padding. The profiles "0",
 * "1" and "2" get the revisions with this remainder of three, and "all" gets each one.
 *
 * The sink checks that it gets every change of its profile, in order, once, and no other.
 */
#pragma once

#include <stdatomic.h>

#include "replica/feed/feed.h"

enum { MODEL_PIECE_CHANGES = 4 };

struct model {
	const char *profile;
	_Atomic int64_t revision;
	atomic_size_t padding_bytes; /* of each change that it sends */
	_Atomic uint64_t age_ms;
	atomic_bool is_cut_off, fails;                               /* the second: its disk */
	atomic_uint reads, transfers, notices, left, refused, ticks; /* counts; the transfers are the open ones */
	void (*applied)(struct model *model, int64_t before);        /* after each piece; may be NULL */
	bool is_in_transfer;
};

bool model_includes(const char *profile, int64_t revision);
struct feed_source model_source(struct model *model); /* a notice concerns the profile whose name is its path */
struct feed_sink model_sink(struct model *model);
/* The test defines it. */
void model_violated(const char *rule);
