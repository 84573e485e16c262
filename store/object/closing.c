/* SPDX-License-Identifier: Apache-2.0 */
#include "store/object/closing.h"

#include "base/clock.h"
#include "base/crc32c.h"
#include "base/map.h"
#include "base/problem.h"
#include "store/object/object.h"
#include "store/object/top.h"

enum {
	CLOSING_FOLDERS_MAX = 128, /* in one transaction */
	CLOSING_PAGE_NAMES = 1024,
	/* How far back the history is searched for directories that are empty just now. A nightly job is in reach. */
	CLOSING_EVENTS_MAX = 100000,
	CLOSING_RECENT_S = 25 * 60 * 60,
};

struct closing {
	struct kv_view *view;
	struct arena *arena;
	/* There is room for the mark, and for its guard. */
	struct kv_compare compares[CLOSING_FOLDERS_MAX + 2];
	struct kv_op ops[CLOSING_FOLDERS_MAX + 1];
	size_t count;
};

static bool closing_is_full(const struct closing *closing)
{
	return closing->count >= CLOSING_FOLDERS_MAX;
}

/* Makes a folder, unless the directory has got a marker in the meantime. */
static void closing_add(struct closing *closing, struct bytes key, bool is_shared)
{
	key = arena_dup(closing->arena, key);
	closing->compares[closing->count] =
	    (struct kv_compare){.target = KV_MOD, .result = KV_EQUAL, .range.start = key};
	closing->ops[closing->count++] =
	    (struct kv_op){.kind = KV_PUT, .put = {.key = key, .opens = is_shared, .closes = !is_shared}};
}

static bool directory_can_be_shared(struct bytes top, struct bytes key)
{
	return !top_is_of_kubernetes(key) && !top_is_obeyed(bytes_from(key, top.size - 1));
}

static enum err closing_keep_present(struct closing *closing, struct bytes top)
{
	struct kv_list_request request = {.prefix = top, .max = CLOSING_PAGE_NAMES};
	for (size_t count = request.max; count == request.max && !closing_is_full(closing);) {
		AUTO_ARENA struct arena page = {0};
		struct kv_child *children;
		enum err err = kv_list(closing->view, &request, &page, &children, &count);
		if (err != ERR_OK || count == 0)
			return err == ERR_NOT_FOUND ? ERR_OK : err;
		for (const struct kv_child *child = children; child < children + count; child++) {
			struct bytes key = object_key_in(top, child->name, true, &page);
			if (child->is_directory && child->directory.is_open && !child->directory.marker &&
			    directory_can_be_shared(top, key) && !closing_is_full(closing))
				closing_add(closing, key, true);
		}
		request.after_name = arena_dup(closing->arena, children[count - 1].name);
		request.after_is_directory = children[count - 1].is_directory;
	}
	return ERR_OK;
}

/* A walk backwards through the history of the keys below a top directory. */
struct recent {
	struct bytes top;
	struct kv_changes *changes;
	struct kv_change change;
	struct map seen; /* the checksums of the directories whose newest event was met */
	size_t events;
};

/* A directory that root has removed, or has replaced with a file, stays away. */
static enum err recent_visit(struct closing *closing, struct recent *recent, struct kv_event *event)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes key = event->record.key, top = recent->top;
	struct kv_directory directory;
	struct kv_record file;
	const uint8_t *slash =
	    bytes_have_prefix(key, top) ? memchr(key.data + top.size, '/', key.size - top.size) : NULL;
	if (slash == NULL)
		return ERR_OK;
	key.size = (size_t)(slash - key.data) + 1;
	uint64_t checksum = (uint64_t)crc32c(0, key) + 1;
	if (map_find(&recent->seen, checksum) != NULL)
		return ERR_OK;
	map_set(&recent->seen, checksum, recent);
	const struct kv_author *author = &recent->change.author;
	if (event->type != KV_EVENT_DELETE || (author->is_known && author->uid == 0) ||
	    !directory_can_be_shared(top, key) || kv_directory(closing->view, key, &directory) != ERR_NOT_FOUND ||
	    kv_look(closing->view, bytes_of(key.data, key.size - 1), &arena, &file) != ERR_NOT_FOUND)
		return ERR_OK;
	TRY(kv_changes_prev(recent->changes, &arena, event));
	if (event->has_prev && event->prev.is_open)
		closing_add(closing, key, true);
	return ERR_OK;
}

static enum err recent_walk(struct closing *closing, struct recent *recent)
{
	TRY(kv_changes_until(recent->changes, kv_view_revision(closing->view), &recent->change));
	const int64_t oldest_ns = recent->change.time_ns - CLOSING_RECENT_S * (int64_t)CLOCK_NS_PER_S;
	while (recent->change.time_ns >= oldest_ns && recent->events < CLOSING_EVENTS_MAX) {
		for (size_t at = 0; at < recent->change.event_count && !closing_is_full(closing); at++) {
			struct kv_event event;
			TRY(kv_changes_event(recent->changes, &event));
			TRY(recent_visit(closing, recent, &event));
		}
		recent->events += recent->change.event_count + 1;
		TRY(kv_changes_until(recent->changes, recent->change.revision - 1, &recent->change));
	}
	return ERR_OK;
}

static enum err closing_keep_recent(struct closing *closing, struct bytes top)
{
	struct recent recent = {.top = top, .changes = kv_changes_open_once(closing->view)};
	enum err err = recent_walk(closing, &recent);
	kv_changes_close(recent.changes);
	map_fini(&recent.seen);
	return err == ERR_NOT_FOUND || err == ERR_COMPACTED ? ERR_OK : err;
}

static enum err closing_keep(struct closing *closing, struct bytes top, bool is_closed)
{
	TRY(closing_keep_present(closing, top));
	return is_closed || closing_is_full(closing) ? ERR_OK : closing_keep_recent(closing, top);
}

enum err closing_plan(struct kv_view *view, struct bytes root, struct arena *arena, struct kv_txn *ret_txn)
{
	struct closing *closing = arena_zero(arena, 1, sizeof *closing);
	struct kv_record mark;
	closing->view = view;
	closing->arena = arena;
	enum err err = kv_look(view, KV_MOUNTED_KEY, arena, &mark);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return err;
	bool is_closed = err == ERR_OK;
	TRY(closing_keep(closing, BYTES_LITERAL("/"), is_closed));
	if (root.size > 1 && !top_is_in_kubernetes(root))
		TRY(closing_keep(closing, root, is_closed));
	if (!is_closed && !closing_is_full(closing))
		closing_add(closing, KV_MOUNTED_KEY, false);
	*ret_txn = (struct kv_txn){.compares = closing->compares,
	                           .compare_count = closing->count,
	                           .success = closing->ops,
	                           .success_count = closing->count};
	/* A node without a state may be joining a cluster that has keys. */
	if (kv_view_index(view) == 0)
		closing->compares[ret_txn->compare_count++] =
		    (struct kv_compare){.target = KV_ID, .result = KV_EQUAL, .range.start = BYTES_LITERAL("/")};
	return ERR_OK;
}
