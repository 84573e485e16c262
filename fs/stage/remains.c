/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/stage/remains.h"

#include "fs/stage/stage.h"

/* Views and changes come in any order: the newest attributes stay. */
static void remains_update_locked(struct stage *stage, const struct attr *attr)
{
	if (stage->state == STAGE_EMPTY && (stage->attr.mode == 0 || attr->ctime_ns >= stage->attr.ctime_ns))
		stage_set_attributes(stage, attr);
}

void remains_remember(struct fs *fs, struct kv_view *view, struct node *node, const struct object *object)
{
	struct attr attr;
	if (!object->is_directory || object->is_root || object_attr(object, &attr) != ERR_OK)
		return;
	struct stage *stage = stage_of(fs, node);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	if (stage->state == STAGE_ORPHAN && kv_view_revision(view) > stage->orphan.revision) {
		stage_move(stage, STAGE_EMPTY); /* it is back, see stage_revive() */
		stage_set_attributes(stage, &attr);
	}
	remains_update_locked(stage, &attr);
	if (!bytes_equal(stage->orphan.key, object->key))
		bytes_replace(&stage->orphan.key, object->key);
}

static void remains_follow_marker(struct fs *fs, struct bytes key, struct bytes encoded)
{
	struct attr attr;
	struct node *node = node_find_key(fs->nodes, key);
	if (node && attr_decode(encoded, &attr) == ERR_OK && S_ISDIR(attr.mode)) {
		struct stage *stage = stage_of(fs, node);
		AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
		remains_update_locked(stage, &attr);
	}
	node_unpin(fs->nodes, node);
}

void remains_follow(struct fs *fs, const struct kv_change *change)
{
	for (size_t i = 0; i < change->event_count; i++) {
		const struct kv_event *event = &change->events[i];
		if (!event->has_prev || !object_key_is_directory(event->record.key) || event->prev.attr.size == 0)
			continue;
		if (event->type == KV_EVENT_DELETE || event->prev.id != event->record.id)
			remains_follow_marker(fs, event->record.key, event->prev.attr);
	}
}

static struct stage *remains_of_directory(struct fs *fs, struct node *node)
{
	int64_t revision = node_table_revision(fs->nodes);
	struct stage *stage = stage_of(fs, node);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	if (stage->state == STAGE_ORPHAN)
		return stage;
	if (stage->attr.mode == 0) /* only the daemon before this one has seen the directory */
		stage->attr.mode = S_IFDIR | 0555;
	stage->attr.ctime_ns = fs_now_ns(fs);
	stage->orphan.revision = revision;
	stage_move(stage, STAGE_ORPHAN);
	return stage;
}

struct stage *remains_find(struct fs *fs, struct node *node)
{
	if (node_look(fs->nodes, node, NULL).is_directory)
		return remains_of_directory(fs, node);
	struct stage *stage = node_get_stage(fs->nodes, node);
	return stage && stage_look(stage).is_orphan ? stage : NULL;
}

struct bytes remains_key(struct fs *fs, struct node *directory, struct arena *arena)
{
	struct stage *stage = stage_of(fs, directory);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	return arena_dup(arena, stage->orphan.key);
}
