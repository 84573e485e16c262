/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The last known content of the kernel's pages of a file: as they were read, or written last. The kernel writes whole
 * pages. A program may have changed only a few bytes of a page, and another node the other bytes, each under a lock of
 * its own range. Comparing a page with its copy shows which bytes were changed here.
 *
 * Not thread-safe.
 */
#pragma once

#include "base/map.h"
#include "fs/stage/working_copy.h"

enum { PAGE_COPY_BYTES = 4096 };

struct page_copies {
	struct map pages; /* page number, from 1 → its bytes */
};

/* It is empty afterwards, and can be used again. */
void page_copies_fini(struct page_copies *page_copies);
/* The kernel was given these bytes. The offset is the start of a page; the rest of the last page is zeros. */
void page_copies_set(struct page_copies *page_copies, size_t offset, struct bytes data);
/* The kernel wrote these bytes. Writes those that differ to the working copy, and all of each unknown page. False:
 * nothing differs. */
bool page_copies_diff(struct page_copies *page_copies, size_t offset, struct bytes data, struct working_copy *copy);
