/* SPDX-License-Identifier: Apache-2.0 */
/* Writes libfuse's answers and notifications to the kernel. */
#pragma once

#include <sys/uio.h>

/* The kernel pins the memory of each part of a message separately, which takes longer than copying a small message. So
 * the parts of a message up to this size are joined first. */
enum { MESSAGE_JOINED_BYTES_MAX = 1024 };

/* Works like writev(2). If the message lets the kernel cache attributes under a read lease, and the lease ends before
 * the write, their cache time is set to 0 (fs/cache/timed_reply.h). ON_ANY_THREAD */
ssize_t message_write(int fd, const struct iovec *parts, int count);
