/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cache/paged.h"

#include "base/bug.h"
#include "base/clock.h"
#include "fs/cache/reader.h"
#include "fs/state/state.h"

static bool paged_is_read(const struct paged *paged)
{
	uint64_t now_ms = clock_steady_ms();
	bool is_leased = now_ms < paged->leased_until_ms + PAGED_MS && !HAS_BUG(CACHED_READS_IGNORED);
	return paged->readers != 0 && (now_ms < paged->until_ms || is_leased);
}

static void paged_end_locked(struct paged *paged)
{
	bytes_replace(&paged->content, BYTES_NONE);
	paged->number++;
	paged->revision = 0;
	paged->readers = 0;
	paged->until_ms = 0;
}

void paged_init(struct paged *paged, struct fs *fs, struct node *inode)
{
	*paged = (struct paged){.fs = fs, .inode = inode, .mutex = PTHREAD_MUTEX_INITIALIZER};
}

void paged_fini(struct paged *paged)
{
	paged_end_locked(paged);
	pthread_mutex_destroy(&paged->mutex);
}

struct paged *paged_find(struct node *inode)
{
	return atomic_load(&node_cached(inode)->paged);
}

size_t paged_size_bytes(struct paged *paged)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&paged->mutex);
	return paged->content.size;
}

void paged_end(struct paged *paged)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&paged->mutex);
	paged_end_locked(paged);
}

void paged_set_source(struct paged *paged, enum paged_source source)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&paged->mutex);
	paged->content_source = source;
	if (source == PAGED_FROM_BUFFER)
		paged_end_locked(paged);
}

void paged_set_handles(struct paged *paged, unsigned handles)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&paged->mutex);
	paged->handles = handles;
}

/* Shows the present content, unless readers are in one that it does not begin with. */
static void paged_follow(struct paged *paged, struct kv_view *view, const struct object *file, struct arena *arena)
{
	struct bytes content;
	struct stat stat;
	if (!paged_is_read(paged))
		paged_end_locked(paged);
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

enum paged_answer paged_admit(struct paged_access *access, struct paged_reader *reader, struct kv_view *view,
                              struct arena *arena)
{
	struct paged *paged = access->file;
	struct object file;
	if (fs_object(paged->fs, view, paged->inode, arena, &file) != VERDICT_GO || file.is_directory)
		return PAGED_SAME;
	int64_t revision = kv_content_revision(&file.record);
	access->revision = access->revision != 0 ? access->revision : revision;
	node_update_revision(paged->fs->nodes, paged->inode, revision);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&paged->mutex);
	bool is_read = paged_is_read(paged);
	if (paged->content_source == PAGED_FROM_BUFFER || (reader == NULL && !is_read))
		return PAGED_SAME;
	if (!is_read && kv_view_revision(view) < node_look(paged->fs->nodes, paged->inode, NULL).revision)
		return PAGED_AGAIN;
	if (paged->revision < revision)
		paged_follow(paged, view, &file, arena);
	if (paged->revision >= access->revision)
		return reader != NULL ? paged_join(paged, reader) : PAGED_SAME;
	if (!paged_is_read(paged))
		return PAGED_SAME; /* it is too large */
	return reader != NULL && reader->number == paged->number ? PAGED_WITHIN : PAGED_BEHIND;
}

/* ---- leased attributes ---- */

static bool paged_is_sized(const struct paged *paged, int64_t revision)
{
	return paged->sized_revision == revision || HAS_BUG(LEASED_BEFORE_SIZED);
}

bool paged_open(struct paged_access *access, struct paged_reader *reader, int64_t revision, struct kv_view *view,
                struct arena *arena)
{
	if (reader == NULL || access->revision == 0 || access->revision != revision)
		return false;
	pthread_mutex_lock(&access->file->mutex);
	bool is_sized = paged_is_sized(access->file, revision);
	pthread_mutex_unlock(&access->file->mutex);
	if (is_sized)
		paged_admit(access, reader, view, arena);
	return reader->number != 0;
}

/* True: the kernel has the size of the present content, and every open handle is a reader of that content. */
static bool paged_knows_all(const struct paged *paged)
{
	int64_t revision = node_look(paged->fs->nodes, paged->inode, NULL).revision;
	return paged->content_source == PAGED_FROM_STORE && paged_is_sized(paged, revision) &&
	       paged->readers == paged->handles && (paged->readers == 0 || paged->revision == revision);
}

/* stat(2) gets no lease while the file is open. Otherwise polling it would keep an idle handle a reader for ever. */
bool paged_lease(struct paged_access access, uint64_t until_ns)
{
	struct paged *paged = access.file;
	if (paged == NULL)
		return false;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&paged->mutex);
	bool may_lease = paged_knows_all(paged) && (access.has_handle || paged->handles == 0);
	if (!may_lease && !HAS_BUG(LEASED_BESIDE_OTHERS))
		return false;
	paged->leased_until_ms = until_ns / CLOCK_NS_PER_MS;
	return true;
}

void paged_end_lease(struct paged *paged)
{
	if (paged == NULL || HAS_BUG(READERS_OUTLAST_SAVE))
		return;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&paged->mutex);
	uint64_t now_ms = clock_steady_ms();
	if (paged->leased_until_ms > now_ms)
		paged->leased_until_ms = now_ms;
}

/* ---- readers of an older content ---- */

bool paged_is_behind(struct paged *paged)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&paged->mutex);
	return paged_is_read(paged) && paged->revision < node_look(paged->fs->nodes, paged->inode, NULL).revision;
}

void paged_give_way(struct paged *paged)
{
	if (paged != NULL && paged_is_behind(paged))
		paged_end(paged);
}

void paged_leave(struct paged *paged, struct paged_reader *reader)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&paged->mutex);
	if (reader->number != 0 && reader->revision > paged->sized_revision)
		paged->sized_revision = reader->revision;
	if (reader->number != 0 && reader->number == paged->number && --paged->readers == 0)
		paged_end_locked(paged);
	reader->number = 0;
}

void paged_stat(struct paged *paged, int64_t revision, struct stat *stat)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&paged->mutex);
	if (!paged_is_read(paged) || paged->revision == revision)
		return;
	stat->st_size = (off_t)paged->content.size;
	stat->st_mtim = paged->mtime;
}

int64_t paged_read(struct paged *paged, size_t offset, size_t size, struct arena *arena, struct bytes *ret_data)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&paged->mutex);
	if (!paged_is_read(paged))
		return 0;
	*ret_data = arena_dup(arena, bytes_part(paged->content, offset, size));
	return paged->revision;
}
