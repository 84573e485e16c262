/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/stage/incomplete.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/memory.h"
#include "fs/stage/stage.h"

enum { INCOMPLETE_REVIEW_MS = 1000, INCOMPLETE_NAMES_MAX = 1024 };

struct incomplete_list {
	uint64_t review_ms;    /* Only the background thread uses this. */
	pthread_mutex_t mutex; /* Protects the members below; a leaf. */
	atomic_size_t count;
	struct stage *stages[INCOMPLETE_PINS_MAX];
	/* The names of new files that were lost. The hash selects the slot, and a newer name takes it over. */
	struct lost_name {
		uint64_t hash, until_ms;
	} names[INCOMPLETE_NAMES_MAX];
};

struct incomplete_list *incomplete_list_new(void)
{
	struct incomplete_list *list = memory_new(sizeof *list);
	pthread_mutex_init(&list->mutex, NULL);
	return list;
}

/* The table of nodes frees the pinned ones, too. */
void incomplete_list_free(struct incomplete_list *list)
{
	pthread_mutex_destroy(&list->mutex);
	free(list);
}

static bool incomplete_list_add(struct incomplete_list *list, struct stage *stage)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&list->mutex);
	if (list->count == INCOMPLETE_PINS_MAX)
		return false;
	list->stages[list->count++] = stage;
	return true;
}

static struct stage *incomplete_list_get(struct incomplete_list *list, size_t at)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&list->mutex);
	return list->stages[at];
}

static void incomplete_list_remove(struct incomplete_list *list, size_t at)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&list->mutex);
	list->stages[at] = list->stages[--list->count];
}

static bool incomplete_is_marked_locked(const struct stage *stage)
{
	return stage->incomplete.until_ms != 0 && stage->incomplete.until_ms > clock_steady_ms();
}

/* True if the caller has to unpin the inode. A deleted file cannot get a name again. */
static bool incomplete_release(struct stage *stage)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	stage->incomplete.is_pinned = incomplete_is_marked_locked(stage) && stage->state != STAGE_ORPHAN;
	return !stage->incomplete.is_pinned;
}

/* Other threads only append to the list, so the entries that are yet to be visited keep their places. */
void incomplete_list_review(struct fs *fs)
{
	struct incomplete_list *list = fs->incomplete_list;
	if (list->count == 0 || clock_steady_ms() < list->review_ms)
		return;
	list->review_ms = clock_steady_ms() + INCOMPLETE_REVIEW_MS;
	for (size_t at = list->count; at-- != 0;) {
		struct stage *stage = incomplete_list_get(list, at);
		if (!incomplete_release(stage))
			continue;
		incomplete_list_remove(list, at);
		node_unpin(fs->nodes, stage->node);
	}
}

bool incomplete_has_any(struct fs *fs)
{
	return fs->incomplete_list->count != 0;
}

/* ---- marking ---- */

static void incomplete_set_locked(struct stage *stage, uint64_t until_ms)
{
	bool was_pinned = stage->incomplete.is_pinned;
	stage->incomplete = (struct incomplete){.until_ms = until_ms, .is_pinned = was_pinned};
	if (until_ms != 0 && !was_pinned && incomplete_list_add(stage->fs->incomplete_list, stage)) {
		node_pin(stage->fs->nodes, stage->node);
		stage->incomplete.is_pinned = true;
	}
	stage_record_locked(stage);
}

void incomplete_mark_locked(struct stage *stage)
{
	incomplete_set_locked(stage, clock_steady_ms() + INCOMPLETE_MS);
}

void incomplete_mark_until(struct stage *stage, uint64_t until_ms)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	incomplete_set_locked(stage, until_ms);
}

void incomplete_mark(struct stage *stage)
{
	incomplete_mark_until(stage, clock_steady_ms() + INCOMPLETE_MS);
}

void incomplete_clear_locked(struct stage *stage)
{
	stage->unsaved.has_gap = false;
	if (stage->incomplete.until_ms != 0)
		incomplete_set_locked(stage, 0);
}

void incomplete_clear(struct fs *fs, uint64_t record_id)
{
	struct node *inode = node_find_record(fs->nodes, record_id);
	struct stage *stage = inode != NULL ? node_get_stage(fs->nodes, inode) : NULL;
	if (stage != NULL) {
		AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
		if (stage->incomplete.until_ms != 0)
			incomplete_set_locked(stage, 0);
	}
	node_unpin(fs->nodes, inode);
}

static uint64_t name_hash(const struct node_look *look)
{
	return hash_bytes(HASH_START ^ look->parent_id, look->segment);
}

void incomplete_note_discard_locked(struct stage *stage)
{
	AUTO_ARENA struct arena arena = {0};
	struct incomplete_list *list = stage->fs->incomplete_list;
	const struct node_look look = node_look(stage->fs->nodes, stage->node, &arena);
	if (look.state == NODE_STAGED) {
		uint64_t hash = name_hash(&look);
		AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&list->mutex);
		list->names[hash % INCOMPLETE_NAMES_MAX] = (struct lost_name){hash, clock_steady_ms() + INCOMPLETE_MS};
	}
	if (look.state != NODE_STAGED || stage->unsaved.doubt.op != 0)
		incomplete_mark_locked(stage);
	else
		incomplete_clear_locked(stage);
}

void incomplete_note_creation(struct stage *stage, int flags)
{
	AUTO_ARENA struct arena arena = {0};
	struct incomplete_list *list = stage->fs->incomplete_list;
	const struct node_look look = node_look(stage->fs->nodes, stage->node, &arena);
	uint64_t hash = name_hash(&look);
	pthread_mutex_lock(&list->mutex);
	struct lost_name *name = &list->names[hash % INCOMPLETE_NAMES_MAX];
	uint64_t until_ms = name->hash == hash ? name->until_ms : 0;
	if (until_ms != 0)
		*name = (struct lost_name){0};
	pthread_mutex_unlock(&list->mutex);
	if (until_ms != 0 && !(flags & (O_TRUNC | O_EXCL)))
		incomplete_mark_until(stage, until_ms);
}

static uint64_t write_hash(size_t offset, struct bytes data)
{
	return hash_bytes(HASH_START ^ offset, data) | 1;
}

void incomplete_note_refused_write(struct stage *stage, size_t offset, struct bytes data)
{
	uint64_t hash = write_hash(offset, data);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	bool is_only_loss = !incomplete_is_marked_locked(stage) || stage->incomplete.refused_write == hash;
	incomplete_mark_locked(stage);
	stage->incomplete.refused_write = is_only_loss ? hash : 0;
	bool is_unsaved = stage->state == STAGE_DIRTY || stage->state == STAGE_COMMITTING;
	if (is_unsaved && (stage->unsaved.created ? stage->unsaved.stand_in != 0 : stage->copy.kept == 0))
		stage->unsaved.has_gap = true;
}

/* A refused write does not advance the file offset, so only the data tells a retry from the program's next write. */
void incomplete_note_write_locked(struct stage *stage, size_t offset, struct bytes data)
{
	if (stage->incomplete.refused_write != 0 && stage->incomplete.refused_write == write_hash(offset, data))
		incomplete_clear_locked(stage);
	stage->incomplete.refused_write = 0;
}

void incomplete_note_save_locked(struct stage *stage)
{
	const struct working_copy *copy = &stage->copy;
	bool is_whole = copy->extent_count == 1 && copy->extents[0].start == 0 && copy->extents[0].end == copy->size;
	if (is_whole && stage->incomplete.was_reopened)
		incomplete_clear_locked(stage);
}

/* ---- refusing ---- */

static bool incomplete_is_marked(struct stage *stage)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	return incomplete_is_marked_locked(stage);
}

bool incomplete_refuses(struct fs *fs, const struct incomplete_move *move)
{
	AUTO_ARENA struct arena arena = {0};
	struct node *inode = node_find_record(fs->nodes, move->record_id);
	struct stage *stage = inode != NULL ? node_get_stage(fs->nodes, inode) : NULL;
	const char *name = move->name;
	bool refuses = stage != NULL && incomplete_is_marked(stage);
	if (refuses && name == NULL)
		name = arena_dup_string(&arena, node_look(fs->nodes, inode, &arena).segment);
	node_unpin(fs->nodes, inode);
	if (!refuses || (!move->replaces && strstr(move->new_name, name) != NULL))
		return false;
	log_warn("rename_refused",
	         "name=%s reason=\"writes to this file were refused or lost\" "
	         "remedy=\"write the file again, or check its content and copy it\"",
	         name);
	return true;
}
