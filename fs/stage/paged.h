/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whole files through the kernel's page cache, where reader.h cannot be used: before Linux 6.6. There all programs
 * share one size and one set of pages. So while programs are reading a content, the kernel is shown no other one. Those
 * that need a newer one wait until the readers have closed the file, or for PAGED_MS.
 *
 * Each read(2) asks for the attributes with its handle, if they are not cached (Linux: fuse_cache_read_iter()). That
 * makes the handle a reader.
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
