/* SPDX-License-Identifier: Apache-2.0 */
/* Writes libfuse's answers and notifications to the kernel. */
#pragma once

#include <sys/uio.h>

/* The kernel pins the memory of each part of a message separately, which takes longer than copying a small message. So
 * the parts of a message up to this size are joined first. */
enum { MESSAGE_JOINED_BYTES_MAX = 1024 };

/* Works like writev(2), and enforces the deadline of a timed reply (fs/cache/timed_reply.h). ON_ANY_THREAD */
ssize_t message_write(int fd, const struct iovec *parts, int count);
