/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cache/reader.h"

#include <stdlib.h>

#include "base/memory.h"
#include "fs/options.h"

static void reader_end(struct reader *reader)
{
	free(reader->content);
	reader->content = NULL;
	reader->active = false;
}

static bool reader_is_at(const struct reader *reader, size_t offset)
{
	return reader->active && offset == reader->next && offset != 0;
}

static void reader_keep(struct reader *reader, struct bytes content)
{
	reader_end(reader);
	reader->active = content.size <= READER_BYTES_MAX;
	reader->size = content.size;
	if (reader->active && content.size != 0)
		reader->content = memory_dup(content.data, content.size);
}

enum reader_reach reader_reach(struct reader *reader, size_t offset, size_t size)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&reader->mutex);
	if (!reader_is_at(reader, offset))
		return READER_ELSEWHERE;
	return size <= reader->size - offset ? READER_INSIDE : READER_BEYOND;
}

void reader_grow(struct reader *reader, struct bytes current)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&reader->mutex);
	if (reader->content && current.size > reader->size &&
	    bytes_have_prefix(current, bytes_of(reader->content, reader->size)))
		reader_keep(reader, current);
}

bool reader_continue(struct reader *reader, size_t offset, size_t size, struct arena *arena, struct bytes *ret_data)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&reader->mutex);
	bool goes_on = reader_is_at(reader, offset);
	if (goes_on) {
		*ret_data = arena_dup(arena, bytes_part(bytes_of(reader->content, reader->size), offset, size));
		reader->next += ret_data->size;
	}
	if (!goes_on || ret_data->size == 0)
		reader_end(reader);
	return goes_on;
}

void reader_begin(struct reader *reader, struct bytes content, size_t served)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&reader->mutex);
	reader_keep(reader, content);
	reader->next = served;
}

void reader_stop(struct reader *reader)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&reader->mutex);
	reader_end(reader);
}
