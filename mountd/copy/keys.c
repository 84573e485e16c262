/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/copy/keys.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/map.h"

static int key_compare(const void *left, const void *right)
{
	return bytes_compare(*(const struct bytes *)left, *(const struct bytes *)right);
}

void keys_add(struct keys *keys, struct bytes key, struct arena *arena)
{
	struct bytes *all = arena_more(arena, (void *)keys->all, keys->count, sizeof *all);
	all[keys->count++] = arena_dup(arena, key);
	keys->all = all;
}

struct keys_walk {
	struct bytes root;
	int64_t from;
	/* Decides whether an event's key is added. NULL: all are. */
	bool (*wants)(struct keys_walk *walk, const struct kv_event *event);
	const struct keys_renames *renames;
	struct map moved; /* The ids of copied objects that have lost a key. */
};

static enum err keys_add_change(struct kv_changes *log, struct keys_walk *walk, struct arena *arena, struct keys *keys)
{
	struct kv_event event;
	enum err err;
	while ((err = kv_changes_event(log, &event)) == ERR_OK) {
		if (!bytes_have_prefix(event.record.key, walk->root) ||
		    (walk->wants != NULL && !walk->wants(walk, &event)))
			continue;
		if (keys->count == KEYS_COUNT_MAX || arena_size_bytes(arena) > KEYS_BYTES_MAX)
			return ERR_LIMIT;
		keys_add(keys, event.record.key, arena);
	}
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

void keys_sort(struct keys *keys)
{
	struct bytes *all = (struct bytes *)keys->all;
	size_t kept = 0;
	if (keys->count == 0)
		return;
	qsort(all, keys->count, sizeof *all, key_compare);
	for (size_t at = 1; at < keys->count; at++)
		if (!bytes_equal(all[at], all[kept]))
			all[++kept] = all[at];
	keys->count = kept + 1;
}

static enum err keys_collect(struct kv_view *view, struct keys_walk *walk, struct arena *arena, struct keys *ret_keys)
{
	struct keys keys = {0};
	struct kv_changes *log = kv_changes_open_complete(view);
	struct kv_change change = {.revision = walk->from - 1};
	enum err err = ERR_OK;
	while (err == ERR_OK) {
		err = kv_changes_from(log, change.revision + 1, &change);
		if (err == ERR_OK)
			err = keys_add_change(log, walk, arena, &keys);
	}
	kv_changes_close(log);
	if (err != ERR_NOT_FOUND)
		return err;
	keys_sort(&keys);
	*ret_keys = keys;
	return ERR_OK;
}

enum err keys_read(struct kv_view *view, struct bytes root, int64_t from, struct arena *arena, struct keys *ret_keys)
{
	return keys_collect(view, &(struct keys_walk){.root = root, .from = from}, arena, ret_keys);
}

static bool keys_note_removal(struct keys_walk *walk, const struct kv_event *event)
{
	if (event->type == KV_EVENT_DELETE && event->record.id != 0 && walk->moved.count < KEYS_COUNT_MAX &&
	    walk->renames->was_copied(walk->renames->argument, event->record.key))
		map_set(&walk->moved, event->record.id, walk);
	return false;
}

static bool keys_is_arrival(struct keys_walk *walk, const struct kv_event *event)
{
	return event->type != KV_EVENT_DELETE && event->record.id != 0 &&
	       map_find(&walk->moved, event->record.id) != NULL;
}

/* An object keeps its id when it is renamed. Its new key may come before the removal of the old one, so the changes are
 * read twice. */
enum err keys_read_renamed(struct kv_view *view, const struct keys_renames *renames, struct arena *arena,
                           struct keys *ret_keys)
{
	struct keys none;
	struct keys_walk walk = {
	    .root = renames->root, .from = renames->from, .wants = keys_note_removal, .renames = renames};
	enum err err = keys_collect(view, &walk, arena, &none);
	walk.wants = keys_is_arrival;
	if (err == ERR_OK)
		err = keys_collect(view, &walk, arena, ret_keys);
	map_fini(&walk.moved);
	return err;
}

static int key_compare_with_directory(const void *directory, const void *key)
{
	return bytes_have_prefix(*(const struct bytes *)key, *(const struct bytes *)directory)
	           ? 0
	           : key_compare(directory, key);
}

bool keys_reach(const struct keys *keys, struct bytes key)
{
	bool is_directory = key.data[key.size - 1] == '/';
	return keys->count != 0 && bsearch(&key, keys->all, keys->count, sizeof key,
	                                   is_directory ? key_compare_with_directory : key_compare) != NULL;
}

bool keys_have(const struct keys *keys, struct bytes key)
{
	return keys->count != 0 && bsearch(&key, keys->all, keys->count, sizeof key, key_compare) != NULL;
}

static struct bytes key_name(struct bytes key, size_t directory_size)
{
	struct bytes rest = bytes_from(key, directory_size);
	const uint8_t *slash = memchr(rest.data, '/', rest.size);
	return bytes_of(rest.data, slash != NULL ? (size_t)(slash - rest.data) : rest.size);
}

void keys_take_name(struct keys *keys, size_t directory_size, struct bytes *ret_name, struct keys *ret_below)
{
	check(keys->count != 0);
	struct bytes name = key_name(keys->all[0], directory_size);
	struct keys below = {0};
	while (keys->count != 0 && bytes_equal(key_name(keys->all[0], directory_size), name)) {
		bool is_below = keys->all[0].size > directory_size + name.size + 1;
		if (is_below && below.count++ == 0)
			below.all = keys->all;
		keys->all++;
		keys->count--;
	}
	*ret_name = name;
	*ret_below = below;
}
