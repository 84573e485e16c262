/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/upstream/open_files.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/cursor.h"
#include "base/held.h"
#include "base/map.h"
#include "base/memory.h"
#include "replica/feed/feed.h"

enum { LIST_BYTES_MAX = 32 + REPLICA_WRITING_MAX * sizeof(uint64_t) + REPLICA_SAVES_BYTES_MAX };

struct open_list {
	uint64_t applied, awaited; /* indices of the log */
	bool is_new;               /* it was heard since the last repetition */
	struct bytes last_saves;   /* they follow the files */
	size_t count;
	uint64_t files[];
};

struct open_files {
	void (*send)(void *argument, struct bytes body);
	void *argument;
	pthread_mutex_t mutex; /* protects the rest */
	struct map lists;      /* by member */
	struct buffer notice;
	uint64_t repeated_ms;
};

struct open_files *open_files_new(void (*send)(void *argument, struct bytes body), void *argument)
{
	struct open_files *files = memory_new(sizeof *files);
	*files = (struct open_files){.send = send, .argument = argument, .mutex = PTHREAD_MUTEX_INITIALIZER};
	buffer_init(&files->notice, FEED_NOTICE_BYTES_MAX);
	return files;
}

void open_files_free(struct open_files *files)
{
	if (files == NULL)
		return;
	uint64_t member;
	void *list;
	for (size_t at = 0; map_next(&files->lists, &at, &member, &list);)
		free(list);
	map_fini(&files->lists);
	buffer_fini(&files->notice);
	free(files);
}

static void open_files_flush(struct open_files *files)
{
	if (files->notice.size != 0)
		files->send(files->argument, buffer_bytes(&files->notice));
	buffer_clear(&files->notice);
}

static void open_files_pack(struct open_files *files, uint64_t member, const struct open_list *list)
{
	if (files->notice.size + LIST_BYTES_MAX > FEED_NOTICE_BYTES_MAX)
		open_files_flush(files);
	buffer_put_u64(&files->notice, member);
	buffer_put_varint(&files->notice, list->applied);
	buffer_put_varint(&files->notice, list->count);
	for (size_t at = 0; at < list->count; at++)
		buffer_put_u64(&files->notice, list->files[at]);
	buffer_put_sized(&files->notice, list->last_saves);
}

void open_files_hear(struct open_files *files, const struct replica_writing *writing)
{
	size_t size = writing->count * sizeof *writing->files;
	struct open_list *list = memory_new(sizeof *list + size + writing->last_saves.size);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&files->mutex);
	AUTO_FREE struct open_list *old = map_remove(&files->lists, writing->member);
	*list = (struct open_list){.applied = writing->applied,
	                           .awaited = old != NULL ? old->awaited : 0,
	                           .is_new = true,
	                           .count = writing->count};
	if (size != 0)
		memcpy(list->files, writing->files, size);
	if (writing->last_saves.size != 0)
		list->last_saves =
		    bytes_of(memcpy(list->files + list->count, writing->last_saves.data, writing->last_saves.size),
		             writing->last_saves.size);
	map_set(&files->lists, writing->member, list);
	if (old == NULL || old->applied < old->awaited || old->count != list->count ||
	    memcmp(old->files, list->files, size) != 0)
		open_files_pack(files, writing->member, list);
	open_files_flush(files);
}

/* The list that tells of the close can come before the change is applied here. */
void open_files_await(struct open_files *files, uint64_t member, uint64_t index)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&files->mutex);
	struct open_list *list = member != 0 ? map_find(&files->lists, member) : NULL;
	if (list == NULL)
		return;
	bool was_sent = list->awaited >= index;
	list->awaited = index > list->applied ? index : list->applied;
	if (list->applied >= index && !was_sent)
		open_files_pack(files, member, list);
	open_files_flush(files);
}

void open_files_repeat(struct open_files *files, uint64_t now_ms)
{
	struct map kept = {0};
	uint64_t member;
	void *value;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&files->mutex);
	if (now_ms < files->repeated_ms + OPEN_FILES_REPEAT_MS)
		return;
	files->repeated_ms = now_ms;
	for (size_t at = 0; map_next(&files->lists, &at, &member, &value);) {
		struct open_list *list = value;
		if (!list->is_new) {
			free(list);
			continue;
		}
		list->is_new = false;
		open_files_pack(files, member, list);
		map_set(&kept, member, list);
	}
	map_fini(&files->lists);
	files->lists = kept;
	open_files_flush(files);
}

void open_files_unpack(struct bytes body, const struct replica_writers *writers)
{
	uint64_t ids[REPLICA_WRITING_MAX];
	for (struct cursor cursor = cursor_over(body); !cursor_is_done(&cursor);) {
		struct replica_writing writing = {.member = cursor_u64(&cursor), .files = ids};
		writing.applied = cursor_varint(&cursor);
		writing.count = cursor_varint(&cursor);
		for (size_t at = 0; at < writing.count && at < REPLICA_WRITING_MAX; at++)
			ids[at] = cursor_u64(&cursor);
		writing.last_saves = cursor_sized(&cursor);
		if (cursor.bad || writing.count > REPLICA_WRITING_MAX ||
		    writing.last_saves.size > REPLICA_SAVES_BYTES_MAX)
			return;
		writers->heard(writers->argument, &writing);
	}
}
