/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cache/reader.h"

#include "base/crc32c.h"
#include "fs/options.h"

void reader_init(struct reader *reader, struct account *account, uint64_t inode)
{
	*reader = (struct reader){.mutex = PTHREAD_MUTEX_INITIALIZER, .account = account, .inode = inode};
}

void reader_set_account(struct reader *reader, struct account *account)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&reader->mutex);
	reader->account = account;
}

static struct bytes reader_content(const struct reader *reader)
{
	return reader->content != NULL ? bytes_of(reader->content->data, reader->size) : BYTES_NONE;
}

static void reader_end(struct reader *reader)
{
	shared_content_unref(reader->content);
	reader->content = NULL;
	reader->active = reader->has_crc = false;
}

static bool reader_is_at(const struct reader *reader, size_t offset)
{
	return reader->active && offset != 0 &&
	       (offset == reader->next || (reader->may_repeat && offset == reader->last));
}

static void reader_keep(struct reader *reader, struct bytes content)
{
	reader_end(reader);
	if (content.size != 0 && content.size <= READER_BYTES_MAX)
		reader->content = shared_content_ref(reader->account, reader->inode, content);
	reader->active = content.size == 0 || reader->content != NULL;
	reader->size = content.size;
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
	if (reader->content && current.size > reader->size && bytes_have_prefix(current, reader_content(reader)))
		reader_keep(reader, current);
}

bool reader_continue(struct reader *reader, size_t offset, size_t size, struct arena *arena, struct bytes *ret_data)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&reader->mutex);
	bool goes_on = reader_is_at(reader, offset);
	if (goes_on) {
		*ret_data = arena_dup(arena, bytes_part(reader_content(reader), offset, size));
		reader->last = offset;
		reader->next = offset + ret_data->size;
		reader->may_repeat = false;
	}
	if (!goes_on || ret_data->size == 0)
		reader_end(reader);
	return goes_on;
}

void reader_begin(struct reader *reader, struct bytes content, size_t served)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&reader->mutex);
	reader_keep(reader, content);
	reader->last = 0;
	reader->next = served;
}

bool reader_describe(struct reader *reader, int64_t revision, Ledger__Reading *ret_reading)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&reader->mutex);
	if (reader->content != NULL && !reader->has_crc) {
		reader->crc = reader->content->crc;
		reader->revision = revision;
		reader->has_crc = true;
	}
	*ret_reading = (Ledger__Reading){.base = PROTO_BASE(ledger__reading),
	                                 .revision = reader->revision,
	                                 .size = reader->size,
	                                 .crc = reader->crc,
	                                 .last_offset = reader->last,
	                                 .next_offset = reader->next};
	return reader->active;
}

bool reader_recover(struct reader *reader, const Ledger__Reading *reading, struct bytes content)
{
	content = bytes_part(content, 0, reading->size);
	if (content.size != reading->size || crc32c(0, content) != reading->crc ||
	    reading->last_offset > reading->next_offset || reading->next_offset > content.size)
		return false;
	reader_begin(reader, content, reading->next_offset);
	reader->last = reading->last_offset;
	reader->may_repeat = true;
	return true;
}

bool reader_recover_end(struct reader *reader, const Ledger__Reading *reading)
{
	reader->size = reader->next = reading->size;
	reader->active = reading->next_offset == reading->size &&
	                 (reading->last_offset == 0 || reading->last_offset == reading->size);
	return reader->active;
}

void reader_stop(struct reader *reader)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&reader->mutex);
	reader_end(reader);
}
