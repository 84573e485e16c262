/* SPDX-License-Identifier: Apache-2.0 */
/* Open files as bytes. After a takeover, a reader continues in the content that it began with, and a directory
 * listing at its position. */
#include <fcntl.h>
#include <stdlib.h>

#include "base/memory.h"
#include "fs/stage/stage.h"
#include "fs/restart/sections.h"
#include "base/buffer.h"
#include "base/cursor.h"

/* Thousands of handles can share one content, so it cannot be written for each of them. Beyond this many repeated
 * bytes, a reader refers to an earlier handle instead: its size is READER_SAME_AS plus that handle's number. It is
 * marked as inactive, so versions up to 0.6.0 let it read the current content. */
enum { READER_REPEATED_BYTES_MAX = 8 << 20 };
#define READER_SAME_AS (UINT64_C(1) << 62)

struct serialized {
	struct map first_handles; /* By the address of a shared content or listing. */
	size_t repeated_bytes;
};

/* Returns the earlier handle that shares the object, or NULL if this one is the first. */
static const struct handle *serialized_add(struct serialized *serialized, const void *object, struct handle *handle)
{
	const struct handle *first = map_find(&serialized->first_handles, (uintptr_t)object);
	if (first == NULL)
		map_set(&serialized->first_handles, (uintptr_t)object, handle);
	return first;
}

static void reader_save(struct handle *handle, struct serialized *serialized, struct buffer *buffer)
{
	const struct reader *reader = &handle->reader;
	const struct handle *first = reader->content ? serialized_add(serialized, reader->content, handle) : NULL;
	serialized->repeated_bytes += first != NULL ? reader->size : 0;
	bool refers = first != NULL && serialized->repeated_bytes > READER_REPEATED_BYTES_MAX;
	buffer_put_u8(buffer, reader->active && !refers);
	buffer_put_varint(buffer, refers ? READER_SAME_AS + first->number : reader->size);
	buffer_put_varint(buffer, reader->next);
	buffer_put_sized(buffer,
	                 reader->content && !refers ? bytes_of(reader->content->data, reader->size) : BYTES_NONE);
}

static bool reader_load(struct fs *fs, struct handle *handle, struct cursor *cursor)
{
	struct reader *reader = &handle->reader;
	reader->active = cursor_u8(cursor) != 0;
	uint64_t size = cursor_varint(cursor);
	reader->size = size;
	reader->next = cursor_varint(cursor);
	struct bytes content = cursor_sized(cursor);
	const struct handle *first = size > READER_SAME_AS ? map_find(&fs->handles, size - READER_SAME_AS) : NULL;
	if (first != NULL && first->node == handle->node && first->reader.content != NULL &&
	    reader->next <= first->reader.size) {
		reader->content = shared_content_dup(first->reader.content);
		reader->size = first->reader.size;
		reader->active = true;
	} else if (content.size != 0) {
		reader->content = shared_content_ref(reader->account, reader->inode, content);
	}
	return !cursor->bad && (content.size == reader->size || content.size == 0) &&
	       (!reader->active || reader->content != NULL || reader->next >= reader->size);
}

static void listing_save(struct listing *listing, struct buffer *buffer)
{
	buffer_put_varint(buffer, listing->count);
	for (size_t i = 0; i < listing->count; i++) {
		const struct listing_place *place = &listing->places[i];
		buffer_put_sized(buffer, bytes_of(listing->names + place->start, place->size));
		buffer_put_u8(buffer, place->is_directory);
	}
}

static bool listing_load(struct listing *listing, struct cursor *cursor)
{
	uint64_t count = cursor_varint(cursor);
	for (; !cursor->bad && count != 0; count--) {
		struct bytes segment = cursor_sized(cursor);
		listing_number(listing, segment, cursor_u8(cursor) != 0);
	}
	return !cursor->bad;
}

/* See authors.h, and `replacing` and `emptier` in stage.h. Older daemons ignore the bits that they do not know. */
enum {
	HANDLE_WRITABLE = 1,
	HANDLE_NO_SPACE = 2,
	HANDLE_TOO_LARGE = 4,
	HANDLE_LOST = 8,
	HANDLE_WROTE = 16,
	HANDLE_REPLACING = 32,
	HANDLE_EMPTIER = 64,
	/* The first two bits make older daemons refuse its writes, too. */
	HANDLE_IS_BROKEN = HANDLE_WRITABLE | HANDLE_NO_SPACE | 128,
};

static uint8_t handle_writing(const struct handle *handle)
{
	if (handle->state == HANDLE_BROKEN)
		return HANDLE_IS_BROKEN;
	if (!handle->writable)
		return handle->state == HANDLE_DORMANT ? HANDLE_WRITABLE : 0;
	struct author author = authors_get(&handle->stage->authors, handle->number);
	return HANDLE_WRITABLE | (author.refused == VERDICT_NO_SPACE ? HANDLE_NO_SPACE : 0) |
	       (author.refused == VERDICT_TOO_LARGE ? HANDLE_TOO_LARGE : 0) | (author.lost ? HANDLE_LOST : 0) |
	       (author.writes ? HANDLE_WROTE : 0) |
	       (handle->stage->replacing == handle->number ? HANDLE_REPLACING : 0) |
	       (handle->stage->unsaved.emptier == handle->number ? HANDLE_EMPTIER : 0);
}

static void handle_load_author(struct handle *handle, uint8_t writing)
{
	struct author author = {
	    .handle = handle->number, .lost = writing & HANDLE_LOST, .writes = writing & HANDLE_WROTE};
	if (writing & HANDLE_NO_SPACE)
		author.refused = VERDICT_NO_SPACE;
	else if (writing & HANDLE_TOO_LARGE)
		author.refused = VERDICT_TOO_LARGE;
	if (writing & HANDLE_REPLACING)
		handle->stage->replacing = handle->number;
	if (writing & HANDLE_EMPTIER)
		handle->stage->unsaved.emptier = handle->number;
	if (writing & ~(HANDLE_WRITABLE | HANDLE_REPLACING | HANDLE_EMPTIER))
		authors_set(&handle->stage->authors, author);
	stage_record_locked(handle->stage);
}

static void handle_save(struct handle *handle, struct serialized *serialized, struct buffer *buffer)
{
	buffer_put_varint(buffer, handle->number);
	buffer_put_u8(buffer, (uint8_t)handle->kind);
	buffer_put_u64(buffer, handle->node ? node_id(handle->node) : 0);
	buffer_put_u8(buffer, handle_writing(handle));
	buffer_put_u8(buffer, handle->append);
	buffer_put_u8(buffer, handle->past_cache);
	buffer_put_u8(buffer, handle->in_pieces);
	switch (handle->kind) {
	case HANDLE_FILE:
		reader_save(handle, serialized, buffer);
		break;
	case HANDLE_DIRECTORY:
		buffer_put_u8(buffer, handle_shares_listing(handle));
		if (serialized_add(serialized, handle->listing, handle) == NULL)
			listing_save(handle->listing, buffer);
		else
			buffer_put_varint(buffer, 0); /* no further positions */
		break;
	case HANDLE_VIRTUAL:
		buffer_put_sized(buffer, handle->content);
		break;
	}
}

void handle_save_all(struct fs *fs, struct buffer *buffer)
{
	uint64_t number;
	void *handle;
	struct serialized serialized = {0};
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&fs->handles_mutex);
	buffer_put_varint(buffer, fs->handles_given);
	buffer_put_varint(buffer, fs->handles.count);
	for (size_t at = 0; map_next(&fs->handles, &at, &number, &handle);)
		handle_save(handle, &serialized, buffer);
	map_fini(&serialized.first_handles);
}

struct handle *handle_reopen(struct fs *fs, enum handle_kind kind, struct node *node, int flags)
{
	switch (kind) {
	case HANDLE_FILE:
		return node ? handle_new_file(fs, node, flags) : NULL;
	case HANDLE_DIRECTORY:
		return handle_new_directory(fs, node);
	case HANDLE_VIRTUAL:
		return handle_new_virtual(fs);
	}
	return NULL;
}

static bool handle_load(struct fs *fs, struct cursor *cursor)
{
	uint64_t number = cursor_varint(cursor);
	enum handle_kind kind = cursor_u8(cursor);
	uint64_t id = cursor_u64(cursor);
	uint8_t writing = cursor_u8(cursor);
	int flags = writing != 0 && writing != HANDLE_IS_BROKEN ? O_WRONLY : O_RDONLY;
	flags |= cursor_u8(cursor) != 0 ? O_APPEND : 0;
	bool past_cache = cursor_u8(cursor) != 0, in_pieces = cursor_u8(cursor) != 0;
	if (cursor->bad || number == 0 || map_find(&fs->handles, number))
		return false;
	struct node *node = id != 0 ? node_find(fs->nodes, id) : NULL;
	fs->handles_given = number - 1;
	struct handle *handle = (id != 0) == (node != NULL) ? handle_reopen(fs, kind, node, flags) : NULL;
	node_unpin(fs->nodes, node);
	if (!handle)
		return false;
	if (writing == HANDLE_IS_BROKEN)
		handle_set_state(fs, handle, HANDLE_BROKEN);
	else if (handle->stage)
		handle_load_author(handle, writing);
	handle->past_cache = past_cache;
	handle->in_pieces = in_pieces;
	if (kind == HANDLE_FILE) {
		bool is_whole = reader_load(fs, handle, cursor);
		if (is_whole)
			handle_record_reader(fs, handle, node_table_revision(fs->nodes));
		return is_whole;
	}
	if (kind == HANDLE_DIRECTORY) {
		if (cursor_u8(cursor) != 0 && node)
			handle_share_listing(fs, handle);
		bool is_whole = listing_load(handle->listing, cursor);
		handle_record_listing(fs, handle);
		return is_whole;
	}
	handle->content = arena_dup(&handle->arena, cursor_sized(cursor));
	return !cursor->bad;
}

enum err handle_load_all(struct fs *fs, struct cursor *cursor)
{
	uint64_t given = cursor_varint(cursor);
	for (uint64_t count = cursor_varint(cursor); count != 0; count--)
		if (!handle_load(fs, cursor))
			return ERR_CORRUPT;
	fs->handles_given = given;
	return ERR_OK;
}
