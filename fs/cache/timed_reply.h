/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An answer with attributes that must not be valid after a certain time. The kernel takes only a duration, and a thread
 * can be stopped between its look at the clock and its write. So a timer of the thread sets the duration to 0 at that
 * time: a signal is handled before the thread goes on.
 */
#pragma once

#include <stdint.h>
#include <sys/stat.h>

#include <linux/fuse.h>

#include "fs/helper/helper.h"

/* The layout of an answer to GETATTR, as it is written to /dev/fuse. */
struct timed_reply_message {
	struct fuse_out_header header;
	struct fuse_attr_out body;
};

/* For a thread that tolerates the signal at any time. Its timer then stays set after an answer, which saves two system
 * calls for each further answer under the same lease. */
void timed_reply_keep_timer(void);
void timed_reply_attr(fuse_req_t req, const struct stat *stat, uint64_t until_ns);
/* Call it just before a message is written to the kernel, and pass the memory that is written, not a copy of it.
 * Messages other than the answer of timed_reply_attr() are left alone. */
void timed_reply_guard(struct timed_reply_message *message, size_t size);
/* Call it right after that. */
void timed_reply_written(void);
