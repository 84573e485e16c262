/* SPDX-License-Identifier: Apache-2.0 */
#include "store/backup/etcd/bolt.h"

#include "base/cursor.h"

enum {
	BOLT_VERSION = 2,
	BOLT_SUMMED_BYTES = 56, /* of the meta, before its checksum */
};
#define BOLT_MAGIC UINT32_C(0xED0CDAED)
#define BOLT_FREE_NONE UINT64_MAX

void bolt_write_head(const struct bolt_head *head, struct buffer *buffer)
{
	buffer_put_u64(buffer, head->page);
	buffer_put_u32(buffer, head->flags | head->count << 16);
	buffer_put_u32(buffer, head->overflow);
}

struct bolt_head bolt_read_head(struct bytes page)
{
	struct cursor cursor = cursor_over(page);
	struct bolt_head head = {.page = cursor_u64(&cursor)};
	uint32_t both = cursor_u32(&cursor);
	head.flags = both & 0xffff;
	head.count = both >> 16;
	head.overflow = cursor_u32(&cursor);
	return head;
}

/* FNV-1a, 64 bits. */
static uint64_t bolt_sum(struct bytes bytes)
{
	uint64_t sum = UINT64_C(0xcbf29ce484222325);
	for (size_t at = 0; at < bytes.size; at++)
		sum = (sum ^ bytes.data[at]) * UINT64_C(0x100000001b3);
	return sum;
}

void bolt_write_meta(const struct bolt_meta *meta, struct buffer *buffer)
{
	size_t start = buffer->size;
	buffer_put_u32(buffer, BOLT_MAGIC);
	buffer_put_u32(buffer, BOLT_VERSION);
	buffer_put_u32(buffer, meta->page_bytes);
	buffer_put_u32(buffer, 0);
	buffer_put_u64(buffer, meta->root);
	buffer_put_u64(buffer, 0);
	buffer_put_u64(buffer, BOLT_FREE_NONE);
	buffer_put_u64(buffer, meta->pages);
	buffer_put_u64(buffer, meta->transaction);
	buffer_put_u64(buffer, bolt_sum(bytes_from(buffer_bytes(buffer), start)));
}

bool bolt_read_meta(struct bytes bytes, struct bolt_meta *ret_meta)
{
	struct cursor cursor = cursor_over(bytes);
	struct bolt_meta meta = {0};
	uint32_t magic = cursor_u32(&cursor), version = cursor_u32(&cursor);
	meta.page_bytes = cursor_u32(&cursor);
	cursor_u32(&cursor);
	meta.root = cursor_u64(&cursor);
	cursor_u64(&cursor);
	cursor_u64(&cursor);
	meta.pages = cursor_u64(&cursor);
	meta.transaction = cursor_u64(&cursor);
	uint64_t sum = cursor_u64(&cursor);
	if (cursor.bad || magic != BOLT_MAGIC || version != BOLT_VERSION ||
	    sum != bolt_sum(bytes_of(bytes.data, BOLT_SUMMED_BYTES)))
		return false;
	bool is_power = meta.page_bytes != 0 && (meta.page_bytes & (meta.page_bytes - 1)) == 0;
	if (!is_power || meta.page_bytes < BOLT_PAGE_BYTES_MIN || meta.page_bytes > BOLT_PAGE_BYTES_MAX)
		return false;
	*ret_meta = meta;
	return true;
}

bool bolt_is(struct bytes head)
{
	struct cursor cursor = cursor_over(head);
	cursor_bytes(&cursor, BOLT_HEAD_BYTES);
	return cursor_u32(&cursor) == BOLT_MAGIC;
}

/* ---- opening ---- */

/* ERR_NOT_FOUND: there is no valid one. ERR_FORMAT_NEWER, ERR_IO. */
static enum err bolt_look(struct source *source, uint64_t offset, struct bolt_meta *ret_meta)
{
	uint8_t bytes[BOLT_HEAD_BYTES + BOLT_META_BYTES];
	enum err err = source_read(source, offset, bytes, sizeof bytes);
	if (err != ERR_OK)
		return err == ERR_CORRUPT ? ERR_NOT_FOUND : err;
	struct cursor cursor = cursor_over(bytes_of(bytes + BOLT_HEAD_BYTES, BOLT_META_BYTES));
	if (cursor_u32(&cursor) == BOLT_MAGIC && cursor_u32(&cursor) > BOLT_VERSION)
		return ERR_FORMAT_NEWER;
	bool is_valid = bolt_read_meta(bytes_of(bytes + BOLT_HEAD_BYTES, BOLT_META_BYTES), ret_meta);
	return is_valid ? ERR_OK : ERR_NOT_FOUND;
}

/* The second meta is a page after the first one. If that is damaged, the size of a page is unknown. */
static enum err bolt_find(struct source *source, struct bolt_meta *ret_meta)
{
	struct bolt_meta one, other;
	enum err err = bolt_look(source, 0, &one);
	if (err == ERR_OK) {
		enum err second = bolt_look(source, one.page_bytes, &other);
		*ret_meta = second == ERR_OK && other.transaction > one.transaction ? other : one;
		return ERR_OK;
	}
	for (uint64_t size = BOLT_PAGE_BYTES_MIN; err == ERR_NOT_FOUND && size <= BOLT_PAGE_BYTES_MAX; size *= 2)
		err = bolt_look(source, size, ret_meta);
	return err;
}

enum err bolt_open(struct source *source, struct bolt *ret_bolt, struct problem *ret_problem)
{
	struct bolt bolt = {.source = source};
	enum err err = bolt_find(source, &bolt.meta);
	if (err == ERR_FORMAT_NEWER)
		return problem_of(
		    err, ret_problem,
		    "the snapshot was written by a newer version of etcd, in an unsupported database format");
	if (err == ERR_NOT_FOUND)
		return problem_of(ERR_CORRUPT, ret_problem,
		                  "its first pages are damaged; copy it again, or use another snapshot");
	if (err != ERR_OK)
		return problem_of(err, ret_problem, "cannot read the backup: %s", err_text(err));
	if (bolt.meta.pages > source_size(source) / bolt.meta.page_bytes)
		return problem_of(ERR_CORRUPT, ret_problem,
		                  "its end is missing; copy it again, or use another snapshot");
	*ret_bolt = bolt;
	return ERR_OK;
}
