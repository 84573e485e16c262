/* SPDX-License-Identifier: Apache-2.0 */
/* Finds what the kernel has cached of a key that has changed or lost its lease: rules 3 and 8 of cache.h. */
#include "base/bug.h"
#include "fs/cache/cache_state.h"

/* The lease of a changed file is over. But if cache_review() dropped its attributes later, the kernel could ignore the
 * answer with the new size. */
static void cache_drop_changed(void *cache, struct node *inode)
{
	cache_drop_long(cache, inode);
	cache_drop_paged(cache, inode);
}

/* The part of the key below the root of the mount. Empty: the key is not there. */
static struct bytes cache_path(const struct fs *fs, struct bytes key)
{
	size_t root_size = strlen(fs->options.root_key);
	bool is_below = key.size > root_size && key.data[root_size] == '/' &&
	                memcmp(key.data, fs->options.root_key, root_size) == 0;
	return is_below ? bytes_from(key, root_size + 1) : BYTES_NONE;
}

/* Doubts each name on the path of the key. Returns the directory that has the last one, pinned, or NULL. */
static struct node *cache_doubt_path(struct cache *cache, struct bytes key, int64_t revision)
{
	struct fs *fs = cache->fs;
	struct bytes rest = cache_path(fs, key);
	struct node *directory = rest.size != 0 ? node_find(fs->nodes, NODE_ID_ROOT) : NULL;
	for (struct node *next; directory != NULL; directory = next) {
		const uint8_t *slash = rest.size != 0 ? memchr(rest.data, '/', rest.size) : NULL;
		struct bytes segment = bytes_of(rest.data, slash != NULL ? (size_t)(slash - rest.data) : rest.size);
		cached_names_doubt(fs->names, node_id(directory), segment, revision);
		if (slash == NULL)
			break;
		next = node_find_child(fs->nodes, directory, segment, true);
		rest = bytes_from(rest, segment.size + 1);
		node_unpin(fs->nodes, directory);
	}
	return directory;
}

/* The record may have a name that the event does not mention: the one that was linked. */
static void cache_follow_record(struct cache *cache, uint64_t record_id, int64_t revision)
{
	AUTO_ARENA struct arena arena = {0};
	struct node *inode = node_find_record(cache->fs->nodes, record_id);
	if (inode == NULL)
		return;
	const struct node_look look = node_look(cache->fs->nodes, inode, &arena);
	cached_names_doubt(cache->fs->names, look.parent_id, look.segment, revision);
	cache_drop_changed(cache, inode);
	node_unpin(cache->fs->nodes, inode);
}

/* True: the event can affect only the file's own name, which cache_follow_record() finds without walking the path. */
static bool cache_event_overwrites(const struct kv_event *event)
{
	return event->type == KV_EVENT_PUT && event->has_prev && event->prev.id == event->record.id &&
	       !event->record.is_linked && !event->prev.is_linked && !object_key_is_directory(event->record.key);
}

void cache_follow(struct cache *cache, const struct kv_change *change)
{
	for (size_t i = 0; i < change->event_count && fs_has_leases(cache->fs); i++) {
		const struct kv_event *event = &change->events[i];
		if (!cache_event_overwrites(event))
			node_unpin(cache->fs->nodes, cache_doubt_path(cache, event->record.key, change->revision));
		cache_follow_record(cache, event->record.id, change->revision);
		if (event->has_prev && event->prev.id != event->record.id)
			cache_follow_record(cache, event->prev.id, change->revision);
	}
}

void cache_follow_replaced(struct cache *cache, int64_t revision)
{
	cached_names_doubt_all(cache->fs->names, revision);
	node_each_held(cache->fs->nodes, cache_drop_changed, cache);
}

/* If this node has not applied a rename yet, the file is not found here. Then the rename doubts its name, and
 * cache_name_is_right() does not confirm it. */
void cache_excluded(void *argument, struct bytes key)
{
	AUTO_ARENA struct arena arena = {0};
	struct cache *cache = argument;
	struct fs *fs = cache->fs;
	atomic_store(cache_excluded_slot(cache, key), true);
	struct node *directory = cache_doubt_path(cache, key, 0);
	if (directory == NULL)
		return;
	struct node *inode = node_find_child(fs->nodes, directory, node_key_segment(key), false);
	if (inode != NULL)
		cache_drop_long(cache, inode);
	pthread_mutex_lock(&cache->mutex); /* cache_keep_attr() finds the name expiring, or the earlier lease */
	if (!HAS_BUG(BUSY_NAME_KEPT))
		cached_names_expire(fs->names, node_id(directory), arena_dup_string(&arena, node_key_segment(key)));
	pthread_mutex_unlock(&cache->mutex);
	node_unpin(fs->nodes, inode);
	node_unpin(fs->nodes, directory);
}
