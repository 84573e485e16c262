/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/node/node.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/memory.h"
#include "fs/node/listing.h"
#include "fs/node/node_table.h"
#include "store/object/object.h"

enum {
	NODE_DEPTH_MAX = 8192, /* a key has no more '/' than LIMIT_KEY_BYTES */
};

/* ---- places ---- */

/* by_place compares the nodes that it finds, so a collision costs only a comparison. */
static uint64_t place_hash(const struct node *parent, struct bytes segment, bool is_directory)
{
	return hash_bytes(HASH_START ^ (uint64_t)(uintptr_t)parent ^ is_directory, segment) | 1;
}

static uint64_t node_hash(const struct node *node)
{
	return place_hash(node->parent, node->segment, node->is_directory);
}

static struct node *node_child_locked(struct node_table *table, const struct node *parent, struct bytes segment,
                                      bool is_directory)
{
	struct node *node = map_find(&table->by_place, place_hash(parent, segment, is_directory));
	while (node &&
	       !(node->parent == parent && node->is_directory == is_directory && bytes_equal(node->segment, segment)))
		node = node->place_next;
	return node;
}

void node_detach_locked(struct node_table *table, struct node *node)
{
	if (!node->parent)
		return;
	uint64_t hash = node_hash(node);
	struct node *first = map_find(&table->by_place, hash);
	if (first == node) {
		if (node->place_next)
			map_set(&table->by_place, hash, node->place_next);
		else
			map_remove(&table->by_place, hash);
	} else {
		while (first->place_next != node)
			first = first->place_next;
		first->place_next = node->place_next;
	}
	node->place_next = NULL;
	struct node *parent = node->parent;
	node->parent = NULL;
	bytes_replace(&node->segment, BYTES_NONE);
	node_unpin_locked(table, parent);
}

void node_state_set_locked(struct node_table *table, struct node *node, enum node_state state)
{
	if (state == NODE_STAGED)
		map_set(&table->staged, node->id, node);
	else if (node->state == NODE_STAGED)
		map_remove(&table->staged, node->id);
	bool is_recorded = node->state == state && node->place_entry.offset != 0;
	node->state = state;
	if (!is_recorded)
		node_record_place_locked(table, node);
}

void node_mark_gone_locked(struct node_table *table, struct node *node)
{
	check(!node_is_top(table, node));
	node_state_set_locked(table, node, NODE_GONE);
	node->pins++; /* so that detaching does not free it */
	node_detach_locked(table, node);
	node_unpin_locked(table, node);
}

static bool node_is_above(const struct node *upper, const struct node *node)
{
	while (node && node != upper)
		node = node->parent;
	return node != NULL;
}

void node_put_locked(struct node_table *table, struct node *node, struct node *parent, struct bytes segment)
{
	if (node->parent == parent && bytes_equal(node->segment, segment))
		return;
	/* The new parent is below the node: a view of another revision than the table's showed that. The node stays
	 * where it was until the next look. */
	if (node_is_above(node, parent))
		return;
	struct node *occupant = node_child_locked(table, parent, segment, node->is_directory);
	parent->pins++;
	node->pins++;
	if (occupant)
		node_mark_gone_locked(table, occupant);
	struct bytes copy = bytes_of(memory_dup(segment.data, segment.size), segment.size);
	node_detach_locked(table, node);
	node->parent = parent; /* keeps the pin taken above */
	node->segment = copy;
	uint64_t hash = node_hash(node);
	node->place_next = map_find(&table->by_place, hash);
	map_set(&table->by_place, hash, node);
	node->pins--;
	node_record_place_locked(table, node);
}

/* ---- keys ---- */

static struct bytes node_top_key(const struct node_table *table, const struct node *top)
{
	return bytes_of_string(top == &table->root ? table->root_prefix : "");
}

struct node *node_walk_locked(struct node_table *table, struct bytes key, struct bytes *ret_rest)
{
	struct node *node = bytes_have_prefix(key, BYTES_LITERAL("/")) ? &table->root : &table->keys;
	struct bytes rest = bytes_from(key, node_top_key(table, node).size);
	for (;;) {
		const uint8_t *slash = rest.size ? memchr(rest.data, '/', rest.size) : NULL;
		if (!slash)
			break;
		size_t size = (size_t)(slash - rest.data);
		struct node *child = node_child_locked(table, node, bytes_of(rest.data, size), true);
		if (!child)
			break;
		node = child;
		rest = bytes_from(rest, size + 1);
	}
	*ret_rest = rest;
	return node;
}

struct node *node_at_locked(struct node_table *table, struct bytes key)
{
	if (!node_key_is_ours(table, key))
		return NULL;
	struct bytes rest;
	struct node *node = node_walk_locked(table, key, &rest);
	if (rest.size == 0)
		return node;
	return memchr(rest.data, '/', rest.size) ? NULL : node_child_locked(table, node, rest, false);
}

bool node_is_at_locked(const struct node_table *table, const struct node *node, struct bytes key)
{
	size_t end = key.size;
	for (; !node_is_top(table, node); node = node->parent) {
		size_t size = node->segment.size + (node->is_directory ? 1 : 0);
		if (!node->parent || end < size || (node->is_directory && key.data[end - 1] != '/'))
			return false;
		end -= size;
		if (node->segment.size != 0 && memcmp(key.data + end, node->segment.data, node->segment.size) != 0)
			return false;
	}
	return bytes_equal(bytes_of(key.data, end), node_top_key(table, node));
}

void node_put_at_key_locked(struct node_table *table, struct node *node, struct bytes key)
{
	if (node_key_is_top(bytes_of_string(table->root_prefix), key))
		return;
	/* Walks only to the directory's key: a node at the key itself would be in the way. */
	size_t end = key.size - (node->is_directory ? 1 : 0), start = end;
	while (start > 0 && key.data[start - 1] != '/')
		start--;
	struct bytes rest, above = bytes_of(key.data, start);
	struct node *parent = node_walk_locked(table, above, &rest);
	for (const uint8_t *slash; rest.size != 0 && (slash = memchr(rest.data, '/', rest.size));) {
		size_t size = (size_t)(slash - rest.data);
		struct node *made = node_new_locked(table, 0, true);
		node_put_locked(table, made, parent, bytes_of(rest.data, size));
		parent = made;
		rest = bytes_from(rest, size + 1);
	}
	node_put_locked(table, node, parent, bytes_of(key.data + start, end - start));
}

enum err node_key_locked(struct node_table *table, const struct node *node, struct arena *arena, struct bytes *ret_key)
{
	size_t size = 0;
	unsigned depth = 0;
	const struct node *at = node;
	for (; !node_is_top(table, at); at = at->parent) {
		if (!at->parent)
			return at->state == NODE_GONE ? ERR_NOT_FOUND : ERR_CONFLICT;
		check(depth++ < NODE_DEPTH_MAX);
		size += at->segment.size + (at->is_directory ? 1 : 0);
	}
	size += node_top_key(table, at).size;
	uint8_t *key = arena_take(arena, size + 1);
	*ret_key = bytes_of(key, size);
	for (at = node; !node_is_top(table, at); at = at->parent) {
		if (at->is_directory)
			key[--size] = '/';
		size -= at->segment.size;
		if (at->segment.size != 0)
			memcpy(key + size, at->segment.data, at->segment.size);
	}
	memcpy(key, table->root_prefix, size);
	return ERR_OK;
}

/* ---- making and freeing ---- */

struct node *node_new_locked(struct node_table *table, uint64_t record_id, bool is_directory)
{
	struct node *node = memory_new(sizeof *node);
	*node = (struct node){.id = record_id, .record_id = record_id, .is_directory = is_directory};
	if (record_id != 0) {
		check(!map_find(&table->by_id, record_id));
		map_set(&table->by_id, record_id, node);
		map_set(&table->by_record, record_id, node);
	}
	return node;
}

static void node_fini(struct node_table *table, struct node *node)
{
	if (node->stage)
		table->stage_free(node->stage);
	if (node->listing)
		listing_fini(node->listing);
	free(node->listing);
	free(node->staging);
	ledger_remove(table->ledger, &node->place_entry);
	ledger_remove(table->ledger, &node->inode_entry);
	free((void *)node->segment.data);
}

static void node_destroy(struct node_table *table, struct node *node)
{
	node_fini(table, node);
	free(node);
}

/* Frees a node that nothing holds, then its parent if nothing else holds that, and so on upwards. */
static void node_sweep_locked(struct node_table *table, struct node *node)
{
	if (node->lookups != 0 || node->pins != 0 || node_is_top(table, node))
		return;
	node_state_set_locked(table, node, NODE_GONE);
	if (node->id != 0)
		map_remove(&table->by_id, node->id);
	if (node->record_id != 0 && map_find(&table->by_record, node->record_id) == node)
		map_remove(&table->by_record, node->record_id);
	node->pins = 1;
	node_detach_locked(table, node);
	node_destroy(table, node);
}

void node_unpin_locked(struct node_table *table, struct node *node)
{
	check(node->pins > 0);
	node->pins--;
	node_sweep_locked(table, node);
}

void node_suspect_locked(struct node_table *table, struct node *node)
{
	if (node_is_top(table, node) || node->is_suspect || node->state == NODE_GONE)
		return;
	node->is_suspect = true;
	node->pins++;
	node->suspect_next = table->suspects;
	table->suspects = node;
}

struct node_table *node_table_new(const char *root_key, void (*stage_free)(struct stage *stage), struct ledger *ledger)
{
	struct node_table *table = memory_new(sizeof *table);
	table->ledger = ledger;
	table->stage_free = stage_free;
	table->root_prefix = memory_format("%s/", root_key);
	pthread_mutex_init(&table->mutex, NULL);
	pthread_cond_init(&table->followed, NULL);
	table->root = (struct node){.id = NODE_ID_ROOT, .record_id = NODE_ID_ROOT, .is_directory = true, .pins = 1};
	map_set(&table->by_id, NODE_ID_ROOT, &table->root);
	table->keys = (struct node){.id = NODE_ID_KEYS, .record_id = NODE_ID_KEYS, .is_directory = true, .pins = 1};
	if (root_key[0] == '\0')
		map_set(&table->by_id, NODE_ID_KEYS, &table->keys);
	return table;
}

void node_table_free(struct node_table *table)
{
	uint64_t key;
	void *value;
	/* The kernel sends no FORGET at an unmount: the nodes that it held are freed with the table. */
	for (size_t at = 0; map_next(&table->by_place, &at, &key, &value);) {
		for (struct node *node = value, *next; node; node = next) {
			next = node->place_next;
			if (node->id != 0)
				map_remove(&table->by_id, node->id);
			node_destroy(table, node);
		}
	}
	for (size_t at = 0; map_next(&table->by_id, &at, &key, &value);)
		if (!node_is_top(table, value))
			node_destroy(table, value);
	node_fini(table, &table->root);
	node_fini(table, &table->keys);
	map_fini(&table->by_id);
	map_fini(&table->by_record);
	map_fini(&table->by_place);
	map_fini(&table->staged);
	pthread_cond_destroy(&table->followed);
	pthread_mutex_destroy(&table->mutex);
	free(table->root_prefix);
	free(table);
}

/* ---- finding ---- */

static struct node *node_pinned(struct node *node)
{
	if (node)
		node->pins++;
	return node;
}

struct node *node_find(struct node_table *table, uint64_t id)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	return node_pinned(map_find(&table->by_id, id));
}

struct node *node_find_record(struct node_table *table, uint64_t record_id)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	return node_pinned(map_find(&table->by_record, record_id));
}

struct node *node_find_child(struct node_table *table, const struct node *parent, struct bytes segment,
                             bool is_directory)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	struct node *node = node_child_locked(table, parent, segment, is_directory);
	return node_pinned(node && node->record_id != 0 ? node : NULL);
}

struct node *node_find_key(struct node_table *table, struct bytes key)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	struct node *node = node_at_locked(table, key);
	return node_pinned(node && node->record_id != 0 ? node : NULL);
}

uint64_t node_id(const struct node *node)
{
	return node->id;
}

void node_set_asked(struct node *node)
{
	atomic_store(&node->asked_ns, clock_steady_ns());
}

struct node_cached *node_cached(struct node *node)
{
	return &node->cached;
}

uint64_t node_record_id(struct node_table *table, const struct node *node)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	return node->record_id;
}

struct node_look node_look(struct node_table *table, struct node *node, struct arena *arena)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	return (struct node_look){
	    .id = node->id,
	    .record_id = node->record_id,
	    .state = node->state,
	    .is_directory = node->is_directory,
	    .lookups = node->lookups,
	    .asked_ns = atomic_load(&node->asked_ns),
	    .parent_id = node->parent ? node->parent->id : 0,
	    .revision = node->revision,
	    .segment = arena ? arena_dup(arena, node->segment) : BYTES_NONE,
	};
}

enum err node_key(struct node_table *table, struct node *node, struct arena *arena, struct bytes *ret_key,
                  int64_t *ret_revision)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	enum err err = node_key_locked(table, node, arena, ret_key);
	if (ret_revision)
		*ret_revision = table->revision > table->names_revision ? table->revision : table->names_revision;
	return err;
}

/* ---- holding ---- */

void node_table_followed(struct node_table *table, int64_t revision)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	table->revision = revision;
	pthread_cond_broadcast(&table->followed);
}

struct node *node_pin(struct node_table *table, struct node *node)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	check(node->pins > 0 || node->lookups > 0);
	return node_pinned(node);
}

void node_unpin(struct node_table *table, struct node *node)
{
	if (!node)
		return;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	node_unpin_locked(table, node);
}

void node_set_awaited(struct node_table *table, uint64_t record_id, bool is_awaited)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	struct node *node = map_find(&table->by_record, record_id);
	if (node == NULL || node->is_awaited == is_awaited)
		return;
	node->is_awaited = is_awaited;
	node_record_place_locked(table, node);
	if (is_awaited)
		node->pins++;
	else
		node_unpin_locked(table, node);
}

void node_count_lookup(struct node_table *table, struct node *node)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	node->lookups++;
	node_record_lookups_locked(table, node);
}

void node_forget(struct node_table *table, uint64_t id, uint64_t count)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	struct node *node = map_find(&table->by_id, id);
	if (node && node != &table->root) {
		check(node->lookups >= count);
		node->lookups -= count;
		node_record_lookups_locked(table, node);
		node_sweep_locked(table, node);
	}
}

/* ---- findings of the handlers ---- */

static struct node *node_bind_locked(struct node_table *table, const struct node_place *place)
{
	struct node *occupant = node_child_locked(table, place->parent, place->segment, place->is_directory);
	/* Our staged file with that name becomes the file that is there, once it is committed. */
	if (occupant && occupant->state == NODE_STAGED)
		return occupant;
	struct node *node = map_find(&table->by_record, place->record_id);
	if (!node && occupant && occupant->record_id == 0) {
		node = occupant;
		node->id = node->record_id = place->record_id;
		map_set(&table->by_id, node->id, node);
		map_set(&table->by_record, node->record_id, node);
	}
	if (!node)
		node = node_new_locked(table, place->record_id, place->is_directory);
	node->pins++;
	node_put_locked(table, node, place->parent, place->segment);
	node->pins--;
	node_state_set_locked(table, node, NODE_LINKED);
	if (place->revision > node->revision)
		node->revision = place->revision;
	return node;
}

enum err node_bind(struct node_table *table, const struct node_place *place, struct node **ret_node)
{
	node_table_wait(table, place->view_revision);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	if (place->view_revision < table->names_revision)
		return ERR_CONFLICT;
	*ret_node = node_pinned(node_bind_locked(table, place));
	return ERR_OK;
}

struct node *node_bind_anyway(struct node_table *table, const struct node_place *place)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	return node_pinned(node_bind_locked(table, place));
}

struct node *node_expect(struct node_table *table, uint64_t record_id, mode_t type)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	struct node *node = node_new_locked(table, record_id, S_ISDIR(type));
	node_state_set_locked(table, node, NODE_GONE);
	return node_pinned(node);
}

enum err node_stage(struct node_table *table, const struct node_place *place, struct node **ret_node)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	struct node *occupant = node_child_locked(table, place->parent, place->segment, false);
	if (occupant && (occupant->state == NODE_STAGED || occupant->revision > place->view_revision ||
	                 table->revision > place->view_revision))
		return ERR_EXISTS;
	struct node *node = node_new_locked(table, place->record_id, false);
	node->pins++;
	node_put_locked(table, node, place->parent, place->segment);
	node_state_set_locked(table, node, NODE_STAGED);
	*ret_node = node; /* keeps the pin */
	return ERR_OK;
}

void node_commit(struct node_table *table, struct node *node, uint64_t record_id, int64_t revision)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	if (record_id != node->record_id) {
		map_remove(&table->by_record, node->record_id);
		node->record_id = record_id;
		if (!map_find(&table->by_record, record_id))
			map_set(&table->by_record, record_id, node);
		node_record_place_locked(table, node);
	}
	if (node->state == NODE_STAGED)
		node_state_set_locked(table, node, NODE_LINKED);
	if (revision > node->revision)
		node->revision = revision;
}

void node_mark_gone(struct node_table *table, struct node *node)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	node_mark_gone_locked(table, node);
}

void node_update_revision(struct node_table *table, struct node *node, int64_t revision)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	if (revision > node->revision)
		node->revision = revision;
}

void node_set_staging(struct node_table *table, struct node *directory, struct node_staging staging)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	if (directory->staging == NULL)
		directory->staging = memory_new(sizeof staging);
	*directory->staging = staging;
}

struct node_staging node_staging(struct node_table *table, const struct node *directory)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	return directory->staging != NULL ? *directory->staging : (struct node_staging){0};
}

size_t node_staged_count(struct node_table *table)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	return table->staged.count;
}

size_t node_staged_in(struct node_table *table, const struct node *parent, struct node **ret_nodes, size_t max)
{
	size_t count = 0;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	uint64_t key;
	void *value;
	for (size_t at = 0; count < max && map_next(&table->staged, &at, &key, &value);) {
		struct node *node = value;
		if (node->parent == parent && ret_nodes) {
			node->pins++;
			ret_nodes[count] = node;
		}
		count += node->parent == parent;
	}
	return count;
}

static size_t node_held(struct node_table *table, struct node ***ret_nodes)
{
	size_t count = 0;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	struct node **nodes = memory_new_array(table->by_id.count + 1, sizeof *nodes);
	uint64_t key;
	void *value;
	for (size_t at = 0; map_next(&table->by_id, &at, &key, &value);) {
		struct node *node = value;
		if (node->lookups == 0 && node != &table->root)
			continue;
		node->pins++;
		nodes[count++] = node;
	}
	*ret_nodes = nodes;
	return count;
}

void node_each_held(struct node_table *table, void (*visit)(void *argument, struct node *node), void *argument)
{
	AUTO_FREE struct node **held = NULL;
	for (size_t at = 0, count = node_held(table, &held); at < count; at++) {
		visit(argument, held[at]);
		node_unpin(table, held[at]);
	}
}

int64_t node_table_revision(struct node_table *table)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	return table->revision;
}

void node_table_wait(struct node_table *table, int64_t revision)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	while (table->revision < revision)
		pthread_cond_wait(&table->followed, &table->mutex);
}

struct stage *node_get_stage(struct node_table *table, struct node *node)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	return node->stage;
}

struct stage *node_offer_stage(struct node_table *table, struct node *node, struct stage *stage)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	if (!node->stage)
		node->stage = stage;
	stage = node->stage;
	return stage;
}

struct listing *node_listing(struct node_table *table, struct node *node)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	if (!node->listing) {
		node->listing = memory_new(sizeof *node->listing);
		listing_init(node->listing);
	}
	return node->listing;
}

/* ---- keys ---- */

bool node_key_is_shown(struct bytes root, struct bytes key)
{
	return root.size == 1 ? !object_key_is_own(key) : bytes_have_prefix(key, root);
}

bool node_key_is_top(struct bytes root, struct bytes key)
{
	return key.size == 0 || bytes_equal(key, root);
}

struct bytes node_parent_key(struct bytes key)
{
	size_t size = key.size != 0 && key.data[key.size - 1] == '/' ? key.size - 1 : key.size;
	while (size > 0 && key.data[size - 1] != '/')
		size--;
	return bytes_of(key.data, size);
}

struct bytes node_key_segment(struct bytes key)
{
	size_t parent_size = node_parent_key(key).size;
	size_t end = key.size != 0 && key.data[key.size - 1] == '/' ? key.size - 1 : key.size;
	return bytes_of(key.data + parent_size, end - parent_size);
}
