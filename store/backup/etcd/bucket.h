/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the buckets of a bbolt file in the order of their keys.
 *
 * The file may claim anything. So nobody reads more pages than the file has, and keys must ascend. All functions can
 * return ERR_CORRUPT and ERR_IO.
 */
#pragma once

#include "base/arena.h"
#include "store/backup/etcd/bolt.h"

/* Where an item is, to read its value later. */
struct bolt_place {
	uint64_t page;
	uint32_t index;
};

struct bolt_item {
	struct bolt_place place;
	struct bytes key; /* lent until the next call */
	uint32_t value_bytes;
	bool is_bucket;
};

/* A position in a bucket. */
struct bucket;
/* Before the first item. The bolt is lent until bucket_close(). A bucket that does not exist is empty. */
enum err bucket_open(const struct bolt *bolt, const char *name, struct bucket **ret_bucket);
void bucket_close(struct bucket *bucket); /* may be NULL */
/* ERR_NOT_FOUND: there are no more. */
enum err bucket_next(struct bucket *bucket, struct bolt_item *ret_item);
/* The value of the last item. ERR_TOO_LARGE: no record here can have this size. */
enum err bucket_value(struct bucket *bucket, struct arena *arena, struct bytes *ret_value);
/* The value of an item that bucket_next() has returned before, for this position or another one. */
enum err bucket_value_at(struct bucket *bucket, struct bolt_place place, struct arena *arena, struct bytes *ret_value);
