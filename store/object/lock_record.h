/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The locks of one node on one object, as the cluster stores them. There is a key for each node and object, on the
 * node's lease. All keys for one object make one range.
 *
 * Key: "\0etcfs.lock." OBJECT "." LEASE, both as 16 hexadecimal digits. It is not below any root key, so no mount shows
 * it. Value: version 1; the member, 8 bytes; the object's key when it was locked, sized; then for each lock: kind and
 * mode, a byte each; varints owner, start, last, wait, revision and pid; the command, sized. Revision 0 means the
 * revision of the record itself. A newer version is refused.
 */
#pragma once

#include "base/err.h"
#include "store/kv.h"
#include "store/object/lock_set.h"

enum {
	LOCKS_PER_RECORD_MAX = 4096
}; /* of one node on one object; a record with this many uses a quarter of the smallest size limit of a value */

struct lock_record {
	uint64_t object;
	int64_t lease;
	uint64_t member;
	struct bytes path; /* the object's key */
	struct lock_set set;
	int64_t revision; /* mod_revision */
};

struct bytes lock_key(uint64_t object, int64_t lease, struct arena *arena);
/* The keys of all nodes for an object; 0: for all objects. */
struct kv_range lock_keys(uint64_t object, struct arena *arena);
/* False: it is not the key of a lock record. */
bool lock_key_parse(struct bytes key, uint64_t *ret_object, int64_t *ret_lease);

struct bytes lock_record_encode(const struct lock_record *record, struct arena *arena);
/* Fills in the revisions; path borrows. A record that is not on the lease of its key locks nothing, because its
 * locks would never be released. ERR_CORRUPT, ERR_FORMAT_NEWER. */
enum err lock_record_decode(const struct kv_record *encoded, struct arena *arena, struct lock_record *ret_record);

struct lock_records {
	struct lock_record *records;
	size_t count;
};
/* Reads all locks on an object; 0: on all objects. An unreadable record is an error (ERR_CORRUPT, ERR_FORMAT_NEWER),
 * because it may lock anything. ERR_LIMIT: there are more than `max` records. `max` must not be 0. */
enum err lock_records_read(struct kv_view *view, uint64_t object, size_t max, struct arena *arena,
                           struct lock_records *ret_records);
