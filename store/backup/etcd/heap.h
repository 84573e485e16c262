/* SPDX-License-Identifier: Apache-2.0 */
/* A temporary file without a name, to which data is appended, and which is read at any place. Errors are logged. */
#pragma once

#include "base/buffer.h"

struct heap {
	int fd;
	const char *directory; /* lent */
	uint64_t bytes;        /* with those that are not written yet */
	struct buffer unwritten;
};

/* ERR_NO_SPACE, ERR_PERMISSION, ERR_IO. Free it with heap_close() in any case. */
enum err heap_open(struct heap *heap, const char *directory);
void heap_close(struct heap *heap);
/* ERR_NO_SPACE, ERR_IO. */
enum err heap_append(struct heap *heap, struct bytes bytes);
/* Before the first heap_read(). */
enum err heap_flush(struct heap *heap);
enum err heap_read(const struct heap *heap, uint64_t offset, uint8_t *to, size_t size);
