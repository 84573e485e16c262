/* SPDX-License-Identifier: Apache-2.0 */
/* A page of a bbolt file, with its elements. Keys and values are read when somebody asks. */
#pragma once

#include "store/backup/etcd/bucket.h"

struct page {
	const struct bolt *bolt;
	uint64_t id;    /* 0: all of it is in `loaded` */
	uint64_t bytes; /* with all its overflow */
	struct bolt_head head;
	struct buffer loaded; /* its beginning: at least all elements */
	struct buffer key;    /* the last key that is not in `loaded` */
};

struct page_element {
	uint64_t child; /* of a branch */
	unsigned flags; /* of a leaf */
	uint64_t key_position;
	uint32_t key_bytes, value_bytes;
};

void page_init(struct page *page, const struct bolt *bolt);
void page_fini(struct page *page);
/* ERR_CORRUPT, ERR_IO, as below. */
enum err page_load(struct page *page, uint64_t id);
/* A page inside the value of a bucket. */
enum err page_load_inline(struct page *page, struct bytes bytes);
bool page_is_branch(const struct page *page);
/* `index` is below head.count. */
enum err page_element(const struct page *page, uint32_t index, struct page_element *ret_element);
/* Lent until the next call. */
enum err page_key(struct page *page, const struct page_element *element, struct bytes *ret_key);
/* Also ERR_TOO_LARGE: no record here can have this size. */
enum err page_value(const struct page *page, const struct page_element *element, struct arena *arena,
                    struct bytes *ret_value);
