/* SPDX-License-Identifier: Apache-2.0 */
/* A file or directory as etcfs sync sees it, with what is known about who else may have created it or may change it. */
#pragma once

#include "store/subtree/tree.h"

struct synced_key {
	struct kv_record record; /* mod_revision 0: a directory without a marker */
	struct attr attr;        /* mode 0: it does not exist */
	bool is_shared;          /* etcd's clients may change or delete it, whatever its permissions say */
};

/* Borrows from the record, which has only its key for a directory without a marker. */
enum err synced_key_of(struct kv_view *view, const struct kv_record *record, struct synced_key *ret_key);
/* The key at a revision, also if it does not exist. */
enum err synced_key_at(struct kv_view *view, struct bytes key, int64_t revision, struct arena *arena,
                       struct synced_key *ret_key);
/* Whether it exists, and is root's alone. */
bool synced_key_is_trusted(const struct synced_key *key);
/* "/a/" for "/a", and the reverse: the store can have both, but a filesystem cannot. */
struct bytes synced_key_twin(struct bytes key, struct arena *arena);
