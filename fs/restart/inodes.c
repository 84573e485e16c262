/* SPDX-License-Identifier: Apache-2.0 */
/* The node table as bytes. Each node has a number there: 1 is the root, and each node comes after its parent. */
#include <stdlib.h>

#include "base/memory.h"
#include "fs/node/node_table.h"
#include "fs/restart/sections.h"
#include "base/buffer.h"
#include "base/cursor.h"

enum { SAVED_ROOT = 1 };

struct saving {
	struct node_table *table;
	struct buffer *buffer;
	struct map numbers; /* address of a node → its number */
};

static uintptr_t saving_number(const struct saving *saving, const struct node *node)
{
	return node ? (uintptr_t)map_find(&saving->numbers, (uintptr_t)node) : 0;
}

static void node_save(struct saving *saving, const struct node *node)
{
	if (saving_number(saving, node) != 0)
		return;
	if (node->parent)
		node_save(saving, node->parent);
	map_set(&saving->numbers, (uintptr_t)node, (void *)(saving->numbers.count + SAVED_ROOT));
	bool is_found = node->record_id != 0 && map_find(&saving->table->by_record, node->record_id) == node;
	buffer_put_u8(saving->buffer, 1);
	buffer_put_varint(saving->buffer, saving_number(saving, node->parent));
	buffer_put_sized(saving->buffer, node->segment);
	buffer_put_u64(saving->buffer, node->id);
	buffer_put_u64(saving->buffer, node->record_id);
	buffer_put_u8(saving->buffer, is_found);
	buffer_put_u8(saving->buffer, (uint8_t)node->state);
	buffer_put_u8(saving->buffer, node->is_directory);
	buffer_put_varint(saving->buffer, node->lookups);
	buffer_put_varint(saving->buffer, (uint64_t)node->revision);
}

void node_table_save(struct node_table *table, struct buffer *buffer)
{
	struct saving saving = {.table = table, .buffer = buffer};
	uint64_t key;
	void *value;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	map_set(&saving.numbers, (uintptr_t)&table->root, (void *)(uintptr_t)SAVED_ROOT);
	buffer_put_varint(buffer, (uint64_t)table->revision);
	buffer_put_varint(buffer, (uint64_t)table->names_revision);
	/* Nodes without an id are only in by_place; GONE nodes are not in it. */
	for (size_t at = 0; map_next(&table->by_place, &at, &key, &value);)
		for (const struct node *node = value; node; node = node->place_next)
			node_save(&saving, node);
	for (size_t at = 0; map_next(&table->by_id, &at, &key, &value);)
		if (value != &table->keys || table->keys.lookups != 0 || table->keys.pins > 1)
			node_save(&saving, value);
	buffer_put_u8(buffer, 0);
	map_fini(&saving.numbers);
}

struct loaded {
	struct node **nodes; /* by number */
	size_t count, capacity;
};

static void loaded_add(struct loaded *loaded, struct node *node)
{
	if (loaded->count == loaded->capacity) {
		loaded->capacity = loaded->capacity ? loaded->capacity * 2 : 64;
		loaded->nodes = memory_resize(loaded->nodes, loaded->capacity, sizeof *loaded->nodes);
	}
	loaded->nodes[loaded->count++] = node;
}

static bool node_load(struct node_table *table, struct cursor *cursor, struct loaded *loaded)
{
	uint64_t parent = cursor_varint(cursor);
	struct bytes segment = cursor_sized(cursor);
	struct node node = {.id = cursor_u64(cursor)};
	node.record_id = cursor_u64(cursor);
	bool is_found = cursor_u8(cursor) != 0;
	node.state = cursor_u8(cursor);
	node.is_directory = cursor_u8(cursor) != 0;
	node.lookups = cursor_varint(cursor);
	node.revision = (int64_t)cursor_varint(cursor);
	if (node.id == NODE_ID_KEYS && !cursor->bad) {
		table->keys.lookups = node.lookups;
		node_record_lookups_locked(table, &table->keys);
		table->keys.pins++;
		loaded_add(loaded, &table->keys);
		return true;
	}
	if (cursor->bad || parent >= loaded->count || node.state > NODE_GONE ||
	    (node.id != 0 && map_find(&table->by_id, node.id)) || (is_found && node.record_id == 0))
		return false;
	struct node *made = node_new_locked(table, 0, node.is_directory);
	*made = node;
	made->pins = 1;
	if (made->id != 0)
		map_set(&table->by_id, made->id, made);
	if (is_found)
		map_set(&table->by_record, made->record_id, made);
	if (parent != 0)
		node_put_locked(table, made, loaded->nodes[parent], segment);
	node_state_set_locked(table, made, made->state);
	loaded_add(loaded, made);
	return true;
}

enum err node_table_load(struct node_table *table, struct cursor *cursor, struct node ***ret_nodes, size_t *ret_count)
{
	struct loaded loaded = {0};
	bool whole = true;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	loaded_add(&loaded, NULL);
	loaded_add(&loaded, &table->root);
	table->root.pins++;
	table->revision = (int64_t)cursor_varint(cursor);
	table->names_revision = (int64_t)cursor_varint(cursor);
	while (whole && cursor_u8(cursor) != 0)
		whole = node_load(table, cursor, &loaded);
	*ret_nodes = loaded.nodes;
	*ret_count = loaded.count;
	return whole && !cursor->bad ? ERR_OK : ERR_CORRUPT;
}

size_t node_list_stages(struct node_table *table, struct stage ***ret_stages)
{
	size_t count = 0;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	struct stage **stages = memory_new_array(table->by_id.count + 1, sizeof *stages);
	uint64_t id;
	void *value;
	for (size_t at = 0; map_next(&table->by_id, &at, &id, &value);)
		if (((struct node *)value)->stage)
			stages[count++] = ((struct node *)value)->stage;
	*ret_stages = stages;
	return count;
}
