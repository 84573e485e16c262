/* SPDX-License-Identifier: Apache-2.0 */
/* The waiting steps as bytes: the events that watchers have not got yet. */
#include <stdlib.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cursor.h"
#include "base/memory.h"
#include "fs/replay/replay_state.h"
#include "fs/restart/sections.h"

/* A step of this kind only carries the time of the last lost event, as the id of its object. */
#define KIND_OF_LOSS HELPER_READY

static void place_save(const struct step_place *place, struct buffer *buffer)
{
	buffer_put_u64(buffer, place->directory_id);
	buffer_put_u8(buffer, place->name != NULL);
	if (place->name != NULL)
		buffer_put_sized(buffer, bytes_of_string(place->name));
}

static void object_save(const struct step_object *object, struct buffer *buffer)
{
	buffer_put_u64(buffer, object->id);
	buffer_put_u8(buffer, object->is_directory);
}

static void step_save(const struct step *step, struct buffer *buffer)
{
	buffer_put_u8(buffer, 1);
	buffer_put_u8(buffer, (uint8_t)step->kind);
	buffer_put_u8(buffer, step->is_refresh);
	place_save(&step->at, buffer);
	place_save(&step->to, buffer);
	object_save(&step->object, buffer);
	object_save(&step->other, buffer);
}

void replay_save(struct replay *replay, struct buffer *buffer)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&replay->mutex);
	check(replay->queue.running == NULL && replay->prepared == NULL);
	buffer_put_u64(buffer, atomic_load(&replay->phantoms));
	buffer_put_u8(buffer, replay->all_stale || replay->stale.count != 0);
	for (const struct step *step = replay->queue.first; step != NULL; step = step->next)
		step_save(step, buffer);
	if (replay_has_lost_events(replay))
		step_save(&(struct step){.kind = KIND_OF_LOSS, .object.id = atomic_load(&replay->losses.last_ms)},
		          buffer);
	buffer_put_u8(buffer, 0);
}

static void place_load(struct replay *replay, struct cursor *cursor, struct step_place *place)
{
	place->directory_id = cursor_u64(cursor);
	if (cursor_u8(cursor) != 0) {
		struct bytes name = cursor_sized(cursor);
		place->name = memory_format("%.*s", (int)name.size, (const char *)name.data);
	}
	if (place->directory_id != 0)
		place->directory = node_find(replay->options.nodes, place->directory_id);
}

/* A phantom has no node. */
static struct step_object object_load(struct replay *replay, struct cursor *cursor)
{
	struct step_object object = {.id = cursor_u64(cursor)};
	object.is_directory = cursor_u8(cursor) != 0;
	if (object.id != 0)
		object.node = node_find(replay->options.nodes, object.id);
	return object;
}

static void step_load(struct replay *replay, struct cursor *cursor)
{
	struct step *step = step_make();
	step->kind = cursor_u8(cursor);
	step->is_refresh = cursor_u8(cursor) != 0;
	place_load(replay, cursor, &step->at);
	place_load(replay, cursor, &step->to);
	step->object = object_load(replay, cursor);
	step->other = object_load(replay, cursor);
	if (step->kind == KIND_OF_LOSS)
		replay_set_lost_ms(replay, step->object.id);
	bool sound = !cursor->bad && step->kind > HELPER_READY && step->kind < HELPER_REVALIDATE &&
	             step->at.directory && step->at.name;
	if (!sound || step_queue_push(&replay->queue, step) != STEP_ADDED)
		step_free(replay, step);
	else
		step_record(replay, step);
}

enum err replay_load(struct replay *replay, struct cursor *cursor)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&replay->mutex);
	atomic_store(&replay->phantoms, cursor_u64(cursor));
	replay->all_stale = cursor_u8(cursor) != 0;
	while (cursor_u8(cursor) != 0)
		step_load(replay, cursor);
	replay_count_pending(replay);
	return cursor->bad ? ERR_CORRUPT : ERR_OK;
}
