/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/stage/dirty_list.h"

#include <poll.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/memory.h"
#include "base/wait.h"
#include "fs/stage/stage.h"

struct dirty_list {
	struct fs *fs;
	pthread_mutex_t mutex; /* protects the rest; never taken while the mutex of a stage is held */
	pthread_cond_t emptied;
	struct stage **stages; /* the node of each is pinned */
	size_t count, capacity;
};

struct dirty_list *dirty_list_new(struct fs *fs)
{
	struct dirty_list *list = memory_new(sizeof *list);
	list->fs = fs;
	pthread_mutex_init(&list->mutex, NULL);
	wait_cond_init(&list->emptied);
	return list;
}

void dirty_list_free(struct dirty_list *list)
{
	for (size_t i = 0; i < list->count; i++)
		node_unpin(list->fs->nodes, list->stages[i]->node);
	free(list->stages);
	pthread_cond_destroy(&list->emptied);
	pthread_mutex_destroy(&list->mutex);
	free(list);
}

void dirty_list_add(struct dirty_list *list, struct stage *stage)
{
	pthread_mutex_lock(&list->mutex);
	bool is_new = !stage->listed;
	stage->listed = true;
	if (is_new && list->count == list->capacity) {
		list->capacity = list->capacity ? list->capacity * 2 : 16;
		list->stages = memory_resize(list->stages, list->capacity, sizeof(struct stage *));
	}
	if (is_new)
		list->stages[list->count++] = stage;
	pthread_mutex_unlock(&list->mutex);
	if (is_new)
		node_pin(list->fs->nodes, stage->node);
}

void dirty_list_remove(struct dirty_list *list, struct stage *stage)
{
	pthread_mutex_lock(&list->mutex);
	/* The stage may have been written since the caller looked. That writer's dirty_list_add() has returned, or
	 * waits for the mutex. */
	bool was = stage->listed && !stage_look(stage).wants_commit;
	stage->listed = stage->listed && !was;
	for (size_t i = 0; was && i < list->count; i++)
		if (list->stages[i] == stage) {
			list->stages[i] = list->stages[--list->count];
			break;
		}
	pthread_cond_broadcast(&list->emptied);
	pthread_mutex_unlock(&list->mutex);
	if (was)
		node_unpin(list->fs->nodes, stage->node);
}

void dirty_list_wait(struct dirty_list *list, uint64_t deadline_ns)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&list->mutex);
	while (list->count != 0 && wait_until(&list->emptied, &list->mutex, deadline_ns))
		;
}

/* A copy of the list, with its nodes pinned. */
static struct stage **dirty_list_copy(struct dirty_list *list, size_t *ret_count)
{
	pthread_mutex_lock(&list->mutex);
	size_t count = list->count;
	struct stage **stages = memory_new_array(count + 1, sizeof(struct stage *));
	for (size_t i = 0; i < count; i++) {
		stages[i] = list->stages[i];
		node_pin(list->fs->nodes, stages[i]->node);
	}
	pthread_mutex_unlock(&list->mutex);
	*ret_count = count;
	return stages;
}

static bool dirty_list_has_turn(const struct dirty_list *list)
{
	return inflight_count(list->fs->inflight) < DIRTY_LIST_UNDER_WAY_MAX;
}

bool dirty_list_commit_idle(struct dirty_list *list, uint64_t now_ns)
{
	size_t count;
	bool has_turn = dirty_list_has_turn(list);
	if (!has_turn)
		return false;
	struct stage **stages = dirty_list_copy(list, &count);
	for (size_t i = 0; i < count; i++) {
		has_turn = has_turn && dirty_list_has_turn(list);
		if (has_turn && stage_is_idle(stages[i], now_ns) && !stage_commit(stages[i], NULL))
			dirty_list_remove(list, stages[i]); /* there is nothing left to commit */
		node_unpin(list->fs->nodes, stages[i]->node);
	}
	free(stages);
	return has_turn;
}

void dirty_list_commit_all(struct dirty_list *list, uint64_t deadline_ns)
{
	while (!dirty_list_commit_idle(list, UINT64_MAX) && clock_steady_ns() < deadline_ns)
		poll(NULL, 0, DIRTY_LIST_AGAIN_MS);
}
