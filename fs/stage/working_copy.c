/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/stage/working_copy.h"

#include <stdlib.h>

#include "base/memory.h"

void working_copy_init(struct working_copy *copy, struct bytes base)
{
	*copy = (struct working_copy){.kept = SIZE_MAX, .appended_from = WORKING_COPY_NOTHING_APPENDED};
	if (base.size != 0)
		copy->content = memory_dup(base.data, base.size);
	copy->size = copy->capacity = base.size;
}

void working_copy_fini(struct working_copy *copy)
{
	free(copy->content);
	free(copy->extents);
	*copy = (struct working_copy){.kept = SIZE_MAX, .appended_from = WORKING_COPY_NOTHING_APPENDED};
}

void working_copy_forget_size(struct working_copy *copy)
{
	copy->kept = SIZE_MAX;
	copy->resized = false;
	copy->appended_from = WORKING_COPY_NOTHING_APPENDED;
}

void working_copy_mark_clean(struct working_copy *copy)
{
	copy->extent_count = 0;
	working_copy_forget_size(copy);
}

bool working_copy_is_clean(const struct working_copy *copy)
{
	return copy->extent_count == 0 && !copy->resized && copy->appended_from == WORKING_COPY_NOTHING_APPENDED;
}

bool working_copy_is_append(const struct working_copy *copy)
{
	return copy->extent_count == 0 && !copy->resized && copy->appended_from != WORKING_COPY_NOTHING_APPENDED;
}

/* Fills the new space with zeros. */
static void working_copy_extend(struct working_copy *copy, size_t size)
{
	if (size <= copy->size)
		return;
	if (size > copy->capacity) {
		size_t capacity = copy->capacity + copy->capacity / 2;
		copy->capacity = capacity > size ? capacity : size;
		copy->content = memory_resize(copy->content, copy->capacity, 1);
	}
	memset(copy->content + copy->size, 0, size - copy->size);
	copy->size = size;
}

static void extents_merge_nearest(struct working_copy *copy)
{
	size_t best = 0;
	for (size_t i = 1; i + 1 < copy->extent_count; i++)
		if (copy->extents[i + 1].start - copy->extents[i].end <
		    copy->extents[best + 1].start - copy->extents[best].end)
			best = i;
	copy->extents[best].end = copy->extents[best + 1].end;
	memmove(&copy->extents[best + 1], &copy->extents[best + 2],
	        (copy->extent_count - best - 2) * sizeof *copy->extents);
	copy->extent_count--;
}

static void extents_add(struct working_copy *copy, struct extent extent)
{
	size_t first = 0, after;
	while (first < copy->extent_count && copy->extents[first].end < extent.start)
		first++;
	for (after = first; after < copy->extent_count && copy->extents[after].start <= extent.end; after++) {
		if (copy->extents[after].start < extent.start)
			extent.start = copy->extents[after].start;
		if (copy->extents[after].end > extent.end)
			extent.end = copy->extents[after].end;
	}
	if (copy->extent_count == copy->extent_capacity) {
		copy->extent_capacity = copy->extent_capacity ? copy->extent_capacity * 2 : 4;
		copy->extents = memory_resize(copy->extents, copy->extent_capacity, sizeof *copy->extents);
	}
	memmove(&copy->extents[first + 1], &copy->extents[after], (copy->extent_count - after) * sizeof *copy->extents);
	copy->extents[first] = extent;
	copy->extent_count += first + 1 - after;
	if (copy->extent_count > WORKING_COPY_EXTENTS_MAX)
		extents_merge_nearest(copy);
}

void working_copy_compare(struct working_copy *copy, struct bytes base)
{
	working_copy_mark_clean(copy);
	for (size_t start = 0; start < copy->size; start++) {
		size_t end = start;
		while (end < copy->size && (end >= base.size || copy->content[end] != base.data[end]))
			end++;
		if (end != start)
			extents_add(copy, (struct extent){start, end});
		start = end;
	}
}

void working_copy_write(struct working_copy *copy, size_t offset, struct bytes data)
{
	if (data.size == 0)
		return;
	working_copy_extend(copy, offset + data.size);
	memcpy(copy->content + offset, data.data, data.size);
	extents_add(copy, (struct extent){offset, offset + data.size});
}

void working_copy_append(struct working_copy *copy, struct bytes data)
{
	if (data.size == 0)
		return;
	if (copy->appended_from == WORKING_COPY_NOTHING_APPENDED)
		copy->appended_from = copy->size;
	size_t offset = copy->size;
	working_copy_extend(copy, offset + data.size);
	memcpy(copy->content + offset, data.data, data.size);
}

void working_copy_resize(struct working_copy *copy, size_t size)
{
	if (size < copy->kept)
		copy->kept = size;
	if (copy->appended_from != WORKING_COPY_NOTHING_APPENDED && copy->appended_from > size)
		copy->appended_from = WORKING_COPY_NOTHING_APPENDED;
	while (copy->extent_count != 0 && copy->extents[copy->extent_count - 1].start >= size)
		copy->extent_count--;
	if (copy->extent_count != 0 && copy->extents[copy->extent_count - 1].end > size)
		copy->extents[copy->extent_count - 1].end = size;
	working_copy_extend(copy, size);
	copy->size = size;
	copy->resized = true;
}

struct bytes working_copy_content(const struct working_copy *copy)
{
	return bytes_of(copy->content, copy->size);
}

static size_t least(size_t left, size_t right)
{
	return left < right ? left : right;
}

struct bytes working_copy_merge(const struct working_copy *copy, struct bytes base, struct arena *arena)
{
	/* Appended bytes come last. Merge the rest as if nothing had been appended. */
	size_t own_size = least(copy->size, copy->appended_from), tail_size = copy->size - own_size;
	size_t base_size = least(base.size, copy->kept), head_size = own_size;
	if (!copy->resized) {
		head_size = base_size;
		if (copy->extent_count != 0 && copy->extents[copy->extent_count - 1].end > head_size)
			head_size = least(copy->extents[copy->extent_count - 1].end, own_size);
	}
	if (head_size < base_size && !copy->resized)
		head_size = base_size;
	uint8_t *merged = arena_zero(arena, head_size + tail_size, 1);
	if (base_size != 0)
		memcpy(merged, base.data, least(base_size, head_size));
	for (size_t i = 0; i < copy->extent_count; i++) {
		size_t end = least(copy->extents[i].end, own_size);
		if (copy->extents[i].start < end)
			memcpy(merged + copy->extents[i].start, copy->content + copy->extents[i].start,
			       end - copy->extents[i].start);
	}
	if (tail_size != 0)
		memcpy(merged + head_size, copy->content + own_size, tail_size);
	return bytes_of(merged, head_size + tail_size);
}
