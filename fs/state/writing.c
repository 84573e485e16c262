/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/state/writing.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/memory.h"
#include "fs/options.h"

struct writing_file {
	uint64_t member, index; /* of the newest change that says so */
};

void writing_fini(struct writing *writing)
{
	map_free_values(&writing->files);
	for (size_t i = 0; i < writing->member_count; i++) {
		free(writing->members[i].open.files);
		buffer_fini(&writing->members[i].last_saves);
	}
	free(writing->own.files);
	free(writing->closed.files);
	pthread_mutex_destroy(&writing->mutex);
}

/* ---- lists ---- */

static size_t list_find(const struct writing_list *list, uint64_t file)
{
	size_t at = 0;
	while (at < list->count && list->files[at] != file)
		at++;
	return at;
}

static int list_order(const void *left, const void *right)
{
	uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;
	return (a > b) - (a < b);
}

static void list_add(struct writing_list *list, uint64_t file)
{
	if (list->count == list->capacity) {
		list->capacity = list->capacity != 0 ? list->capacity * 2 : 8;
		list->files = memory_resize(list->files, list->capacity, sizeof *list->files);
	}
	list->files[list->count++] = file;
}

/* ---- files of this member ---- */

void writing_add(struct writing *writing, uint64_t file, uint64_t index)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&writing->mutex);
	struct writing_list *own = &writing->own;
	if (own->count < WRITING_FILES_MAX && list_find(own, file) == own->count)
		list_add(own, file);
	writing->own_index = index;
}

void writing_save_again(struct writing *writing, uint64_t file, uint64_t index, uint64_t now_ns)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&writing->mutex);
	struct writing_save *slot = writing->saves; /* of this file, or else the oldest */
	for (struct writing_save *at = slot; at < writing->saves + WRITING_SAVES_MAX && slot->file != file; at++)
		if (at->file == file || at->index < slot->index)
			slot = at;
	*slot = (struct writing_save){file, index, now_ns + WRITING_SAVE_MS * CLOCK_NS_PER_MS};
}

static struct bytes saves_encode(const struct writing *writing, uint64_t now_ns, struct arena *arena)
{
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, WRITING_SAVES_BYTES_MAX);
	for (const struct writing_save *at = writing->saves; at < writing->saves + WRITING_SAVES_MAX; at++) {
		if (now_ns >= at->until_ns)
			continue;
		buffer_put_u64(&buffer, at->file);
		buffer_put_u64(&buffer, at->index);
	}
	return arena_dup(arena, buffer_bytes(&buffer));
}

bool writing_remove(struct writing *writing, uint64_t file)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&writing->mutex);
	struct writing_list *own = &writing->own;
	size_t at = list_find(own, file);
	bool found = at < own->count;
	if (found)
		own->files[at] = own->files[--own->count];
	writing->has_removed |= found;
	return found;
}

bool writing_take_turn(struct writing *writing, uint64_t now_ns)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&writing->mutex);
	if (now_ns >= writing->period_end_ns) {
		writing->period_end_ns = now_ns + WRITING_PERIOD_MS * CLOCK_NS_PER_MS;
		writing->period_files = 0;
	}
	if (!writing->has_removed || writing->period_files >= WRITING_PERIOD_FILES_MAX)
		return false;
	writing->has_removed = false;
	writing->period_files += WRITING_STATUS_FILES + writing->own.count;
	return true;
}

struct writing_report writing_report(struct writing *writing, uint64_t now_ns, struct arena *arena)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&writing->mutex);
	size_t count = writing->own.count;
	uint64_t *files = arena_zero(arena, count, sizeof *files);
	if (count != 0)
		memcpy(files, writing->own.files, count * sizeof *files);
	return (struct writing_report){.applied = writing->own_index,
	                               .files = files,
	                               .count = count,
	                               .last_saves = saves_encode(writing, now_ns, arena)};
}

/* ---- other members; the mutex is held ---- */

static struct writing_member *member_get(struct writing *writing, uint64_t member, uint64_t now_ns)
{
	for (size_t i = 0; i < writing->member_count; i++)
		if (writing->members[i].member == member)
			return &writing->members[i];
	if (writing->member_count == LIMIT_MEMBERS)
		return NULL;
	struct writing_member *slot = &writing->members[writing->member_count++];
	*slot = (struct writing_member){.member = member, .heard_ns = now_ns};
	buffer_init(&slot->last_saves, WRITING_SAVES_BYTES_MAX);
	return slot;
}

static bool member_has_saved_later(const struct writing_member *member, uint64_t file, uint64_t index)
{
	for (struct cursor cursor = cursor_over(buffer_bytes(&member->last_saves)); !cursor.bad;) {
		uint64_t saved_file = cursor_u64(&cursor), saved_index = cursor_u64(&cursor);
		if (saved_file == file)
			return saved_index > index;
	}
	return false;
}

static bool member_has_closed(const struct writing_member *member, uint64_t file, uint64_t index)
{
	const struct writing_list *open = &member->open;
	return index <= member->applied &&
	       (open->count == 0 || bsearch(&file, open->files, open->count, sizeof file, list_order) == NULL) &&
	       !member_has_saved_later(member, file, index);
}

static void file_forget(struct writing *writing, uint64_t file)
{
	free(map_remove(&writing->files, file));
}

/* Moves the files that the member no longer writes to the closed ones. */
static void files_close(struct writing *writing, const struct writing_member *member)
{
	uint64_t id;
	void *value;
	size_t first = writing->closed.count;
	for (size_t at = 0; map_next(&writing->files, &at, &id, &value);) {
		const struct writing_file *file = value;
		if (file->member == member->member && member_has_closed(member, id, file->index))
			list_add(&writing->closed, id);
	}
	for (size_t i = first; i < writing->closed.count; i++)
		file_forget(writing, writing->closed.files[i]);
}

/* ---- files of other members ---- */

bool writing_is_closed(struct writing *writing, uint64_t member, uint64_t file, uint64_t index, uint64_t now_ns)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&writing->mutex);
	const struct writing_member *writer = member_get(writing, member, now_ns);
	return writer == NULL || member_has_closed(writer, file, index);
}

bool writing_goes_on(struct writing *writing, uint64_t member, uint64_t file, uint64_t index, uint64_t now_ns)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&writing->mutex);
	const struct writing_member *writer = member_get(writing, member, now_ns);
	bool goes_on = writer != NULL && !member_has_closed(writer, file, index);
	if (goes_on) {
		struct writing_file *slot = map_find(&writing->files, file);
		if (slot == NULL)
			map_set(&writing->files, file, slot = memory_new(sizeof *slot));
		*slot = (struct writing_file){member, index};
	}
	return goes_on;
}

bool writing_ended(struct writing *writing, uint64_t member, uint64_t file)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&writing->mutex);
	const struct writing_file *known = map_find(&writing->files, file);
	bool was_due = known != NULL && known->member == member;
	if (was_due)
		file_forget(writing, file);
	return was_due;
}

bool writing_receive(struct writing *writing, const struct writing_report *report, uint64_t now_ns)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&writing->mutex);
	struct writing_member *member = member_get(writing, report->member, now_ns);
	if (member != NULL) {
		member->heard_ns = now_ns;
		member->applied = report->applied;
		buffer_clear(&member->last_saves);
		buffer_put(&member->last_saves, report->last_saves);
		member->open.count = 0;
		for (size_t i = 0; i < report->count; i++)
			list_add(&member->open, report->files[i]);
		if (report->count != 0)
			qsort(member->open.files, report->count, sizeof *report->files, list_order);
		if (writing->files.count != 0)
			files_close(writing, member);
	}
	return writing->closed.count != 0;
}

uint64_t writing_take(struct writing *writing, uint64_t now_ns)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&writing->mutex);
	for (size_t i = 0; i < writing->member_count && writing->files.count != 0; i++) {
		struct writing_member *member = &writing->members[i];
		if (now_ns <= member->heard_ns + WRITING_SILENT_MS * CLOCK_NS_PER_MS)
			continue;
		member->applied = UINT64_MAX; /* until it reports again, it has no open files */
		member->open.count = 0;
		buffer_clear(&member->last_saves);
		files_close(writing, member);
	}
	return writing->closed.count != 0 ? writing->closed.files[--writing->closed.count] : 0;
}

/* ---- for the next daemon ---- */

/* Member 0: the file is closed already. */
static void file_save(uint64_t id, const struct writing_file *file, struct buffer *buffer)
{
	buffer_put_u64(buffer, id);
	buffer_put_u64(buffer, file->member);
	buffer_put_u64(buffer, file->index);
}

void writing_save_awaited(struct writing *writing, struct buffer *buffer)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&writing->mutex);
	uint64_t id;
	void *file;
	for (size_t at = 0; map_next(&writing->files, &at, &id, &file);)
		file_save(id, file, buffer);
	for (size_t i = 0; i < writing->closed.count; i++)
		file_save(writing->closed.files[i], &(struct writing_file){0}, buffer);
}

struct writing_list writing_list_awaited(struct writing *writing, struct arena *arena)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&writing->mutex);
	struct writing_list list = {.capacity = writing->files.count + writing->closed.count};
	uint64_t id;
	void *file;
	list.files = arena_zero(arena, list.capacity + 1, sizeof *list.files);
	for (size_t at = 0; map_next(&writing->files, &at, &id, &file);)
		list.files[list.count++] = id;
	for (size_t i = 0; i < writing->closed.count; i++)
		list.files[list.count++] = writing->closed.files[i];
	return list;
}

bool writing_load_awaited(struct writing *writing, struct cursor *cursor, uint64_t now_ns)
{
	while (!cursor_is_done(cursor)) {
		uint64_t id = cursor_u64(cursor), member = cursor_u64(cursor), index = cursor_u64(cursor);
		if (cursor->bad)
			return false;
		if (member != 0 && writing_goes_on(writing, member, id, index, now_ns))
			continue;
		AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&writing->mutex);
		list_add(&writing->closed, id);
	}
	return true;
}
