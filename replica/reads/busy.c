/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/reads/busy.h"

#include <stdlib.h>

#include "base/memory.h"
#include "replica/reads/terms.h"

bool streak_add(struct streak *streak, uint64_t now_ms, uint64_t window_ms)
{
	streak->count = now_ms < streak->until_ms ? streak->count + 1 : 1;
	streak->until_ms = now_ms + window_ms;
	return streak->count >= BUSY_CHANGES;
}

/* NULL: there is no room. */
static struct busy_file *busy_files_get(struct busy_files *busy, struct bytes key)
{
	struct busy_file *unused = NULL;
	for (struct busy_file *file = busy->files; file < busy->files + BUSY_FILES_MAX; file++) {
		if (bytes_equal(file->key, key))
			return file;
		if (file->key.size == 0)
			unused = file;
	}
	if (unused != NULL)
		unused->key = bytes_of(memory_dup(key.data, key.size), key.size);
	return unused;
}

bool busy_files_put(struct busy_files *busy, struct bytes key, const struct busy_times *times)
{
	struct busy_file *file = key.size <= READ_LEASE_KEY_BYTES_MAX ? busy_files_get(busy, key) : NULL;
	if (file == NULL)
		return false;
	bool was_excluded = file->is_excluded;
	file->is_excluded |= streak_add(&file->streak, times->now_ms, times->window_ms);
	if (file->is_excluded && times->stay_ms > times->window_ms)
		file->streak.until_ms = times->now_ms + times->stay_ms;
	return file->is_excluded && !was_excluded;
}

bool busy_files_review(struct busy_files *busy, uint64_t now_ms)
{
	bool ends_exclusion = false;
	for (struct busy_file *file = busy->files; file < busy->files + BUSY_FILES_MAX; file++) {
		if (file->key.size == 0 || now_ms < file->streak.until_ms)
			continue;
		ends_exclusion |= file->is_excluded;
		free((void *)file->key.data);
		*file = (struct busy_file){0};
	}
	return ends_exclusion;
}

bool busy_files_exclude(const struct busy_files *busy, struct bytes key)
{
	for (const struct busy_file *file = busy->files; file < busy->files + BUSY_FILES_MAX; file++)
		if (file->is_excluded && bytes_equal(file->key, key))
			return true;
	return false;
}

bool busy_files_exclude_any(const struct busy_files *busy)
{
	for (const struct busy_file *file = busy->files; file < busy->files + BUSY_FILES_MAX; file++)
		if (file->is_excluded)
			return true;
	return false;
}
