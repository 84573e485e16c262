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

#include "fs/helper/helper.h"

/* The mount point is lent until page_flusher_free(). */
struct page_flusher *page_flusher_new(const char *mount_point);
void page_flusher_free(struct page_flusher *flusher);

/* Makes the kernel write and drop the inode's pages, and waits for that. Only one thread may call it, and that thread
 * must not be needed to serve the mount. It calls page_flusher_end() before it exits. */
void page_flusher_flush(struct page_flusher *flusher, uint64_t inode);
void page_flusher_end(struct page_flusher *flusher);
/* Interrupts a running flush. ON_ANY_THREAD */
void page_flusher_stop(struct page_flusher *flusher);
/* True if the flusher's helper has sent the request, which then needs no barrier. ON_ANY_THREAD */
bool page_flusher_sent(struct page_flusher *flusher, fuse_req_t req);
