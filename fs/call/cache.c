/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/call/cache.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/bug.h"
#include "base/clock.h"
#include "base/memory.h"
#include "fs/call/call.h"
#include "fs/cache/cache.h"

/* Attributes that end with a lease. */
struct leased {
	uint64_t until_ns;
};

struct cache {
	struct fs *fs;
	struct cache_readers readers;
	atomic_bool was_excluded[CACHE_EXCLUDED_SLOTS]; /* by the hash of the key */
	_Atomic uint64_t arrivals_resume_ms;            /* steady clock: see CACHE_ARRIVAL_PAUSE_MS */
	pthread_mutex_t mutex;                          /* protects the rest. With it, only other leaves are taken */
	struct map leased;                              /* by node id */
	struct call *held;                              /* linked by next_waiter */
	atomic_bool is_closed;                          /* set with the mutex held */
	_Atomic int32_t openers[CACHE_OPENERS];         /* see cache_expects_open() */
};

static void cache_drop_long(void *argument, struct node *node)
{
	struct cache *cache = argument;
	struct node_cached *cached = node_cached(node);
	if (!atomic_load(&cached->is_long) || HAS_BUG(ATTRIBUTES_KEPT))
		return;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&cache->mutex);
	reply_forget_attr(cache->fs, node_id(node));
	node_set_asked(node); /* a watch may have been set without a request */
	atomic_store(&cached->is_long, false);
}

static void cache_drop_one_locked(struct cache *cache, uint64_t id)
{
	struct leased *leased = map_remove(&cache->leased, id);
	if (leased != NULL)
		reply_forget_attr(cache->fs, id);
	free(leased);
}

void cache_drop_paged(struct cache *cache, struct node *node)
{
	if (!fs_reads_pages(cache->fs))
		return;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&cache->mutex);
	cache_drop_one_locked(cache, node_id(node));
	cache->readers.end_lease(node_get_stage(cache->fs->nodes, node));
}

/* The lease of a changed file is over. But if cache_review() dropped its attributes later, the kernel could ignore the
 * answer with the new size. */
static void cache_drop_changed(void *cache, struct node *node)
{
	cache_drop_long(cache, node);
	cache_drop_paged(cache, node);
}

/* Drops the attributes whose lease ends by this time. The kernel counts from when a thread has taken the answer, so it
 * may have them for longer. */
static void cache_drop_leased(struct cache *cache, uint64_t by_ns)
{
	struct map kept = {0};
	uint64_t id;
	void *value;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&cache->mutex);
	for (size_t at = 0; map_next(&cache->leased, &at, &id, &value);) {
		if (((const struct leased *)value)->until_ns > by_ns) {
			map_set(&kept, id, value);
			continue;
		}
		reply_forget_attr(cache->fs, id);
		free(value);
	}
	map_fini(&cache->leased);
	cache->leased = kept;
}

void cache_recalled(void *cache)
{
	cache_drop_leased(cache, HAS_BUG(CACHED_AFTER_RECALL) ? 0 : UINT64_MAX);
}

void cache_suspended(void *argument, struct bytes key)
{
	struct cache *cache = argument;
	struct node *node = node_find_key(cache->fs->nodes, key);
	if (node == NULL)
		return;
	atomic_store(&node_cached(node)->changed_ms, clock_steady_ms());
	pthread_mutex_lock(&cache->mutex);
	if (object_key_is_directory(key) || !HAS_BUG(SUSPENDED_FILE_KEPT))
		cache_drop_one_locked(cache, node_id(node));
	pthread_mutex_unlock(&cache->mutex);
	node_unpin(cache->fs->nodes, node);
}

/* ---- changes: rule 3 ---- */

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
	struct node *node = node_find_record(cache->fs->nodes, record_id);
	if (node == NULL)
		return;
	const struct node_look look = node_look(cache->fs->nodes, node, &arena);
	cached_names_doubt(cache->fs->names, look.parent_id, look.segment, revision);
	cache_drop_changed(cache, node);
	node_unpin(cache->fs->nodes, node);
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

/* ---- busy files: rule 8 ---- */

static atomic_bool *cache_excluded_slot(struct cache *cache, struct bytes key)
{
	return &cache->was_excluded[hash_bytes(HASH_START, key) % CACHE_EXCLUDED_SLOTS];
}

bool cache_was_excluded(struct cache *cache, struct bytes key)
{
	return atomic_load(cache_excluded_slot(cache, key));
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
	struct node *node = node_find_child(fs->nodes, directory, node_key_segment(key), false);
	if (node != NULL)
		cache_drop_long(cache, node);
	pthread_mutex_lock(&cache->mutex); /* cache_keep_attr() finds the name expiring, or the earlier lease */
	if (!HAS_BUG(BUSY_NAME_KEPT))
		cached_names_expire(fs->names, node_id(directory), arena_dup_string(&arena, node_key_segment(key)));
	pthread_mutex_unlock(&cache->mutex);
	node_unpin(fs->nodes, node);
	node_unpin(fs->nodes, directory);
}

/* ---- leases: rule 1 ---- */

uint64_t cache_permissions(const struct object *object)
{
	struct attr attr = {0};
	enum err err = object_attr(object, &attr);
	uint64_t owner = (uint64_t)attr.uid << 32 | attr.gid, mode = (uint64_t)attr.mode << 32 | (uint64_t)err << 1;
	return hash_bytes(owner * HASH_START + mode, attr.xattrs) | 1;
}

static uint64_t cache_lease_ns(const struct call *call)
{
	const struct cache_cover *cover = &call->cover;
	if (HAS_BUG(CACHED_WITHOUT_LEASE) && call->has_waited)
		return clock_steady_ns() + call->fs->options.read_lease_ms * CLOCK_NS_PER_MS;
	return cover->key.size != 0 ? replica_read_lease(call->fs->replica, cover->key, cover->index) : 0;
}

/* Does not stop at the first name without a lease, so that one request asks for all of them. */
static bool cache_covers_names(struct fs *fs, struct kv_view *view, const struct object *object)
{
	bool covers = replica_read_lease(fs->replica, object->key, kv_view_index(view)) != 0;
	for (size_t i = 0; i < object->names.count && !HAS_BUG(ONE_LINK_LEASED); i++)
		covers &= replica_read_lease(fs->replica, object->names.keys[i], kv_view_index(view)) != 0;
	return covers;
}

bool cache_covers_file(struct call *call, struct kv_view *view, struct node *node)
{
	struct object object;
	return fs_object(call->fs, view, node, &call->scratch, &object) == VERDICT_GO &&
	       cache_covers_names(call->fs, view, &object);
}

bool cache_covers(struct call *call)
{
	struct fs *fs = call->fs;
	struct object object;
	call->cover = (struct cache_cover){0};
	if (!call->kind->is_leased || !fs_has_leases(fs) || folder_is(node_id(call->nodes[0])))
		return false;
	struct kv_view *view = fs_view(fs);
	bool exists = fs_object(fs, view, call->nodes[0], &call->arena, &object) == VERDICT_GO;
	if (exists && object.names.count <= 1)
		call->cover = (struct cache_cover){object.key, kv_view_index(view), cache_permissions(&object)};
	bool covers_links = exists && object.names.count > 1 && cache_covers_names(fs, view, &object);
	kv_view_close(view);
	return covers_links || cache_lease_ns(call) != 0;
}

/* Changes are followed only below the root, and only by the names that the keys have. */
static bool cache_may_keep(struct call *call, struct node *node, const struct node_look *look)
{
	return bytes_have_prefix(call->cover.key, BYTES_LITERAL("/")) && look->state == NODE_LINKED &&
	       look->id == look->record_id && !folder_is(node_id(node)) && expirer_works(call->fs->expirer);
}

static bool cache_covers_name(struct call *call)
{
	const struct call_found *found = &call->found;
	return cache_lease_ns(call) != 0 && (S_ISDIR(found->stat.st_mode) || HAS_BUG(BUSY_NAME_KEPT) ||
	                                     !cache_was_excluded(call->fs->cache, found->key) ||
	                                     replica_read_lease(call->fs->replica, found->key, call->cover.index) != 0);
}

/* The name is added before the lease is checked: a change after that finds it. */
double cache_name_s(struct call *call)
{
	struct fs *fs = call->fs;
	const struct call_found *found = &call->found;
	const struct node_look look = node_look(fs->nodes, found->node, &call->scratch);
	const struct cached_name name = {.directory = node_id(call->nodes[0]),
	                                 .node = look.id,
	                                 .name = call->name,
	                                 .type = found->stat.st_mode & S_IFMT,
	                                 .permissions = found->permissions};
	atomic_store(&node_cached(found->node)->permissions, found->permissions);
	bool is_changing = clock_steady_ms() < atomic_load(&node_cached(call->nodes[0])->changed_ms) + CACHE_CHANGED_MS;
	if (!cache_may_keep(call, found->node, &look) || !bytes_equal(look.segment, bytes_of_string(call->name)) ||
	    (!look.is_directory && (found->stat.st_nlink != 1 || is_changing)) ||
	    replay_is_pending(fs->replay, name.directory, name.name) || !cache_covers_name(call) ||
	    !cached_names_add(fs->names, &name, call->thread, clock_steady_ms()))
		return 0;
	if (cache_covers_name(call))
		return (double)cached_names_valid_ms(&name) / 1000;
	cached_names_doubt(fs->names, name.directory, look.segment, 0);
	return 0;
}

/* While the answer with a name is under way, its thread must find no attributes. Then it asks for them, which shows
 * that it has taken the name. lookup_may_be_misnamed() must see the threads that pass before a replayed rename. */
static bool cache_may_keep_attr(struct call *call)
{
	struct fs *fs = call->fs;
	const struct node_look look = node_look(fs->nodes, call->nodes[0], NULL);
	return cache_may_keep(call, call->nodes[0], &look) &&
	       atomic_load(&node_cached(call->nodes[0])->permissions) == call->cover.permissions &&
	       (fs->init.has_stable_names || !replay_is_pending(fs->replay, look.id, NULL)) &&
	       !cached_names_are_under_way(fs->names, look.id, clock_steady_ms());
}

/* A thread that has opened a file since it last asked about a closed one is probably reading one file after another, as
 * grep -r does. Its next OPEN would drop long-lived attributes, and the kernel would have to ask for them again. */
static bool cache_expects_open(struct cache *cache, int32_t thread)
{
	return thread != 0 && atomic_exchange(&cache->openers[(uint32_t)thread % CACHE_OPENERS], 0) == thread;
}

/* The end of the attributes; 0: now; UINT64_MAX: after CACHED_NAMES_FILE_MS. Threads that drop attributes take the
 * mutex, too. So they find the node, or this finds the lease gone. */
static uint64_t cache_keep_attr(struct call *call, enum cache_file file)
{
	struct cache *cache = call->fs->cache;
	struct node_cached *cached = node_cached(call->nodes[0]);
	uint64_t id = node_id(call->nodes[0]);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&cache->mutex);
	if (cache->is_closed || cached_names_are_expiring(call->fs->names, id))
		return 0;
	if (file == CACHE_FILE_CLOSED && !cache_expects_open(cache, call->thread) &&
	    clock_steady_ms() > atomic_load(&cached->opened_ms) + CACHE_OPENED_MS) {
		bool was_long = atomic_exchange(&cached->is_long, true);
		if (cache_lease_ns(call) != 0 && clock_steady_ms() > atomic_load(&cached->opened_ms) + CACHE_OPENED_MS)
			return UINT64_MAX;
		atomic_store(&cached->is_long, was_long);
	}
	uint64_t until_ns = cache_lease_ns(call);
	if (until_ns == 0 ||
	    (file != CACHE_DIRECTORY && fs_reads_pages(call->fs) && !cache->readers.lease(call, until_ns)))
		return 0;
	struct leased *leased = map_find(&cache->leased, id);
	if (leased == NULL)
		map_set(&cache->leased, id, leased = memory_new(sizeof *leased));
	leased->until_ns = until_ns;
	return until_ns;
}

void cache_reply_attr(struct call *call, const struct stat *stat, enum cache_file file)
{
	_Atomic uint64_t *known = &node_cached(call->nodes[0])->permissions;
	if (file != CACHE_DIRECTORY && atomic_load(known) != call->cover.permissions)
		atomic_store(known, 0); /* the kernel may take these, or not */
	bool keeps = call->fresh && file != CACHE_FILE_UNSAVED && cache_may_keep_attr(call);
	uint64_t until_ns = keeps ? cache_keep_attr(call, file) : 0;
	if (until_ns == 0 || until_ns == UINT64_MAX)
		fuse_reply_attr(call->req, stat, until_ns == 0 ? 0 : (double)CACHED_NAMES_FILE_MS / 1000);
	else
		timed_reply_attr(call->req, stat, until_ns);
}

/* fstat(2) passes no directory. */
void cache_opened(struct cache *cache, struct node *node, int32_t thread)
{
	atomic_store(&cache->openers[(uint32_t)thread % CACHE_OPENERS], thread);
	atomic_store(&node_cached(node)->opened_ms, clock_steady_ms());
	cache_drop_long(cache, node);
}

/* ---- waiting for names: rules 4, 5 and 10 ---- */

bool cache_hold(struct call *call, bool (*waits)(struct call *call), void (*then)(struct call *call))
{
	struct cache *cache = call->fs->cache;
	if (!waits(call))
		return false;
	call_arm(call);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&cache->mutex);
	if (!waits(call))
		return false;
	call->held.waits = waits;
	call->held.then = then;
	call->held.since_ms = clock_steady_ms();
	call->next_waiter = cache->held;
	cache->held = call;
	return true;
}

static bool cache_names_expire(struct call *call)
{
	return cached_names_are_expiring(call->fs->names, call->held.directory);
}

/* 0: the call waits on. `stuck`: see CACHE_HELD_MS. */
static int cache_overdue(const struct call *call, uint64_t now_ms, uint64_t stuck)
{
	if (now_ms < call->held.since_ms + CACHE_HELD_MS)
		return 0;
	if (stuck != 0 && call->held.directory == stuck)
		return ESTALE;
	return now_ms > call->held.since_ms + call->fs->options.read_timeout_ms ? EIO : 0;
}

/* Continues the calls that wait no more, and ends those that are overdue at this time. */
static void cache_release(struct cache *cache, uint64_t now_ms, uint64_t stuck)
{
	struct call *ready = NULL, *overdue = NULL;
	pthread_mutex_lock(&cache->mutex);
	for (struct call **at = &cache->held, *call; (call = *at) != NULL;) {
		bool waits = call->held.waits(call);
		if (waits && cache_overdue(call, now_ms, stuck) == 0) {
			at = &call->next_waiter;
			continue;
		}
		*at = call->next_waiter;
		struct call **list = waits ? &overdue : &ready;
		call->next_waiter = *list;
		*list = call;
	}
	pthread_mutex_unlock(&cache->mutex);
	for (struct call *next; ready != NULL; ready = next) {
		next = ready->next_waiter;
		ready->held.then(ready);
	}
	for (struct call *next; overdue != NULL; overdue = next) {
		next = overdue->next_waiter;
		call_finish(overdue, cache_overdue(overdue, now_ms, stuck));
	}
}

static bool cache_name_is_right(struct call *call, struct kv_view *view, const struct object *directory,
                                const struct cached_name *name)
{
	struct dentry dentry;
	return dentry_read(view, directory, name->name, &call->scratch, &dentry) == VERDICT_GO &&
	       dentry.kind != DENTRY_NEGATIVE && object_id(&dentry.object) == name->node &&
	       dentry.object.names.count <= 1 && cache_permissions(&dentry.object) == name->permissions &&
	       (dentry.object.is_directory || HAS_BUG(BUSY_NAME_KEPT) ||
	        !cache_was_excluded(call->fs->cache, dentry.object.key));
}

static void cache_judge_doubted(struct call *call, struct kv_view *view)
{
	struct fs *fs = call->fs;
	struct cached_name *doubted = NULL;
	struct object directory;
	size_t count = cached_names_doubted(fs->names, node_id(call->nodes[0]), &call->scratch, &doubted);
	bool exists = count != 0 && fs_object(fs, view, call->nodes[0], &call->scratch, &directory) == VERDICT_GO;
	for (size_t i = 0; i < count && !HAS_BUG(NAMES_NOT_DOUBTED); i++) {
		if (exists && cache_name_is_right(call, view, &directory, &doubted[i]))
			cached_names_confirm(fs->names, &doubted[i], kv_view_revision(view));
		else
			cached_names_expire(fs->names, doubted[i].directory, doubted[i].name);
	}
}

/* Rule 7 for a directory that is not looked up: the root, or a working directory. The helper's check of the permissions
 * makes the kernel take them, and forget the access control lists. */
static void cache_refresh_permissions(struct call *call)
{
	uint64_t permissions = call->cover.permissions;
	_Atomic uint64_t *known = &node_cached(call->nodes[0])->permissions;
	if (permissions == 0 || atomic_load(known) == permissions || !expirer_works(call->fs->expirer))
		return;
	cached_names_expire_self(call->fs->names, node_id(call->nodes[0]), clock_steady_ms());
	atomic_store(known, permissions);
}

void cache_look_again(struct call *call)
{
	cache_covers(call);
	call_work(call);
}

/* Once the cache is closed, the replay is about to stop, and cache_give_up() would answer a waiting request with an
 * error. */
static bool cache_awaits_arrival(struct call *call)
{
	struct cache *cache = call->fs->cache;
	if (atomic_load(&node_cached(call->nodes[0])->arrivals) == 0 || cache->is_closed)
		return false;
	uint64_t now_ms = clock_steady_ms();
	if (now_ms < cache->arrivals_resume_ms)
		return false;
	if (now_ms < call->begun_ns / CLOCK_NS_PER_MS + CACHE_ARRIVAL_MS)
		return true;
	cache->arrivals_resume_ms = now_ms + CACHE_ARRIVAL_PAUSE_MS;
	return false;
}

bool cache_holds(struct call *call, struct kv_view *view)
{
	if (call->is_own)
		return false;
	call->held.directory = node_id(call->nodes[0]);
	if (cache_hold(call, cache_awaits_arrival, cache_look_again))
		return true;
	if (!fs_has_leases(call->fs))
		return false;
	if (call->fresh) {
		cache_judge_doubted(call, view);
		cache_refresh_permissions(call);
	} else { /* the root answers without a quorum, but its names must not */
		cached_names_expire_in(call->fs->names, call->held.directory);
	}
	/* A helper that is just starting may need files of the mount. */
	return cache_names_expire(call) && !own_thread(call->thread) && !HAS_BUG(DIRECTORY_NOT_HELD) &&
	       cache_hold(call, cache_names_expire, cache_look_again);
}

/* The kernel has not looked a cached name up for this call, so it is noted here. */
static bool cache_holds_removal(struct call *call, uint64_t directory, const char *name)
{
	uint64_t node = HAS_BUG(OWN_NAME_KEPT) ? 0 : cached_names_expire(call->fs->names, directory, name);
	if (node == 0)
		return false;
	last_lookups_set(&call->fs->last_lookups, call->thread, directory, name, node);
	call->held.directory = directory;
	return cache_hold(call, cache_names_expire, cache_run_removal);
}

void cache_run_removal(struct call *call)
{
	if (!cache_holds_removal(call, node_id(call->nodes[0]), call->name) &&
	    (call->new_name == NULL || !cache_holds_removal(call, node_id(call->nodes[1]), call->new_name)))
		call_run(call);
}

/* ---- the expirer, and the time ---- */

void cache_expiry_begins(void *fs, uint64_t directory)
{
	struct cache *cache = ((struct fs *)fs)->cache;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&cache->mutex);
	cache_drop_one_locked(cache, directory);
}

void cache_continue(void *fs)
{
	cache_release(((struct fs *)fs)->cache, 0, 0);
}

void cache_review(struct cache *cache)
{
	uint64_t now_ms = clock_steady_ms();
	cache_drop_leased(cache, now_ms * CLOCK_NS_PER_MS);
	cached_names_sweep(cache->fs->names, now_ms);
	cache_release(cache, now_ms, expirer_review(cache->fs->expirer, now_ms - CACHE_HELD_MS / 2));
}

/* ---- start and end ---- */

struct cache *cache_new(struct fs *fs, struct cache_readers readers)
{
	struct cache *cache = memory_new(sizeof *cache);
	cache->fs = fs;
	cache->readers = readers;
	pthread_mutex_init(&cache->mutex, NULL);
	return cache;
}

/* The helper finds directories by their handles, which needs root. */
enum err cache_start(struct cache *cache)
{
	return fs_has_leases(cache->fs) && geteuid() == 0 ? expirer_start(cache->fs->expirer) : ERR_OK;
}

static void cache_close(struct cache *cache)
{
	pthread_mutex_lock(&cache->mutex);
	cache->is_closed = true;
	pthread_mutex_unlock(&cache->mutex);
	cache_recalled(cache);
	node_each_held(cache->fs->nodes, cache_drop_long, cache);
}

bool cache_empty(struct cache *cache, uint64_t until_ns)
{
	cache_close(cache);
	return cached_names_close(cache->fs->names, until_ns);
}

void cache_stop(struct cache *cache)
{
	cache_close(cache);
	expirer_stop(cache->fs->expirer);
}

void cache_give_up(struct cache *cache)
{
	cache_release(cache, UINT64_MAX, 0);
}

void cache_free(struct cache *cache)
{
	map_fini(&cache->leased);
	pthread_mutex_destroy(&cache->mutex);
	free(cache);
}
