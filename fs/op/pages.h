/* SPDX-License-Identifier: Apache-2.0 */
/* Requests that have to wait for the kernel's page cache: for a flush (fs/cache/page_flusher.h), which one thread does
 * for all of them, or for the readers of an older content (fs/cache/paged.h). */
#pragma once

#include "fs/call/call.h"

struct pages;

struct pages *pages_new(struct fs *fs);
void pages_free(struct pages *pages);
enum err pages_start(struct pages *pages);
/* If another daemon follows, it gets the waiting requests and all later ones. Otherwise they go on, and the pages
 * stay as they are. */
void pages_stop(struct pages *pages);

/* Calls `then` when the pages of nodes[0] are written and dropped, on a thread with the role of FUSE. Calls it at
 * once if no program can have mapped the file. */
void pages_flush(struct pages *pages, struct call *call, void (*then)(struct call *call));

/* For a call that shows the file nodes[0] to the kernel, see fs/cache/paged.h. `handle`: through which a program is
 * about to read; may be NULL. GO, AGAIN, WAIT. */
enum verdict pages_admit(struct call *call, struct kv_view *view, struct handle *handle);
/* For OPEN, after pages_admit(). Makes the new handle a reader, or drops the cached attributes. */
void pages_admit_opened(struct call *call, struct kv_view *view);
/* For GETATTR without a handle. True: the kernel will pass these attributes to the program, and keep the older ones. So
 * the call need not wait. */
bool pages_stat_past(struct call *call, struct kv_view *view, struct stat *ret_stat);
/* Waits until the kernel can be shown the applied content of the node. For the replay. */
void pages_await_readers(void *fs, struct node *node);

/* True: the helper sent the request, and it is answered. */
bool pages_open(struct pages *pages, fuse_req_t req, struct fuse_file_info *info);
