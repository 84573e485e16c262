/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Mapped pages and locks. Before a lock is released, the pages that programs here changed in mappings are saved. After
 * a lock is taken, the old pages are dropped, as NFS clients do. So programs on several nodes that share a mapping
 * under a lock lose no changes.
 *
 * The kernel does not report mappings, and sends no request before it releases a lock. But when a file is opened again
 * without FOPEN_KEEP_CACHE, the kernel writes its changed pages and drops all of them (Linux: fuse_open(),
 * invalidate_inode_pages2()). A helper process opens the file, because a thread that waits for pages could not be
 * killed: see helper.h. It is not the replay's helper, so no lock waits until watchers are told. It starts when it is
 * first needed.
 */
#pragma once

#include "fs/call/call.h"

struct pages;

struct pages *pages_new(struct fs *fs);
void pages_free(struct pages *pages);
enum err pages_start(struct pages *pages) MUST_USE;
/* If another daemon follows, it gets the waiting requests and all later ones. Otherwise they go on, and the pages
 * stay as they are. */
void pages_stop(struct pages *pages);
/* No lock waits for pages. */
bool pages_are_idle(struct pages *pages);

/* Calls `then` when the pages of nodes[0] are written and dropped, on a thread with the role of FUSE. Calls it at
 * once if no program can have mapped the file. */
void pages_flush(struct pages *pages, struct call *call, void (*then)(struct call *call));

/* For a call that shows the file nodes[0] to the kernel, see fs/stage/paged.h. `handle`: through which a program is
 * about to read; may be NULL. GO, AGAIN, WAIT. */
enum verdict pages_admit(struct call *call, struct kv_view *view, struct handle *handle);
/* For GETATTR without a handle. True: the kernel will pass these attributes to the program, and keep the older ones. So
 * the call need not wait. */
bool pages_stat_past(struct call *call, struct kv_view *view, struct stat *ret_stat);
/* Waits until the kernel can be shown the applied content of the node. For the replay. */
void pages_await_readers(void *fs, struct node *node);

/* True: the helper sent the request, and it is answered. */
bool pages_open(struct pages *pages, fuse_req_t req, struct fuse_file_info *info);
/* True: the helper sent the request. For it, the attributes that are applied here are new enough. */
bool pages_is_helper(struct pages *pages, fuse_req_t req);
