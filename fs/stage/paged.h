/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whole files through the kernel's page cache, where reader.h cannot be used: before Linux 6.6. There all programs
 * share one size and one set of pages. So while programs are reading a content, the kernel is shown no other one. Those
 * that need a newer one wait until the readers have closed the file, or for PAGED_MS.
 *
 * Each read(2) asks for the attributes with its handle, if they are not cached (Linux: fuse_cache_read_iter()). That
 * makes the handle a reader.
 *
 * While the attributes are cached under a read lease, reads send no request. So:
 *  1. They are cached only while every open handle is a reader. A handle becomes one when it is opened; if it cannot,
 *     the attributes are dropped.
 *  2. The readers count as reading until the lease ends or the file changes.
 *  3. They are cached only after a reader of this content has closed the file, which proves that the kernel has the
 *     size. A recall makes the kernel ignore an answer that is under way, and the read then uses the size from before.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

#include "base/arena.h"

struct call;
struct handle;
struct kv_view;
struct stage;

enum { PAGED_MS = 200 /* from the last read before the change */ };

/* The stage's mutex protects both. */
struct paged_reader {
	uint64_t number;  /* of the content; 0: none */
	int64_t revision; /* that it has opened, or read last */
};

struct paged {
	struct bytes content; /* owned */
	int64_t revision;
	struct timespec mtime;
	uint64_t number; /* from 1 */
	unsigned readers;
	uint64_t until_ms;
	/* These two outlast the readers. */
	uint64_t leased_until_ms;
	int64_t sized_revision; /* of the content whose size the kernel has taken */
};

enum paged_answer {
	PAGED_SAME,
	PAGED_NEWER,  /* the handle has had another content so far */
	PAGED_BEHIND, /* the kernel cannot be shown the content yet */
	PAGED_WITHIN, /* the same, and the handle is a reader of the older one */
	PAGED_AGAIN,  /* the view is old */
};
/* The call needs the content of its first view, which it keeps in call->revision, or a newer one. `reader` reads now;
 * may be NULL. */
enum paged_answer paged_admit(struct call *call, struct handle *reader, struct kv_view *view);
/* For OPEN, after paged_admit() without a reader. Makes the handle a reader, or drops the cached attributes. */
void paged_open(struct call *call, struct kv_view *view);
/* For GETATTR. True: the kernel may cache the attributes until this time. */
bool paged_lease(struct call *call, uint64_t until_ns);
/* The kernel has dropped those attributes. NULL is allowed. */
void paged_end_lease(struct stage *stage);
/* For the holder of a lock: the readers lose an older content at once. NULL is allowed. */
void paged_give_way(struct stage *stage);
/* True: the kernel is shown an older content than this node has applied. */
bool paged_is_behind(struct stage *stage);
void paged_leave(struct handle *handle);
/* The file is changed here. Call it with the mutex held. */
void paged_end(struct paged *paged);

/* Overwrites size and time, if the readers have another content than that of this revision. */
void paged_stat(struct stage *stage, int64_t revision, struct stat *stat);
/* False: there are no readers. */
bool paged_read(struct stage *stage, size_t offset, size_t size, struct arena *arena, struct bytes *ret_data);
