/* SPDX-License-Identifier: Apache-2.0 */
#include "store/mvcc/link.h"

#include <stdlib.h>

#include "base/crc32c.h"
#include "base/limits.h"
#include "base/memory.h"

static struct links *links_of(struct batch *batch, uint64_t id)
{
	struct bytes key = layout_names(id, &batch->arena), row;
	uint64_t hash = table_hash(key);
	struct links *links = (struct links *)table_find(&batch->links, key, hash);
	if (links != NULL)
		return links;
	links = arena_zero(&batch->arena, 1, sizeof *links);
	links->node.key = key;
	links->node.hash = hash;
	enum err err = view_get(batch->base, FAMILY_META, key, &batch->arena, &row);
	if (err == ERR_OK)
		err = row_names_decode(row, &batch->arena, &links->names);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		batch_fail(batch, err);
	table_add(&batch->links, &links->node);
	return links;
}

/* Lets the transaction change the object's keys, with space for one more. */
static void links_touch(struct edit *edit, struct links *links)
{
	struct kv_names *names = &links->names;
	if (!links->touched) {
		if (edit->links_count == edit->links_capacity) {
			edit->links_capacity = edit->links_capacity != 0 ? edit->links_capacity * 2 : 8;
			edit->links = memory_resize(edit->links, edit->links_capacity, sizeof(void *));
		}
		edit->links[edit->links_count++] = links;
		links->touched = true;
		links->was = *names;
		links->capacity = 0;
	}
	names->changed_time_ns = edit->time_ns;
	if (names->count < links->capacity)
		return;
	links->capacity = 2 * names->count + 2;
	struct bytes *keys = arena_take(&edit->batch->arena, links->capacity * sizeof *keys);
	if (names->count != 0)
		memcpy(keys, names->keys, names->count * sizeof *keys);
	names->keys = keys;
}

void link_join(struct edit *edit, uint64_t id, struct bytes key)
{
	struct links *links = links_of(edit->batch, id);
	links_touch(edit, links);
	links->names.keys[links->names.count++] = key;
}

void link_drop(struct edit *edit, uint64_t id, struct bytes key)
{
	struct links *links = links_of(edit->batch, id);
	links_touch(edit, links);
	struct kv_names *names = &links->names;
	size_t at = 0;
	while (at < names->count && !bytes_equal(names->keys[at], key))
		at++;
	if (at == names->count) {
		batch_lacks(edit->batch, "names");
		return;
	}
	names->count--;
	memmove(&names->keys[at], &names->keys[at + 1], (names->count - at) * sizeof *names->keys);
}

bool link_has_others(struct batch *batch, const struct kv_record *record)
{
	return record->is_linked && links_of(batch, record->id)->names.count > 1;
}

enum err link_spread(struct edit *edit, const struct slot *slot)
{
	if (!slot->record.is_linked)
		return ERR_OK;
	const struct kv_names *names = &links_of(edit->batch, slot->record.id)->names;
	enum err err = ERR_OK;
	for (size_t i = 0; i < names->count && err == ERR_OK; i++) {
		struct slot *other = batch_slot(edit->batch, names->keys[i]);
		if (other == slot)
			continue;
		struct kv_record now = slot->record;
		now.create_revision = other->record.create_revision;
		now.version = edit_version(edit, other);
		err = edit_put(edit, other, &now);
	}
	return err;
}

enum err link_execute(struct edit *edit, const struct kv_link *link)
{
	struct slot *from = batch_slot(edit->batch, link->from), *to = batch_slot(edit->batch, link->to);
	if (!from->live)
		return ERR_NOT_FOUND;
	if (to->live && to->record.id == from->record.id)
		return ERR_OK;
	enum err err = from->record.is_linked ? ERR_OK : edit_mark_linked(edit, from);
	if (err == ERR_OK && links_of(edit->batch, from->record.id)->names.count >= LIMIT_NAMES)
		err = ERR_LIMIT;
	if (err != ERR_OK)
		return err;
	struct kv_record now = from->record; /* with its time: the content has the same age at every key */
	now.create_revision = to->live ? to->record.create_revision : edit->revision;
	now.version = edit_version(edit, to);
	now.mod_revision = edit->revision;
	return edit_put(edit, to, &now);
}

/* ---- the end of a transaction ---- */

const struct kv_names *link_names(struct batch *batch, uint64_t id)
{
	return &links_of(batch, id)->names;
}

struct bytes link_elsewhere(struct batch *batch, uint64_t id)
{
	const struct kv_names *names = link_names(batch, id);
	return names->count != 0 ? names->keys[0] : BYTES_NONE;
}

static void links_end(struct edit *edit)
{
	free(edit->links);
	edit->links = NULL;
	edit->links_count = edit->links_capacity = 0;
}

void links_undo(struct edit *edit)
{
	for (size_t i = 0; i < edit->links_count; i++) {
		edit->links[i]->names = edit->links[i]->was;
		edit->links[i]->touched = false;
	}
	links_end(edit);
}

void links_settle(struct edit *edit)
{
	struct batch *batch = edit->batch;
	for (size_t i = 0; i < edit->links_count; i++) {
		struct links *links = edit->links[i];
		links->touched = false;
		row_names_encode(&links->names, &batch->scratch);
		state_mix(&batch->state, crc32c(crc32c(0, links->node.key), buffer_bytes(&batch->scratch)));
		if (links->names.count != 0) {
			batch_put_row(batch, FAMILY_META, links->node.key);
			continue;
		}
		buffer_clear(&batch->scratch);
		batch_delete_row(batch, FAMILY_META, links->node.key);
	}
	links_end(edit);
}

/* ---- reading ---- */

enum err kv_names(struct kv_view *view, uint64_t id, struct arena *arena, struct kv_names *ret_names)
{
	struct bytes row;
	enum err err = view_get(view, FAMILY_META, layout_names(id, arena), arena, &row);
	return err == ERR_OK ? row_names_decode(row, arena, ret_names) : err;
}
