/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/mirror/timeline.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/crc32c.h"
#include "base/cursor.h"
#include "base/file.h"
#include "base/memory.h"
#include "replica/mirror/mirror.h"

enum {
	TIMELINE_PAUSE_NS_MIN = 250 * 1000 * 1000, /* no rollback is faster */
	TIMELINE_START_FACTOR = 1000, /* most rollbacks include a start of the daemon, and few other pauses do */
	TIMELINE_ENTRY_BYTES = 3 * sizeof(uint64_t),
	TIMELINE_FILE_BYTES_MAX = (size_t)TIMELINE_ENTRY_BYTES * (TIMELINE_MOMENTS_MAX + 1) + sizeof(uint32_t),
	TIMELINE_FILE_MODE = 0600,
};

struct timeline {
	char *path;
	int64_t started_ns;
	int64_t saved_revision;  /* `last` in the file */
	pthread_mutex_t mutex;   /* for the rest */
	struct feed_moment last; /* all pauses up to here have been considered */
	struct timeline_moments moments;
	int64_t weights[TIMELINE_MOMENTS_MAX]; /* of the pause before each moment */
};

/* ---- pauses ---- */

static double timeline_significance(const struct timeline *timeline, size_t at, int64_t now_ns)
{
	return (double)timeline->weights[at] / ((double)now_ns - (double)timeline->moments.all[at].time_ns + 1);
}

/* Drops the pause that is shortest for its age. */
static void timeline_make_room(struct timeline *timeline, int64_t now_ns)
{
	struct timeline_moments *moments = &timeline->moments;
	size_t least = 0;
	for (size_t at = 1; at < moments->count; at++)
		if (timeline_significance(timeline, at, now_ns) < timeline_significance(timeline, least, now_ns))
			least = at;
	for (moments->count--; least < moments->count; least++) {
		moments->all[least] = moments->all[least + 1];
		timeline->weights[least] = timeline->weights[least + 1];
	}
}

static void timeline_add(struct timeline *timeline, struct feed_moment change)
{
	int64_t pause_ns = change.time_ns - timeline->last.time_ns;
	bool has_start = timeline->last.time_ns < timeline->started_ns && change.time_ns >= timeline->started_ns;
	if (pause_ns < TIMELINE_PAUSE_NS_MIN)
		return;
	if (timeline->moments.count == TIMELINE_MOMENTS_MAX)
		timeline_make_room(timeline, change.time_ns);
	timeline->weights[timeline->moments.count] = has_start ? pause_ns : pause_ns / TIMELINE_START_FACTOR;
	timeline->moments.all[timeline->moments.count++] = change;
}

static struct feed_moment timeline_last(struct timeline *timeline)
{
	pthread_mutex_lock(&timeline->mutex);
	const struct feed_moment last = timeline->last;
	pthread_mutex_unlock(&timeline->mutex);
	return last;
}

/* Does nothing if another thread has already moved on from that revision. */
static void timeline_advance(struct timeline *timeline, int64_t from, struct feed_moment to, bool may_follow_pause)
{
	pthread_mutex_lock(&timeline->mutex);
	if (timeline->last.revision == from) {
		if (may_follow_pause)
			timeline_add(timeline, to);
		timeline->last = to;
	}
	pthread_mutex_unlock(&timeline->mutex);
}

void timeline_note(struct timeline *timeline, struct feed_moment change)
{
	timeline_advance(timeline, change.revision - 1, change, true);
}

/* A galloping search skips stretches that are too short for their age, so it needs only a few thousand reads. */
void timeline_extend(struct timeline *timeline, struct kv_view *view)
{
	const int64_t first = MAX(kv_view_compacted(view), ORIGIN_FIRST_CHANGE), end = kv_view_revision(view);
	struct feed_moment last = timeline_last(timeline);
	const int64_t end_ns = last.revision < end ? origin_at(view, end).time_ns : 0;
	for (int64_t step = 1; last.revision < end; last = timeline_last(timeline)) {
		int64_t next = MAX(last.revision + 1, first);
		const struct feed_moment to = origin_at(view, MIN(next + step - 1, end));
		if (to.revision == 0)
			return;
		int64_t short_ns = MAX(TIMELINE_PAUSE_NS_MIN, (end_ns - to.time_ns) / TIMELINE_MOMENTS_MAX);
		bool is_short = to.time_ns - last.time_ns < short_ns;
		if (is_short || to.revision == next)
			timeline_advance(timeline, last.revision, to, !is_short);
		step = is_short ? MIN(2 * step, end) : MAX(step / 2, 1);
	}
}

void timeline_copy(struct timeline *timeline, struct timeline_moments *ret_moments)
{
	pthread_mutex_lock(&timeline->mutex);
	*ret_moments = timeline->moments;
	pthread_mutex_unlock(&timeline->mutex);
}

/* ---- the file ---- */

/* A failure is logged, and the next compaction or stop tries again. */
static void timeline_save(struct timeline *timeline)
{
	AUTO_BUFFER struct buffer content;
	buffer_init(&content, TIMELINE_FILE_BYTES_MAX);
	pthread_mutex_lock(&timeline->mutex);
	for (size_t at = 0; at <= timeline->moments.count; at++) {
		bool is_last = at == timeline->moments.count;
		const struct feed_moment moment = is_last ? timeline->last : timeline->moments.all[at];
		buffer_put_u64(&content, (uint64_t)moment.revision);
		buffer_put_u64(&content, (uint64_t)moment.time_ns);
		buffer_put_u64(&content, is_last ? 0 : (uint64_t)timeline->weights[at]);
	}
	timeline->saved_revision = timeline->last.revision;
	pthread_mutex_unlock(&timeline->mutex);
	buffer_put_u32(&content, crc32c(0, buffer_bytes(&content)));
	enum err ignored = file_replace(timeline->path, buffer_bytes(&content), TIMELINE_FILE_MODE);
	(void)ignored;
}

/* After a crash, the store can be behind the file. The rest is then noted again when the log is applied. */
static void timeline_load(struct timeline *timeline, int64_t store_revision)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes content;
	if (file_read(timeline->path, TIMELINE_FILE_BYTES_MAX, &arena, &content) != ERR_OK ||
	    content.size % TIMELINE_ENTRY_BYTES != sizeof(uint32_t))
		return;
	const struct bytes entries = bytes_of(content.data, content.size - sizeof(uint32_t));
	struct cursor cursor = cursor_over(entries), checksum = cursor_over(bytes_from(content, entries.size));
	if (cursor_u32(&checksum) != crc32c(0, entries))
		return;
	for (size_t left = entries.size / TIMELINE_ENTRY_BYTES; left != 0; left--) {
		int64_t revision = (int64_t)cursor_u64(&cursor);
		if (revision > store_revision)
			break;
		timeline->last = (struct feed_moment){revision, (int64_t)cursor_u64(&cursor)};
		if (left == 1)
			break;
		timeline->weights[timeline->moments.count] = (int64_t)cursor_u64(&cursor);
		timeline->moments.all[timeline->moments.count++] = timeline->last;
	}
	timeline->saved_revision = timeline->last.revision;
}

void timeline_review(struct timeline *timeline, struct kv_view *view)
{
	timeline_extend(timeline, view);
	if (timeline->saved_revision < MIN(kv_view_compacted(view), timeline_last(timeline).revision))
		timeline_save(timeline);
}

struct timeline *timeline_open(const char *path, struct kv_view *view, int64_t started_ns)
{
	struct timeline *timeline = memory_new(sizeof *timeline);
	timeline->path = memory_dup_string(path);
	timeline->started_ns = started_ns;
	timeline->last.revision = timeline->saved_revision = ORIGIN_FIRST_CHANGE - 1;
	pthread_mutex_init(&timeline->mutex, NULL);
	timeline_load(timeline, kv_view_revision(view));
	timeline_extend(timeline, view);
	return timeline;
}

void timeline_close(struct timeline *timeline)
{
	if (timeline == NULL)
		return;
	if (timeline->saved_revision < timeline->last.revision)
		timeline_save(timeline);
	pthread_mutex_destroy(&timeline->mutex);
	free(timeline->path);
	free(timeline);
}
