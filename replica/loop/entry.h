/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Entries of the log in memory. The payload is a reference-counted blob, so the raft, log and apply roles share it
 * without a copy. A window of the newest entries saves reads from disk for sending and applying.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "raft/raft.h"

struct blob {
	atomic_uint refs;
	uint32_t size;
	[[gnu::counted_by(size)]] uint8_t data[];
};

struct blob *blob_new(struct bytes content);
struct blob *blob_ref(struct blob *blob);
void blob_unref(struct blob *blob); /* NULL is allowed */
struct bytes blob_bytes(const struct blob *blob);

struct entry {
	uint64_t index, term;
	int64_t time_ns;
	enum raft_entry_kind kind;
	struct blob *blob; /* the holder of the entry has one reference; NULL: empty */
};

struct bytes entry_payload(const struct entry *entry);

/*
 * The window: consecutive entries that end with the newest one. It always includes the entries that are not durable
 * yet, and the newest durable ones that fit into its limits. Owned by the raft role.
 */
enum {
	/* Of durable entries. Members that are further behind get entries from the log, which keeps more of them in
	 * memory. */
	WINDOW_ENTRIES_MAX = 8192,
	WINDOW_BYTES_MAX = 4 << 20, /* of payload */
};

struct window {
	struct entry *ring;
	size_t capacity; /* a power of two, or 0 */
	uint64_t first, next;
	size_t size_bytes;
};

void window_init(struct window *window, uint64_t next);
void window_fini(struct window *window);
/* entry->index is window->next. Takes the reference to the blob. */
void window_append(struct window *window, struct entry entry);
/* Drops entries >= index. The next appended entry has this index, even if it is below the window. */
void window_truncate(struct window *window, uint64_t index);
/* Empties the window. The next appended entry has this index. */
void window_restart(struct window *window, uint64_t next);
/* Drops old entries <= durable until the window is within its limits. */
void window_shrink(struct window *window, uint64_t durable);
/* NULL: the entry is not in the window. Lent until the next change. */
const struct entry *window_find(const struct window *window, uint64_t index);
