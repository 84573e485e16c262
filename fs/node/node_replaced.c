/* SPDX-License-Identifier: Apache-2.0 */
/* The whole state was replaced, and no change says where the nodes are now. Each node is looked for at its old place,
 * then by its id. Directories come first, so that objects in a directory that moved are found there. Nodes that are
 * nowhere become GONE. */
#include <stdlib.h>

#include "fs/node/node.h"
#include "fs/node/node_table.h"

struct mover {
	struct node *node; /* pinned */
	struct bytes was;  /* its key in the state before */
	struct bytes is;   /* its key now; empty: it is nowhere */
	struct kv_found *found;
};

struct movers {
	struct mover *list;
	size_t count;
};

struct replaced {
	struct node_table *table;
	struct kv_view *before, *now;
	struct movers files, directories;
	struct arena arena;   /* for the whole run */
	struct arena scratch; /* for one look */
};

/* From now on, callers with an older view must look again, and wait until the table has followed. */
static void replaced_begin(struct replaced *replaced)
{
	struct node_table *table = replaced->table;
	struct arena *arena = &replaced->arena;
	uint64_t id;
	void *value;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	table->names_revision = kv_view_revision(replaced->now);
	for (size_t at = 0; map_next(&table->by_record, &at, &id, &value);) {
		struct mover mover = {.node = value};
		if (mover.node == &table->root || mover.node->state != NODE_LINKED)
			continue;
		if (node_key_locked(table, mover.node, arena, &mover.was) != ERR_OK)
			mover.was = BYTES_NONE;
		mover.node->pins++;
		struct movers *movers = mover.node->is_directory ? &replaced->directories : &replaced->files;
		movers->list = arena_more(arena, movers->list, movers->count, sizeof *movers->list);
		movers->list[movers->count++] = mover;
	}
}

static bool node_is_in(struct replaced *replaced, struct node *node, struct bytes key)
{
	struct node_table *table = replaced->table;
	struct kv_directory directory;
	struct kv_record record;
	uint64_t id = node_record_id(table, node);
	arena_reset(&replaced->scratch);
	if (node->is_directory)
		return kv_directory(replaced->now, key, &directory) == ERR_OK && directory.id == id;
	if (kv_look(replaced->now, key, &replaced->scratch, &record) != ERR_OK || record.id != id)
		return false;
	node_update_revision(table, node, kv_content_revision(&record)); /* loaded content may be old */
	return true;
}

/* Tries the node's place in the table, where its directory may have taken it; then its old place; then its other names.
 * The store knows the names of a file that has, or had, several. */
static struct bytes node_place_now(struct replaced *replaced, struct node *node, struct bytes was)
{
	struct bytes key;
	struct kv_names names = {0};
	uint64_t id = node_record_id(replaced->table, node);
	if (node_key(replaced->table, node, &replaced->arena, &key, NULL) == ERR_OK && node_is_in(replaced, node, key))
		return key;
	if (was.size != 0 && node_is_in(replaced, node, was))
		return was;
	if (!node->is_directory && kv_names(replaced->now, id, &replaced->arena, &names) != ERR_OK)
		return BYTES_NONE;
	for (size_t i = 0; i < names.count; i++)
		if (node_key_is_ours(replaced->table, names.keys[i]) && node_is_in(replaced, node, names.keys[i]))
			return names.keys[i];
	return BYTES_NONE;
}

static void movers_find(struct replaced *replaced, struct movers *movers)
{
	struct arena *arena = &replaced->arena;
	struct kv_found *found = arena_zero(arena, movers->count + 1, sizeof *found);
	size_t count = 0;
	for (size_t i = 0; i < movers->count; i++) {
		struct mover *mover = &movers->list[i];
		mover->is = node_place_now(replaced, mover->node, mover->was);
		if (mover->is.size != 0)
			continue;
		mover->found = &found[count++];
		mover->found->id = node_record_id(replaced->table, mover->node);
	}
	if (count == 0)
		return;
	bool are_directories = movers == &replaced->directories;
	enum err err = are_directories ? kv_find_directories(replaced->now, found, count, arena)
	                               : kv_find_keys(replaced->now, found, count, arena);
	for (size_t i = 0; i < movers->count && err == ERR_OK; i++) {
		struct mover *mover = &movers->list[i];
		if (mover->found && mover->found->key.size != 0 &&
		    node_key_is_ours(replaced->table, mover->found->key) &&
		    node_is_in(replaced, mover->node, mover->found->key))
			mover->is = mover->found->key;
	}
}

static int higher_first(const void *left, const void *right)
{
	const struct mover *a = left, *b = right;
	return (a->is.size > b->is.size) - (a->is.size < b->is.size);
}

/* All nodes leave before the first one arrives, because they or their directories may have changed places. A directory
 * arrives before the nodes in it. */
static void movers_put(struct replaced *replaced, struct movers *movers)
{
	struct node_table *table = replaced->table;
	if (movers->count != 0)
		qsort(movers->list, movers->count, sizeof *movers->list, higher_first);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	for (size_t i = 0; i < movers->count; i++)
		node_detach_locked(table, movers->list[i].node);
	for (size_t i = 0; i < movers->count; i++)
		if (movers->list[i].is.size != 0 && movers->list[i].node->state == NODE_LINKED)
			node_put_at_key_locked(table, movers->list[i].node, movers->list[i].is);
}

static void mover_mark_gone(struct replaced *replaced, const struct mover *mover, node_deleted deleted, void *argument)
{
	struct kv_record record;
	arena_reset(&replaced->scratch);
	bool has = mover->was.size != 0 &&
	           kv_get(replaced->before, mover->was, &replaced->scratch, &record) == ERR_OK &&
	           record.id == node_record_id(replaced->table, mover->node);
	if (deleted && !mover->node->is_directory)
		deleted(argument, mover->node, has ? &record : NULL);
	node_mark_gone(replaced->table, mover->node);
}

static void movers_follow(struct replaced *replaced, struct movers *movers, node_deleted deleted, void *argument)
{
	movers_find(replaced, movers);
	movers_put(replaced, movers);
	for (size_t i = 0; i < movers->count; i++) {
		if (movers->list[i].is.size == 0)
			mover_mark_gone(replaced, &movers->list[i], deleted, argument);
		node_unpin(replaced->table, movers->list[i].node);
	}
}

void node_follow_replaced(struct node_table *table, const struct node_states *states, node_deleted deleted,
                          void *argument)
{
	struct replaced replaced = {.table = table, .before = states->before, .now = states->now};
	replaced_begin(&replaced);
	movers_follow(&replaced, &replaced.directories, deleted, argument);
	movers_follow(&replaced, &replaced.files, deleted, argument);
	arena_fini(&replaced.scratch);
	arena_fini(&replaced.arena);
	node_table_followed(table, kv_view_revision(states->now));
}
