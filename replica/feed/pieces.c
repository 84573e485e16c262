/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/feed/pieces.h"

#include <stdlib.h>

#include "base/bug.h"
#include "base/crc32c.h"
#include "base/memory.h"

enum { PIECES_KNOWN_MAX = 16384 };

struct known {
	struct feed_subject subject;
	struct feed_position from;
	bool is_long;
	struct pieces_next next; /* unless it is long */
};

/* Takes the buffer. */
static struct feed_frame *pieces_frame_of(struct pieces *pieces, struct buffer bytes)
{
	struct feed_frame frame = {.references = 1, .bytes = bytes};
	pieces->size_bytes += bytes.size;
	return memory_dup(&frame, sizeof frame);
}

struct feed_frame *pieces_frame_new(struct pieces *pieces, const struct feed_message *message)
{
	struct buffer bytes;
	buffer_init(&bytes, FEED_FRAME_BYTES_MAX);
	feed_message_put(&bytes, message);
	return pieces_frame_of(pieces, bytes);
}

void pieces_frame_unref(struct pieces *pieces, struct feed_frame *frame)
{
	if (frame == NULL || --frame->references != 0)
		return;
	pieces->size_bytes -= frame->bytes.size;
	buffer_fini(&frame->bytes);
	free(frame);
}

void pieces_forget(struct pieces *pieces)
{
	uint64_t key;
	void *value;
	for (size_t at = 0; map_next(&pieces->known, &at, &key, &value);) {
		struct known *known = value;
		pieces_frame_unref(pieces, known->next.frame);
		free(known);
	}
	map_fini(&pieces->known);
	map_init(&pieces->known);
}

static uint64_t cursor_key(const struct pieces_cursor *cursor)
{
	uint32_t subject = crc32c(cursor->subject->is_relay, bytes_of_string(cursor->subject->profile));
	if (HAS_BUG(FEED_SHARED_BY_ALL))
		subject = 0;
	return (uint64_t)crc32c(subject, bytes_of(&cursor->position, sizeof cursor->position)) + 1;
}

static const struct known *pieces_find(const struct pieces *pieces, const struct pieces_cursor *cursor)
{
	const struct known *known = map_find(&pieces->known, cursor_key(cursor));
	if (known == NULL || memcmp(&known->from, &cursor->position, sizeof known->from) != 0)
		return NULL;
	return feed_subject_equal(&known->subject, cursor->subject) || HAS_BUG(FEED_SHARED_BY_ALL) ? known : NULL;
}

static struct pieces_next next_ref(const struct pieces_next *next)
{
	if (next->frame != NULL)
		next->frame->references++;
	return *next;
}

static void pieces_remember(struct pieces *pieces, const struct pieces_cursor *cursor, const struct pieces_next *first)
{
	uint64_t key = cursor_key(cursor);
	if (pieces->known.count == PIECES_KNOWN_MAX || map_find(&pieces->known, key) != NULL)
		return;
	struct known known = {
	    .subject = *cursor->subject, .from = cursor->position, .is_long = cursor->transfer != NULL};
	if (!known.is_long)
		known.next = next_ref(first);
	map_set(&pieces->known, key, memory_dup(&known, sizeof known));
}

enum pieces_cost pieces_cost(const struct pieces *pieces, const struct pieces_cursor *cursor)
{
	if (cursor->transfer != NULL)
		return PIECES_LONG;
	const struct known *known = pieces_find(pieces, cursor);
	if (known == NULL)
		return PIECES_UNKNOWN;
	return known->is_long ? PIECES_LONG : PIECES_FREE;
}

void pieces_close(struct pieces *pieces, struct pieces_cursor *cursor)
{
	if (cursor->transfer != NULL)
		pieces->source->close(cursor->transfer);
	cursor->transfer = NULL;
}

static enum err pieces_continue(struct pieces *pieces, struct pieces_cursor *cursor, struct pieces_next *ret_next)
{
	struct feed_piece piece = {0};
	struct buffer bytes;
	buffer_init(&bytes, FEED_HEADER_BYTES + FEED_PIECE_BYTES_MAX);
	size_t start = feed_message_begin(&bytes);
	enum err err = pieces->source->read(cursor->transfer, &bytes, &piece);
	if (err != ERR_OK || piece.is_last)
		pieces_close(pieces, cursor);
	if (err != ERR_OK) {
		buffer_fini(&bytes);
		return err == ERR_CONFLICT ? err : ERR_IO;
	}
	bytes.size_max = FEED_FRAME_BYTES_MAX;
	feed_message_end(&bytes, start, &(struct feed_message){.kind = FEED_PIECE, .is_last = piece.is_last});
	*ret_next = (struct pieces_next){pieces_frame_of(pieces, bytes), piece};
	return ERR_OK;
}

enum err pieces_read(struct pieces *pieces, struct pieces_cursor *cursor, struct pieces_next *ret_next)
{
	if (cursor->transfer != NULL)
		return pieces_continue(pieces, cursor, ret_next);
	const struct known *known = pieces_find(pieces, cursor);
	if (known != NULL && !known->is_long) {
		*ret_next = next_ref(&known->next);
		return ERR_OK;
	}
	struct pieces_next next = {0};
	enum err err = pieces->source->open(pieces->source->argument, cursor->subject, &cursor->position,
	                                    pieces->to_revision, &cursor->transfer);
	if (err == ERR_OK && cursor->transfer != NULL)
		err = pieces_continue(pieces, cursor, &next);
	if (err != ERR_OK)
		return err;
	pieces_remember(pieces, cursor, &next);
	*ret_next = next;
	return ERR_OK;
}
