/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The frames that an upstream has in memory. Observers with the same subject and position need the same transfer, and
 * most transfers have one piece. Such a piece is read once, and all of them send it from the same frame.
 */
#pragma once

#include "base/map.h"
#include "replica/feed/message.h"

struct feed_frame {
	size_t references;
	struct buffer bytes;
};

struct pieces {
	const struct feed_source *source;
	int64_t to_revision; /* all transfers end there, so observers that were apart meet again */
	struct map known;    /* how the transfers from some positions begin */
	size_t size_bytes;   /* of all frames */
};

/* With one reference. */
struct feed_frame *pieces_frame_new(struct pieces *pieces, const struct feed_message *message);
void pieces_frame_unref(struct pieces *pieces, struct feed_frame *frame); /* may be NULL */
/* Call it when the source's index changes, and at the end. */
void pieces_forget(struct pieces *pieces);

/* An observer's place in the stream. */
struct pieces_cursor {
	const struct feed_subject *subject;
	struct feed_position position; /* the caller advances it */
	void *transfer;                /* NULL: none is open */
};

struct pieces_next {
	struct feed_frame *frame; /* a reference for the caller; NULL: the position is up to date */
	struct feed_piece piece;
};

enum pieces_cost {
	PIECES_FREE, /* the result is known */
	PIECES_UNKNOWN,
	PIECES_LONG, /* a transfer of several pieces, which each observer reads for itself */
};
/* Of the next pieces_read(). */
enum pieces_cost pieces_cost(const struct pieces *pieces, const struct pieces_cursor *cursor);
/* The errors are those of the source. */
enum err pieces_read(struct pieces *pieces, struct pieces_cursor *cursor, struct pieces_next *ret_next);
void pieces_close(struct pieces *pieces, struct pieces_cursor *cursor);
