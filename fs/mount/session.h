/* SPDX-License-Identifier: Apache-2.0 */
/* The connection with the kernel: mounts, serves with a few threads, unmounts. */
#pragma once

#include "base/err.h"
#include "fs/call/call.h"

/* Makes the session and mounts it. ERR_MOUNT; a failed mount is logged. */
enum err session_mount(struct fs *fs, const struct fuse_lowlevel_ops *operations);
/* Starts the threads. They answer the queued requests first, which may be NULL, and are lent until the threads end.
 * `refuses` sees each request first, and returns true if it has answered it. */
enum err session_serve(struct fs *fs, struct request_queue *queued,
                       bool (*refuses)(struct fs *fs, struct bytes request));
/* Instead of session_mount(): continues with the connection of another daemon, which left its INIT in fs->init.
 * ERR_MOUNT. ERR_UNSUPPORTED: this daemon would give the kernel another answer to INIT. */
enum err session_continue(struct fs *fs, const struct fuse_lowlevel_ops *operations, int connection);
/* Call this before session_stop() if the kernel does not resend requests (before Linux 6.9). Serves requests until no
 * lock waits for pages any more, because pages need requests to be served; or until the deadline. */
void session_drain(struct fs *fs, uint64_t deadline_ns);
void session_stop(struct fs *fs);    /* reads no more requests; those that were read may still be answered */
void session_unmount(struct fs *fs); /* also waits for the threads */
void session_free(struct fs *fs);    /* only when no call is under way */
