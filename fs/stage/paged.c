/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/stage/paged.h"

#include "base/bug.h"
#include "base/clock.h"
#include "fs/stage/stage.h"

static bool paged_is_read(const struct paged *paged)
{
	uint64_t now_ms = clock_steady_ms();
	bool is_leased = now_ms < paged->leased_until_ms + PAGED_MS && !HAS_BUG(CACHED_READS_IGNORED);
	return paged->readers != 0 && (now_ms < paged->until_ms || is_leased);
}

void paged_end(struct paged *paged)
{
	bytes_replace(&paged->content, BYTES_NONE);
	*paged = (struct paged){.number = paged->number + 1,
	                        .leased_until_ms = paged->leased_until_ms,
	                        .sized_revision = paged->sized_revision};
}

/* Shows the present content, unless readers are in one that it does not begin with. */
static void paged_follow(struct paged *paged, struct kv_view *view, const struct object *file, struct arena *arena)
{
	struct bytes content;
	struct stat stat;
	if (!paged_is_read(paged))
		paged_end(paged);
	if (file->record.value.size > READER_BYTES_MAX || object_stat(file, &stat) != ERR_OK ||
	    object_content(view, file, arena, &content) != VERDICT_GO || !bytes_have_prefix(content, paged->content))
		return;
	bytes_replace(&paged->content, content);
	paged->revision = kv_content_revision(&file->record);
	paged->mtime = stat.st_mtim;
}

static enum paged_answer paged_join(struct paged *paged, struct paged_reader *reader)
{
	bool is_same = reader->revision == paged->revision;
	paged->readers += reader->number != paged->number;
	paged->until_ms = clock_steady_ms() + PAGED_MS;
	*reader = (struct paged_reader){paged->number, paged->revision};
	return is_same ? PAGED_SAME : PAGED_NEWER;
}

enum paged_answer paged_admit(struct call *call, struct handle *reader, struct kv_view *view)
{
	struct stage *stage = call->stage;
	struct paged *paged = &stage->paged;
	struct object file;
	if (fs_object(stage->fs, view, stage->node, &call->scratch, &file) != VERDICT_GO || file.is_directory)
		return PAGED_SAME;
	int64_t revision = kv_content_revision(&file.record);
	call->revision = call->revision != 0 ? call->revision : revision;
	node_update_revision(stage->fs->nodes, stage->node, revision);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	bool is_read = paged_is_read(paged);
	if (stage->state >= STAGE_DIRTY || (reader == NULL && !is_read))
		return PAGED_SAME;
	if (!is_read && kv_view_revision(view) < node_look(stage->fs->nodes, stage->node, NULL).revision)
		return PAGED_AGAIN;
	if (paged->revision < revision)
		paged_follow(paged, view, &file, &call->scratch);
	if (paged->revision >= call->revision)
		return reader != NULL ? paged_join(paged, &reader->paged) : PAGED_SAME;
	if (!paged_is_read(paged))
		return PAGED_SAME; /* it is too large */
	return reader != NULL && reader->paged.number == paged->number ? PAGED_WITHIN : PAGED_BEHIND;
}

/* ---- leased attributes ---- */

static bool paged_is_sized(const struct paged *paged, int64_t revision)
{
	return paged->sized_revision == revision || HAS_BUG(LEASED_BEFORE_SIZED);
}

void paged_open(struct call *call, struct kv_view *view)
{
	struct stage *stage = call->stage;
	struct handle *handle = call->handle;
	if (HAS_BUG(OPENED_WHILE_LEASED))
		return;
	pthread_mutex_lock(&stage->mutex);
	bool is_sized = paged_is_sized(&stage->paged, call->found.revision);
	pthread_mutex_unlock(&stage->mutex);
	if (is_sized && !handle->writable && call->revision != 0 && call->revision == call->found.revision)
		paged_admit(call, handle, view);
	if (handle->paged.number == 0)
		cache_drop_paged(call->fs->cache, stage->node);
}

/* True: the kernel has the size of the present content, and every open handle is a reader of that content. */
static bool paged_knows_all(const struct stage *stage)
{
	const struct paged *paged = &stage->paged;
	int64_t revision = node_look(stage->fs->nodes, stage->node, NULL).revision;
	return stage->state < STAGE_DIRTY && paged_is_sized(paged, revision) && paged->readers == stage->handles &&
	       (paged->readers == 0 || paged->revision == revision);
}

/* stat(2) gets no lease while the file is open. Otherwise polling it would keep an idle handle a reader for ever. */
bool paged_lease(struct call *call, uint64_t until_ns)
{
	struct stage *stage = call->stage;
	if (stage == NULL)
		return false;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	bool may_lease = paged_knows_all(stage) && (call->handle != NULL || stage->handles == 0);
	if (!may_lease && !HAS_BUG(LEASED_BESIDE_OTHERS))
		return false;
	stage->paged.leased_until_ms = until_ns / CLOCK_NS_PER_MS;
	return true;
}

void paged_end_lease(struct stage *stage)
{
	if (stage == NULL || HAS_BUG(READERS_OUTLAST_SAVE))
		return;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	uint64_t now_ms = clock_steady_ms();
	if (stage->paged.leased_until_ms > now_ms)
		stage->paged.leased_until_ms = now_ms;
}

/* ---- readers of an older content ---- */

bool paged_is_behind(struct stage *stage)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	return paged_is_read(&stage->paged) &&
	       stage->paged.revision < node_look(stage->fs->nodes, stage->node, NULL).revision;
}

void paged_give_way(struct stage *stage)
{
	if (stage == NULL || !paged_is_behind(stage))
		return;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	paged_end(&stage->paged);
}

void paged_leave(struct handle *handle)
{
	struct paged *paged = &handle->stage->paged;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&handle->stage->mutex);
	if (handle->paged.number != 0 && handle->paged.revision > paged->sized_revision)
		paged->sized_revision = handle->paged.revision;
	if (handle->paged.number != 0 && handle->paged.number == paged->number && --paged->readers == 0)
		paged_end(paged);
	handle->paged.number = 0;
}

void paged_stat(struct stage *stage, int64_t revision, struct stat *stat)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	if (!paged_is_read(&stage->paged) || stage->paged.revision == revision)
		return;
	stat->st_size = (off_t)stage->paged.content.size;
	stat->st_mtim = stage->paged.mtime;
}

bool paged_read(struct stage *stage, size_t offset, size_t size, struct arena *arena, struct bytes *ret_data)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&stage->mutex);
	if (!paged_is_read(&stage->paged))
		return false;
	*ret_data = arena_dup(arena, bytes_part(stage->paged.content, offset, size));
	stage_paged_locked(stage, stage->paged.revision);
	return true;
}
