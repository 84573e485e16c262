/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a key costs. Each prefix of a key that ends in '/' is a directory, and has a row under its full name. A key of
 * 8,000 bytes can therefore make 16 MB of rows, so limits must count a key with all its prefixes. ON_ANY_THREAD
 */
#pragma once

#include "store/kv.h"

enum {
	WEIGHT_DIRECTORY_BYTES = 128, /* the memory of a directory that is being changed, apart from its name */
	/* For the directories that one revision creates or removes. The deepest key needs about a quarter of this. */
	WEIGHT_REVISION_MAX = 64 << 20,
};

/* The total size of the key's prefixes. */
size_t weight_of_prefixes(struct bytes key);
/* What a record counts for kv_stats.value_bytes, and so for the quota. */
size_t weight_of_record(const struct kv_record *record, enum kv_cluster_version version);

/* The weight of the directories of several keys. Those that a key shares with the one before it count once, so the sum
 * is exact for keys in order, and otherwise too high. All zero: there are no keys yet. */
struct weight {
	size_t bytes;
	struct bytes last; /* lent until the next key */
};
void weight_add(struct weight *weight, struct bytes key);
/* The same for a single key. */
size_t weight_of_directories(struct bytes key);

/* The same for the keys that a transaction puts or links, in either branch. */
size_t weight_of_puts(const struct kv_txn *txn);
/* The same for all keys that it names. */
size_t weight_of_txn(const struct kv_txn *txn);
