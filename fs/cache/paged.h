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

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

#include "base/arena.h"

struct fs;
struct kv_view;
struct node;

enum { PAGED_MS = 200 /* from the last read before the change */ };

enum paged_source {
	PAGED_FROM_STORE,
	PAGED_FROM_BUFFER, /* The file has unsaved writes or was deleted, so programs here read its file buffer. */
};

/* One open file. The mutex of its `struct paged` protects it. */
struct paged_reader {
	uint64_t number;  /* The number of the content that it is reading, or 0 if it is not a reader. */
	int64_t revision; /* The revision that it has opened, or read last. */
};

/* The page cache of one inode. It is part of the inode's file buffer (fs/stage/stage.h). */
struct paged {
	struct fs *fs;
	struct node *inode;
	pthread_mutex_t mutex; /* Protects the rest. Only the inode table's mutex is taken while it is held. */
	enum paged_source content_source;
	unsigned handles; /* How often the file is open, whether by readers or not. */

	struct bytes content;  /* A copy of the content that the kernel is shown. */
	int64_t revision;      /* The revision of that content. */
	struct timespec mtime; /* The modification time of that content. */
	uint64_t number;       /* Grows whenever the content is given up, which dismisses all its readers. */
	unsigned readers;      /* How many open files are reading the content. */
	uint64_t until_ms;     /* The readers count as idle after this time of the steady clock. */

	uint64_t leased_until_ms; /* Until this time, reads may use cached attributes, and send no request. */
	int64_t sized_revision;   /* The kernel is known to have taken the size of this revision. */
};

/* One request that shows a file to the kernel. */
struct paged_access {
	struct paged *file; /* NULL if the request does not involve the page cache. */
	bool has_handle;    /* The request is for an open file. */
	int64_t revision;   /* The request needs this revision or a newer one. Its first paged_admit() sets it. */
};

void paged_init(struct paged *paged, struct fs *fs, struct node *inode);
void paged_fini(struct paged *paged);
/* Returns NULL if the file has never been open. */
struct paged *paged_find(struct node *inode);
/* The file buffer reports each change of these two facts. */
void paged_set_source(struct paged *paged, enum paged_source source);
void paged_set_handles(struct paged *paged, unsigned handles);

enum paged_answer {
	PAGED_SAME,
	PAGED_NEWER,  /* the handle has had another content so far */
	PAGED_BEHIND, /* the kernel cannot be shown the content yet */
	PAGED_WITHIN, /* the same, and the handle is a reader of the older one */
	PAGED_AGAIN,  /* the view is old */
};
/* Decides whether the kernel can be shown the content that the request needs. `reader` is the open file that is about
 * to read, or NULL. */
enum paged_answer paged_admit(struct paged_access *access, struct paged_reader *reader, struct kv_view *view,
                              struct arena *arena);
/* For the OPEN of this revision, after paged_admit() without a reader. `reader` is NULL if the file is opened for
 * writing. Returns false if it has not become a reader; the caller must then drop the cached attributes (rule 1). */
bool paged_open(struct paged_access *access, struct paged_reader *reader, int64_t revision, struct kv_view *view,
                struct arena *arena);
/* For GETATTR. True: the kernel may cache the attributes until this time. */
bool paged_lease(struct paged_access access, uint64_t until_ns);
/* The kernel has dropped those attributes. NULL is allowed. */
void paged_end_lease(struct paged *paged);
/* For the holder of a lock: the readers lose an older content at once. NULL is allowed. */
void paged_give_way(struct paged *paged);
/* True: the kernel is shown an older content than this node has applied. */
bool paged_is_behind(struct paged *paged);
void paged_leave(struct paged *paged, struct paged_reader *reader);
/* The size of the content that is kept for the readers. */
size_t paged_size_bytes(struct paged *paged);
/* Gives up the content, even if programs are reading it. */
void paged_end(struct paged *paged);

/* Overwrites size and time, if the readers have another content than that of this revision. */
void paged_stat(struct paged *paged, int64_t revision, struct stat *stat);
/* Reads from the readers' content, and returns its revision. Returns 0 if there are no readers. */
int64_t paged_read(struct paged *paged, size_t offset, size_t size, struct arena *arena, struct bytes *ret_data);
