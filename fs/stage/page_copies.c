/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/stage/page_copies.h"

#include <string.h>

#include "base/memory.h"
#include "fs/options.h"

void page_copies_fini(struct page_copies *page_copies)
{
	map_free_values(&page_copies->pages);
}

/* Takes the part of the data that lies in its first page. */
static struct bytes page_part(struct bytes *data)
{
	size_t size = data->size < PAGE_COPY_BYTES ? data->size : PAGE_COPY_BYTES;
	struct bytes part = bytes_of(data->data, size);
	*data = bytes_from(*data, size);
	return part;
}

void page_copies_set(struct page_copies *page_copies, size_t offset, struct bytes data)
{
	for (uint64_t number = offset / PAGE_COPY_BYTES + 1; data.size != 0; number++) {
		uint8_t *page = map_find(&page_copies->pages, number);
		if (!page)
			map_set(&page_copies->pages, number, page = memory_new_array(PAGE_COPY_BYTES, 1));
		struct bytes part = page_part(&data);
		memcpy(page, part.data, part.size);
		memset(page + part.size, 0, PAGE_COPY_BYTES - part.size);
	}
}

static bool page_diff(const uint8_t *page, size_t offset, struct bytes data, struct working_copy *copy)
{
	bool differs = false;
	for (size_t end, start = 0; start < data.size; start = end) {
		bool changed = data.data[start] != page[start];
		for (end = start + 1; end < data.size && (data.data[end] != page[end]) == changed; end++)
			;
		if (changed)
			working_copy_write(copy, offset + start, bytes_of(data.data + start, end - start));
		differs = differs || changed;
	}
	return differs;
}

bool page_copies_diff(struct page_copies *page_copies, size_t offset, struct bytes data, struct working_copy *copy)
{
	bool differs = false;
	for (struct bytes rest = data; rest.size != 0;) {
		size_t at = offset + (data.size - rest.size);
		const uint8_t *page = map_find(&page_copies->pages, at / PAGE_COPY_BYTES + 1);
		struct bytes part = page_part(&rest);
		if (page) {
			differs = page_diff(page, at, part, copy) || differs;
		} else {
			working_copy_write(copy, at, part);
			differs = true;
		}
	}
	page_copies_set(page_copies, offset, data);
	return differs;
}
