/* SPDX-License-Identifier: Apache-2.0 */
/* Writes a snapshot page by page: the metas, the pages of the layout, the page with the buckets, and the digest. */
#include <openssl/evp.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/crypto.h"
#include "base/memory.h"
#include "store/backup/etcd/etcd.h"
#include "store/backup/etcd/gather.h"

enum {
	WRITER_VALUE_BYTES = 16 << 10, /* of a value larger than a page, at once */
	/* A piece ends after the page or the part of a value that reaches this size. */
	WRITER_PIECE_BYTES = BACKUP_PIECE_BYTES - WRITER_VALUE_BYTES - 2 * LAYOUT_PAGE_BYTES,
	WRITER_DIGEST_BYTES = 32,
};

struct etcd_writer {
	struct backup_wish wish;
	struct heap heap;
	struct layout layout;
	struct gather *gather; /* NULL: everything is gathered */
	size_t next_node;
	/* The rest of a value that is larger than a page, and of its last page. */
	uint64_t value_offset, value_left, empty_left;
	EVP_MD_CTX *digest;
	uint64_t done, total; /* without the digest */
};

struct writer_sizes {
	uint32_t key, value;
};

enum err etcd_writer_new(struct kv_view *view, const struct backup_wish *wish, struct etcd_writer **ret_writer)
{
	struct etcd_writer *writer = memory_new(sizeof *writer);
	writer->wish = *wish;
	writer->digest = EVP_MD_CTX_new();
	crypto_require(writer->digest != NULL && EVP_DigestInit_ex(writer->digest, EVP_sha256(), NULL) == 1, "SHA-256");
	enum err err = heap_open(&writer->heap, wish->spool);
	if (err == ERR_OK) {
		writer->gather = gather_new(view, &writer->wish, &writer->heap, &writer->layout);
		*ret_writer = writer;
	} else {
		etcd_writer_free(writer);
	}
	return err;
}

void etcd_writer_free(struct etcd_writer *writer)
{
	if (writer == NULL)
		return;
	gather_free(writer->gather);
	layout_fini(&writer->layout);
	heap_close(&writer->heap);
	EVP_MD_CTX_free(writer->digest);
	free(writer);
}

/* ---- pages ---- */

/* Appends zeros until the page has this size. */
static void writer_fill(struct buffer *page, size_t size)
{
	uint8_t *room;
	enum err err = buffer_extend(page, size - page->size, &room);
	check(err == ERR_OK);
	memset(room, 0, (size_t)(page->data + page->size - room));
}

static void writer_metas(const struct layout *layout, struct buffer *page)
{
	struct bolt_meta meta = {.page_bytes = LAYOUT_PAGE_BYTES, .root = layout->pages - 1, .pages = layout->pages};
	for (uint64_t at = 0; at < BOLT_PAGE_FIRST; at++) {
		meta.transaction = at;
		bolt_write_head(&(struct bolt_head){.page = at, .flags = BOLT_IS_META}, page);
		bolt_write_meta(&meta, page);
		writer_fill(page, (at + 1) * LAYOUT_PAGE_BYTES);
	}
}

/* Appends an element whose key and value begin at `position`, and moves that to the next ones. */
static void writer_leaf_element(struct buffer *page, uint32_t flags, uint32_t *position, struct writer_sizes sizes)
{
	uint32_t start = (uint32_t)page->size;
	buffer_put_u32(page, flags);
	buffer_put_u32(page, *position - start);
	buffer_put_u32(page, sizes.key);
	buffer_put_u32(page, sizes.value);
	*position += sizes.key + sizes.value;
}

static enum err writer_key(const struct etcd_writer *writer, const struct layout_item *item, struct buffer *page)
{
	uint8_t *room;
	enum err err = buffer_extend(page, item->key_bytes, &room);
	check(err == ERR_OK);
	if (item->revision == 0)
		return heap_read(&writer->heap, item->offset, room, item->key_bytes);
	layout_revision(item->revision, item->order, room);
	if (item->is_deletion)
		room[LAYOUT_REVISION_BYTES] = 't';
	return ERR_OK;
}

static uint64_t writer_value_offset(const struct layout_item *item)
{
	return item->offset + (item->revision == 0 ? item->key_bytes : 0);
}

static enum err writer_items(struct etcd_writer *writer, const struct layout_node *node, struct buffer *page)
{
	const struct layout_item *items = node->bucket->items + node->first;
	uint32_t position = BOLT_HEAD_BYTES + node->count * BOLT_ELEMENT_BYTES;
	enum err err = ERR_OK;
	for (uint32_t at = 0; at < node->count; at++)
		writer_leaf_element(page, 0, &position,
		                    (struct writer_sizes){items[at].key_bytes, items[at].value_bytes});
	for (uint32_t at = 0; err == ERR_OK && at < node->count; at++) {
		uint8_t *room;
		err = writer_key(writer, &items[at], page);
		if (err != ERR_OK || node->pages > 1)
			break;
		err = buffer_extend(page, items[at].value_bytes, &room);
		if (err == ERR_OK)
			err = heap_read(&writer->heap, writer_value_offset(&items[at]), room, items[at].value_bytes);
	}
	if (node->pages > 1) {
		writer->value_offset = writer_value_offset(items);
		writer->value_left = items->value_bytes;
		writer->empty_left = node->pages * LAYOUT_PAGE_BYTES - page->size - items->value_bytes;
	}
	return err;
}

static enum err writer_children(struct etcd_writer *writer, const struct layout_node *node, struct buffer *page)
{
	const struct layout_node *children = writer->layout.nodes + node->first;
	const struct layout_item *items = node->bucket->items;
	uint32_t position = BOLT_HEAD_BYTES + node->count * BOLT_ELEMENT_BYTES;
	enum err err = ERR_OK;
	for (uint32_t at = 0; at < node->count; at++) {
		uint32_t key_bytes = items[children[at].lead].key_bytes, start = (uint32_t)page->size;
		buffer_put_u32(page, position - start);
		buffer_put_u32(page, key_bytes);
		buffer_put_u64(page, children[at].page);
		position += key_bytes;
	}
	for (uint32_t at = 0; err == ERR_OK && at < node->count; at++)
		err = writer_key(writer, &items[children[at].lead], page);
	return err;
}

static enum err writer_node(struct etcd_writer *writer, const struct layout_node *node, struct buffer *page)
{
	const struct bolt_head head = {.page = node->page,
	                               .flags = node->is_branch ? BOLT_IS_BRANCH : BOLT_IS_LEAF,
	                               .count = node->count,
	                               .overflow = (uint32_t)node->pages - 1};
	bolt_write_head(&head, page);
	enum err err = node->is_branch ? writer_children(writer, node, page) : writer_items(writer, node, page);
	if (err == ERR_OK && writer->value_left == 0)
		writer_fill(page, node->pages * LAYOUT_PAGE_BYTES);
	return err;
}

/* The root tree has only one page. */
static void writer_buckets(const struct layout *layout, struct buffer *page)
{
	uint32_t count = (uint32_t)layout->bucket_count, position = BOLT_HEAD_BYTES + count * BOLT_ELEMENT_BYTES;
	bolt_write_head(&(struct bolt_head){.page = layout->pages - 1, .flags = BOLT_IS_LEAF, .count = count}, page);
	for (uint32_t at = 0; at < count; at++) {
		uint32_t name_bytes = (uint32_t)strlen(layout->buckets[at].name);
		writer_leaf_element(page, BOLT_IS_BUCKET, &position,
		                    (struct writer_sizes){name_bytes, BOLT_BUCKET_BYTES});
	}
	for (uint32_t at = 0; at < count; at++) {
		buffer_put(page, bytes_of_string(layout->buckets[at].name));
		buffer_put_u64(page, layout->buckets[at].root);
		buffer_put_u64(page, 0);
	}
	writer_fill(page, LAYOUT_PAGE_BYTES);
}

/* ---- the file ---- */

/* More of a value that is larger than a page. */
static enum err writer_value(struct etcd_writer *writer, struct buffer *buffer)
{
	uint8_t *room;
	size_t size = writer->value_left < WRITER_VALUE_BYTES ? (size_t)writer->value_left : WRITER_VALUE_BYTES;
	enum err err = buffer_extend(buffer, size, &room);
	if (err == ERR_OK)
		err = heap_read(&writer->heap, writer->value_offset, room, size);
	writer->value_offset += size;
	writer->value_left -= size;
	if (err != ERR_OK || writer->value_left > 0)
		return err;
	err = buffer_extend(buffer, writer->empty_left, &room);
	if (err == ERR_OK)
		memset(room, 0, writer->empty_left);
	return err;
}

static enum err writer_page(struct etcd_writer *writer, struct buffer *buffer)
{
	AUTO_BUFFER struct buffer page;
	enum err err = ERR_OK;
	buffer_init(&page, BOLT_PAGE_FIRST * LAYOUT_PAGE_BYTES);
	if (writer->done == 0)
		writer_metas(&writer->layout, &page);
	else if (writer->next_node < writer->layout.count)
		err = writer_node(writer, &writer->layout.nodes[writer->next_node++], &page);
	else
		writer_buckets(&writer->layout, &page);
	return err == ERR_OK ? buffer_append(buffer, buffer_bytes(&page)) : err;
}

static enum err writer_prepare(struct etcd_writer *writer)
{
	bool is_done = false;
	enum err err = gather_step(writer->gather, &is_done);
	if (err == ERR_OK && is_done) {
		gather_free(writer->gather);
		writer->gather = NULL;
		writer->total = writer->layout.pages * LAYOUT_PAGE_BYTES;
	}
	return err;
}

static enum err writer_end(struct etcd_writer *writer, struct buffer *buffer)
{
	uint8_t digest[EVP_MAX_MD_SIZE];
	crypto_require(EVP_DigestFinal_ex(writer->digest, digest, NULL) == 1, "SHA-256");
	return buffer_append(buffer, bytes_of(digest, WRITER_DIGEST_BYTES));
}

enum err etcd_writer_next(struct etcd_writer *writer, struct buffer *buffer, bool *ret_done)
{
	*ret_done = false;
	if (writer->gather != NULL)
		return writer_prepare(writer);
	enum err err = ERR_OK;
	size_t begun = buffer->size;
	while (err == ERR_OK && writer->done < writer->total && buffer->size - begun < WRITER_PIECE_BYTES) {
		size_t had = buffer->size;
		err = writer->value_left > 0 ? writer_value(writer, buffer) : writer_page(writer, buffer);
		writer->done += buffer->size - had;
	}
	if (err != ERR_OK)
		return err;
	crypto_require(EVP_DigestUpdate(writer->digest, buffer->data + begun, buffer->size - begun) == 1, "SHA-256");
	if (writer->done < writer->total)
		return ERR_OK;
	*ret_done = true;
	return writer_end(writer, buffer);
}

struct backup_progress etcd_writer_progress(const struct etcd_writer *writer)
{
	if (writer->gather != NULL)
		return (struct backup_progress){0, 1};
	uint64_t end = writer->total + WRITER_DIGEST_BYTES;
	return (struct backup_progress){writer->done < writer->total ? writer->done : end, end};
}
