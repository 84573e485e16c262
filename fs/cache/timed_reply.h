/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An answer with attributes that must not be valid after a certain time. The kernel takes only a duration, and a thread
 * can be stopped between its look at the clock and its write. So a timer of the thread sets the duration to 0 at that
 * time: a signal is handled before the thread goes on.
 */
#pragma once

#include <stdint.h>
#include <sys/stat.h>
#include <sys/uio.h>

#include "fs/helper/helper.h"

/* For a thread that tolerates the signal at any time. Its timer then stays set after an answer, which saves two system
 * calls for each further answer under the same lease. */
void timed_reply_keep_timer(void);
void timed_reply_attr(fuse_req_t req, const struct stat *stat, uint64_t until_ns);
/* Call it with each message to the kernel, just before it is written. */
void timed_reply_guard(const struct iovec *iov, int count);
/* Call it right after that. */
void timed_reply_written(void);
