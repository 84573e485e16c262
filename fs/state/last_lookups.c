/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/state/last_lookups.h"

#include "fs/options.h"

static struct last_lookups_thread *last_lookups_thread(struct last_lookups *lookups, int32_t thread)
{
	return &lookups->threads[(uint32_t)thread % LAST_LOOKUPS_THREADS];
}

void last_lookups_set(struct last_lookups *lookups, int32_t thread, uint64_t parent, const char *name, uint64_t node)
{
	struct last_lookups_name newest = {parent, hash_bytes(HASH_START, bytes_of_string(name)), node};
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&lookups->mutex);
	struct last_lookups_thread *entry = last_lookups_thread(lookups, thread);
	if (entry->thread != thread)
		*entry = (struct last_lookups_thread){.thread = thread};
	if (entry->names[0].parent != parent || entry->names[0].hash != newest.hash)
		entry->names[1] = entry->names[0];
	entry->names[0] = newest;
}

uint64_t last_lookups_find(struct last_lookups *lookups, int32_t thread, uint64_t parent, const char *name)
{
	uint64_t hash = hash_bytes(HASH_START, bytes_of_string(name)), node = 0;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&lookups->mutex);
	const struct last_lookups_thread *entry = last_lookups_thread(lookups, thread);
	for (size_t at = 0; at < 2 && node == 0 && thread != 0 && entry->thread == thread; at++)
		if (entry->names[at].parent == parent && entry->names[at].hash == hash)
			node = entry->names[at].node;
	return node;
}

void last_lookups_save(struct last_lookups *lookups, struct buffer *buffer)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&lookups->mutex);
	for (const struct last_lookups_thread *entry = lookups->threads;
	     entry < lookups->threads + LAST_LOOKUPS_THREADS; entry++) {
		if (entry->thread == 0)
			continue;
		buffer_put_u32(buffer, (uint32_t)entry->thread);
		for (size_t at = 0; at < 2; at++) {
			buffer_put_u64(buffer, entry->names[at].parent);
			buffer_put_u64(buffer, entry->names[at].hash);
			buffer_put_u64(buffer, entry->names[at].node);
		}
	}
	buffer_put_u32(buffer, 0);
}

enum err last_lookups_load(struct last_lookups *lookups, struct cursor *cursor)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&lookups->mutex);
	for (int32_t thread; (thread = (int32_t)cursor_u32(cursor)) != 0;) {
		struct last_lookups_thread *entry = last_lookups_thread(lookups, thread);
		entry->thread = thread;
		for (size_t at = 0; at < 2; at++) {
			entry->names[at].parent = cursor_u64(cursor);
			entry->names[at].hash = cursor_u64(cursor);
			entry->names[at].node = cursor_u64(cursor);
		}
	}
	return cursor->bad ? ERR_CORRUPT : ERR_OK;
}
