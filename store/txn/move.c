/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Moves. First, this works out from the present state which key gets whose content. Then it puts the contents, and
 * deletes the keys at both ends that got none. So a key that is at both ends is changed once, and keeps its
 * create_revision.
 */
#include "store/txn/txn.h"

#include "base/limits.h"
#include "store/mvcc/link.h"
#include "store/txn/convert.h"

struct assignment {
	struct bytes to;
	struct kv_record record;
	struct slot *slot; /* at `to`, after the put */
};

/* One end of a move: the keys at and below a prefix. */
struct end {
	struct bytes prefix; /* or a single key */
	struct slot **slots;
	size_t count;
};

static enum err end_gather(struct edit *edit, struct end *end)
{
	struct kv_range range = {.start = end->prefix};
	if (layout_is_directory(end->prefix))
		range = kv_prefix(end->prefix, &edit->batch->arena);
	return edit_gather(edit, &range, false, &end->slots, &end->count);
}

/* A key that is moved into a directory of the mount is not shared by clients any more. */
static bool move_keeps_open(struct batch *batch, struct bytes to)
{
	struct bytes above = layout_is_directory(to) ? layout_parent(to) : layout_home(to);
	return batch->state.version < KV_CLUSTER_FOLDERS || directory_opens(batch, above, true);
}

static enum err end_assign(struct batch *batch, const struct end *from, struct bytes to, struct assignment *assignments)
{
	struct converter converter = {0};
	bool keeps_open = move_keeps_open(batch, to);
	if (layout_is_directory(from->prefix))
		converter_init(&converter, batch);
	for (size_t i = 0, size_bytes = 0; i < from->count; i++) {
		struct bytes name = layout_moved(from->slots[i]->node.key, from->prefix, to, &batch->arena);
		if (name.size > LIMIT_KEY_BYTES)
			return ERR_TOO_LARGE;
		size_bytes += name.size;
		if (size_bytes > EDIT_BYTES_MAX && batch->state.version >= KV_CLUSTER_SAFE)
			return ERR_LIMIT; /* The edit would refuse them, but only after all names have been made. */
		assignments[i] = (struct assignment){.to = name, .record = from->slots[i]->record};
		converter_moves(&converter, &assignments[i].record);
		if (!keeps_open && !assignments[i].record.is_linked) /* all keys of an object are alike */
			assignments[i].record.is_open = false;
	}
	return ERR_OK;
}

/* Finds the directories at and below an end: the parts of its keys up to each '/'. Keys of the same directory are
 * adjacent, so a comparison with the previous key finds repetitions. */
static void end_carry(struct edit *edit, const struct end *from, struct bytes to)
{
	struct bytes before = BYTES_NONE;
	struct arena *arena = &edit->batch->arena;
	bool keeps_open = move_keeps_open(edit->batch, to);
	for (size_t i = 0; i < from->count && layout_is_directory(from->prefix); i++) {
		struct bytes key = from->slots[i]->node.key;
		for (size_t size = from->prefix.size; size <= key.size; size++) {
			struct bytes prefix = bytes_of(key.data, size);
			if (!layout_is_directory(prefix) || bytes_have_prefix(before, prefix))
				continue;
			const struct branch *branch = batch_branch(edit->batch, prefix);
			if (!branch->exists)
				continue;
			struct carried *carried = arena_take(arena, sizeof *carried);
			*carried = (struct carried){.next = edit->carried,
			                            .to = layout_moved(prefix, from->prefix, to, arena),
			                            .was = branch->directory};
			carried->was.is_open = carried->was.is_open && keeps_open;
			if (size == from->prefix.size && edit->batch->state.version >= KV_CLUSTER_KEPT)
				carried->was.moved_time_ns = edit->time_ns;
			edit->carried = carried;
		}
		before = key;
	}
}

static void assignment_set_attr(const struct edit *edit, struct assignment *assignment, struct bytes attr)
{
	assignment->record.put_revision = edit->revision;
	assignment->record.attr = attr;
	assignment->record.attr_is_older = false;
}

static enum err assignment_put(struct edit *edit, struct assignment *assignment)
{
	struct slot *slot = batch_slot_adopted(edit->batch, assignment->to); /* both ends were gathered */
	struct kv_record now = assignment->record;
	now.create_revision = slot->live ? slot->record.create_revision : edit->revision;
	now.version = edit_version(edit, slot);
	now.mod_revision = edit->revision;
	if (!now.is_linked) /* a linked key keeps the time that the others have */
		now.time_ns = edit->time_ns;
	assignment->slot = slot;
	slot->is_target = true;
	return edit_put(edit, slot, &now);
}

static enum err end_clear(struct edit *edit, const struct end *end)
{
	enum err err = ERR_OK;
	for (size_t i = 0; i < end->count && err == ERR_OK; i++)
		if (!end->slots[i]->is_target)
			err = edit_delete(edit, end->slots[i]);
	return err;
}

static enum err move_apply(struct edit *edit, struct assignment *assignments, size_t count, const struct end *from,
                           const struct end *to)
{
	enum err err = ERR_OK;
	for (size_t i = 0; i < count && err == ERR_OK; i++)
		err = assignment_put(edit, &assignments[i]);
	if (err == ERR_OK)
		err = end_clear(edit, from);
	if (err == ERR_OK)
		err = end_clear(edit, to);
	for (size_t i = 0; i < count && assignments[i].slot != NULL; i++)
		assignments[i].slot->is_target = false;
	return err;
}

/* The caller can then tell a directory that is too large from a new name that is too long. */
static enum err move_excess(const struct batch *batch, enum err err)
{
	return err == ERR_TOO_LARGE && batch->state.version >= KV_CLUSTER_SAFE ? ERR_LIMIT : err;
}

enum err move_execute(struct edit *edit, const struct kv_op *op, int64_t *ret_count)
{
	struct batch *batch = edit->batch;
	bool exchange = op->kind == KV_EXCHANGE;
	struct end from = {.prefix = op->move.from}, to = {.prefix = op->move.to};
	enum err err = end_gather(edit, &from);
	if (err == ERR_OK)
		err = end_gather(edit, &to);
	if (err != ERR_OK)
		return move_excess(batch, err);
	if (from.count == 0 || (exchange && to.count == 0))
		return ERR_NOT_FOUND;
	size_t count = from.count + (exchange ? to.count : 0);
	struct assignment *assignments = arena_take(&batch->arena, count * sizeof *assignments);
	err = end_assign(batch, &from, to.prefix, assignments);
	if (exchange && err == ERR_OK)
		err = end_assign(batch, &to, from.prefix, assignments + from.count);
	if (op->move.set_attr)
		assignment_set_attr(edit, &assignments[0], op->move.attr);
	if (op->move.other_attr.size != 0)
		assignment_set_attr(edit, &assignments[1], op->move.other_attr);
	if (op->move.keeps_open) {
		const struct slot *replaced = batch_slot(batch, op->move.to);
		assignments[0].record.is_open |= replaced->live && replaced->record.is_open;
	}
	*ret_count = (int64_t)count;
	if (err == ERR_OK)
		err = move_excess(batch, move_apply(edit, assignments, count, &from, &to));
	if (err == ERR_OK) /* This reads all directories, so it must come after the edit has checked its limits. */
		end_carry(edit, &from, to.prefix);
	if (err == ERR_OK && exchange)
		end_carry(edit, &to, from.prefix);
	if (err == ERR_OK && op->move.set_attr)
		err = link_spread(edit, batch_slot(batch, op->move.to));
	if (err == ERR_OK && op->move.other_attr.size != 0)
		err = link_spread(edit, batch_slot(batch, op->move.from));
	return err;
}
