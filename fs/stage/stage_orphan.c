/* SPDX-License-Identifier: Apache-2.0 */
/* The buffer of a deleted file, which programs can still have open. */
#include "fs/stage/stage.h"

/* Notes where the history has the content, for when it is not in memory. */
static void stage_note_history(struct stage *stage, const struct kv_record *last)
{
	bytes_replace(&stage->orphan.key, last->key);
	stage->orphan.revision = last->mod_revision;
	stage->orphan.size = last->value.size;
}

static bool stage_lacks(const struct stage *stage, const struct kv_record *last)
{
	return stage->state <= STAGE_LOADED && !(last && kv_content_revision(last) == stage->content_revision);
}

/* A symbolic link is read without a handle. */
static bool stage_is_read(const struct stage *stage, const struct kv_record *last)
{
	struct attr attr;
	return stage->handles != 0 || (attr_of_file(last, &attr) == ERR_OK && S_ISLNK(attr.mode));
}

bool stage_wants_last(struct stage *stage, const struct kv_record *last)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	return last && stage_is_read(stage, last) && stage_lacks(stage, last);
}

void stage_orphan(struct stage *stage, const struct kv_record *last)
{
	struct attr attr;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	bool is_old = stage_lacks(stage, last);
	if (is_old) {
		bool has_value = last && (last->value.data || last->value.size == 0),
		     keeps = has_value && stage_is_read(stage, last);
		working_copy_fini(&stage->copy);
		working_copy_init(&stage->copy, keeps ? last->value : BYTES_NONE);
		if (!keeps)
			stage->orphan.lost = true;
	}
	if (last && stage->state <= STAGE_LOADED)
		stage_note_history(stage, last);
	if (is_old && last && attr_of_file(last, &attr) == ERR_OK)
		stage_set_attributes(stage, &attr);
	stage->attr.ctime_ns = fs_now_ns(stage->fs);
	/* A running commit notices it by itself. */
	if (stage->state != STAGE_COMMITTING)
		stage_move(stage, STAGE_ORPHAN);
	stage_trim_locked(stage);
}

enum verdict stage_read_history(struct stage *stage, struct arena *arena, struct bytes *ret_content)
{
	struct kv_record record;
	pthread_mutex_lock(&stage->mutex);
	struct bytes key = arena_dup(arena, stage->orphan.key);
	int64_t revision = stage->orphan.revision;
	pthread_mutex_unlock(&stage->mutex);
	/* Read the latest state of the store, because the file may have been saved again since the request began. */
	struct kv_view *view = kv_view_open(stage->fs->kv);
	/* The revision may have been compacted. The record is still readable at the compaction's revision if the key
	 * had not changed by then. */
	int64_t readable = revision > kv_view_compacted(view) ? revision : kv_view_compacted(view);
	bool is_found = key.size != 0 && kv_get_at(view, key, readable, arena, &record) == ERR_OK;
	kv_view_close(view);
	if (!is_found || record.mod_revision != revision)
		return VERDICT_STALE;
	*ret_content = record.value;
	return VERDICT_GO;
}

enum verdict stage_recover(struct stage *stage, struct arena *arena)
{
	struct bytes content;
	if (!stage_look(stage).is_lost)
		return VERDICT_GO;
	enum verdict verdict = stage_read_history(stage, arena, &content);
	if (verdict != VERDICT_GO)
		return verdict;
	pthread_mutex_lock(&stage->mutex);
	if (stage->state == STAGE_ORPHAN && stage->orphan.lost) {
		working_copy_fini(&stage->copy);
		working_copy_init(&stage->copy, content);
		stage->orphan.lost = false;
		stage_charge_locked(stage);
		stage_record_locked(stage);
	}
	pthread_mutex_unlock(&stage->mutex);
	return VERDICT_GO;
}

void stage_revive(struct stage *stage)
{
	pthread_mutex_lock(&stage->mutex);
	bool changed = stage->state == STAGE_ORPHAN && stage->handles != 0 &&
	               (!working_copy_is_clean(&stage->copy) || stage->unsaved.attr_set != 0);
	if (stage->state == STAGE_ORPHAN)
		stage_move(stage, changed ? STAGE_DIRTY : STAGE_EMPTY);
	stage->orphan.lost = false;
	if (S_ISREG(stage->attr.mode))
		bytes_replace(&stage->orphan.key, BYTES_NONE);
	pthread_mutex_unlock(&stage->mutex);
	if (changed)
		dirty_list_add(stage->fs->dirty_list, stage);
}

void stage_revive_if_linked(struct stage *stage)
{
	if (!stage_look(stage).is_orphan)
		return;
	struct node_look look = node_look(stage->fs->nodes, stage->node, NULL);
	/* While an object is being deleted, its node is still LINKED, but has no parent. */
	if (look.state == NODE_LINKED && look.parent_id != 0)
		stage_revive(stage);
}
