/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The file format of bbolt: pages, which make one B+ tree for each bucket. The root tree has the buckets.
 *
 * Sources: bbolt 1.3 to 1.5, internal/common/page.go, meta.go, bucket.go. Numbers are little-endian.
 *
 *   page      number (8 bytes), flags (2), count (2), overflow (4); then its elements, then keys and values
 *   element   of a leaf: flags, position, size of the key, size of the value (4 each);
 *             of a branch: position, size of the key (4 each), page (8). Positions count from the element
 *   bucket    the value of a leaf's element with the flag BOLT_IS_BUCKET: root page, sequence (8 each). Root page 0:
 *             the page follows, inside the value
 *   meta      pages 0 and 1. The valid one with the higher transaction counts
 *
 * No page says that it is free, so read a file from its root on.
 */
#pragma once

#include "base/buffer.h"
#include "store/backup/source/source.h"

enum {
	BOLT_HEAD_BYTES = 16,
	BOLT_ELEMENT_BYTES = 16,
	BOLT_BUCKET_BYTES = 16,
	BOLT_META_BYTES = 64, /* after the head of the page */
	BOLT_PAGE_BYTES_MIN = 1 << 10,
	BOLT_PAGE_BYTES_MAX = 1 << 20, /* pages are those of the machine, which are much smaller */
	BOLT_KEY_BYTES_MAX = 32 << 10, /* db.go: MaxKeySize */
	BOLT_PAGE_FIRST = 2,           /* after the metas */

	BOLT_IS_BRANCH = 1,
	BOLT_IS_LEAF = 2,
	BOLT_IS_META = 4,

	BOLT_IS_BUCKET = 1,
};

struct bolt_meta {
	uint32_t page_bytes;
	uint64_t root;  /* page of the root tree */
	uint64_t pages; /* in the file */
	uint64_t transaction;
};

struct bolt_head {
	uint64_t page;
	unsigned flags;
	uint32_t count, overflow; /* overflow: so many more pages belong to this one */
};

void bolt_write_head(const struct bolt_head *head, struct buffer *buffer);
struct bolt_head bolt_read_head(struct bytes page);

/* Both without the head of the page. Has no list of free pages: bbolt then searches for them. */
void bolt_write_meta(const struct bolt_meta *meta, struct buffer *buffer);
/* False: these bytes are no meta, or damaged. */
bool bolt_read_meta(struct bytes bytes, struct bolt_meta *ret_meta);

/* An open file. */
struct bolt {
	struct source *source; /* lent */
	struct bolt_meta meta;
};
/* Reads the metas. ERR_FORMAT_NEWER. Each error comes with the problem. */
enum err bolt_open(struct source *source, struct bolt *ret_bolt, struct problem *ret_problem);
/* Do the first bytes of a file say that it is one? */
bool bolt_is(struct bytes head);
