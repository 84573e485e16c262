/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/message.h"

#include <stdint.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "fs/cache/cache.h"

static ssize_t message_write_joined(int fd, const struct iovec *parts, int count)
{
	union {
		uint8_t bytes[MESSAGE_JOINED_BYTES_MAX];
		struct timed_reply_message timed;
	} joined;
	size_t size = 0;
	for (int i = 0; i < count; size += parts[i++].iov_len)
		if (parts[i].iov_len != 0)
			memcpy(joined.bytes + size, parts[i].iov_base, parts[i].iov_len);
	timed_reply_guard(&joined.timed, size);
	ssize_t written = syscall(SYS_write, fd, joined.bytes, size);
	timed_reply_written();
	return written;
}

/* A program that got its answer may close the file, which frees the content, before writev(2) returns. The kernel has
 * copied the content by then, but a sanitizer's writev() reads it once more. So this makes the system call without the
 * library. */
ssize_t message_write(int fd, const struct iovec *parts, int count)
{
	size_t size = 0;
	for (int i = 0; i < count; i++)
		size += parts[i].iov_len;
	if (size <= MESSAGE_JOINED_BYTES_MAX)
		return message_write_joined(fd, parts, count);
	return syscall(SYS_writev, fd, parts, count);
}
