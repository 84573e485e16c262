/* SPDX-License-Identifier: Apache-2.0 */
/* All keys of a snapshot in memory, because the file has them by revision. Each costs about 100 bytes, and its own
 * size. */
#pragma once

#include "base/map.h"
#include "store/backup/etcd/bucket.h"
#include "store/backup/etcd/snapshot.pb-c.h"

struct index_version {
	struct bolt_place place; /* in the bucket of records */
	bool exists;             /* it is a record; otherwise a deletion, or nothing */
};

/* In the order of revisions. */
struct index_attributes {
	const Snapshot__Entry *entry; /* lent */
	struct index_attributes *next;
};

struct index_entry {
	struct bytes key;
	struct index_version newest;
	struct index_version compacted; /* the newest one at the compacted revision */
	bool is_made;                   /* for restores: the compacted revision has put it, or a stand-in */
	uint32_t value_bytes;           /* of the newest one, with its key */
	struct index_attributes *attributes, *last;
	const Snapshot__Entry *folder; /* the directory that is no key; NULL: none */
	struct index_entry *next;      /* with the same hash */
};

struct index {
	struct arena arena;
	struct map map; /* hash -> first entry */
	uint64_t seed;  /* nobody can prepare a file with many equal hashes */
	struct index_entry **entries;
	size_t count, capacity;
	bool is_sorted; /* the entries are in the order of keys */
};

void index_init(struct index *index);
void index_fini(struct index *index);
/* NULL: there is none. */
struct index_entry *index_find(const struct index *index, struct bytes key);
/* Finds it, or adds it with a copy of the key. */
struct index_entry *index_add(struct index *index, struct bytes key);
void index_attach(struct index *index, struct index_entry *entry, const Snapshot__Entry *attributes);
/* The position of the first entry that is not less than the key. Sorts the entries. */
size_t index_seek(struct index *index, struct bytes key);
