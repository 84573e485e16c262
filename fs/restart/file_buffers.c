/* SPDX-License-Identifier: Apache-2.0 */
/* Stages as bytes. Committed content is in the store, so only the facts that the kernel's cache depends on are saved
 * with it. */
#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/memory.h"
#include "fs/stage/stage.h"
#include "base/buffer.h"
#include "base/cursor.h"
#include "fs/restart/sections.h"

enum {
	STAGE_LOST = 1,
	STAGE_CREATED = 2,
	STAGE_WROTE = 4,
	STAGE_REFUSED = 8,
	STAGE_REPORTED = 16,
	STAGE_HAD_RANGES = 32,
	STAGE_KNOWN_OPEN = 64, /* older daemons never set this bit */
	STAGE_NO_SPACE = 128,  /* likewise; set together with REFUSED */
};

/* Saved with the attributes that were changed, whose bits leave these free. Older daemons never set them, and ignore
 * them. */
enum {
	STAGE_CUT_OFF = 1 << 29,
	STAGE_CREATED_EXCL = 1 << 28,
	STAGE_HAS_GUESTS = 1 << 27,
	STAGE_INCOMPLETE = 1 << 26,
	STAGE_HAS_GAP = 1 << 25,
};

static void working_copy_save(const struct working_copy *copy, struct buffer *buffer)
{
	buffer_put_sized(buffer, working_copy_content(copy));
	buffer_put_varint(buffer, copy->extent_count);
	for (size_t i = 0; i < copy->extent_count; i++) {
		buffer_put_varint(buffer, copy->extents[i].start);
		buffer_put_varint(buffer, copy->extents[i].end);
	}
	buffer_put_u64(buffer, copy->kept);
	buffer_put_u64(buffer, copy->appended_from);
	buffer_put_u8(buffer, copy->resized);
}

static bool working_copy_load(struct working_copy *copy, struct cursor *cursor)
{
	working_copy_fini(copy);
	working_copy_init(copy, cursor_sized(cursor));
	uint64_t count = cursor_varint(cursor);
	if (count > WORKING_COPY_EXTENTS_MAX)
		return false;
	copy->extents = memory_new_array(count + 1, sizeof *copy->extents);
	copy->extent_count = count;
	copy->extent_capacity = count + 1;
	for (size_t i = 0; i < count; i++) {
		copy->extents[i].start = cursor_varint(cursor);
		copy->extents[i].end = cursor_varint(cursor);
	}
	copy->kept = cursor_u64(cursor);
	copy->appended_from = cursor_u64(cursor);
	copy->resized = cursor_u8(cursor) != 0;
	return !cursor->bad;
}

static void stage_save_content(const struct stage *stage, struct buffer *buffer)
{
	AUTO_ARENA struct arena arena = {0};
	buffer_put_sized(buffer, attr_encode(&stage->attr, &arena));
	buffer_put_sized(buffer, stage->orphan.key);
	buffer_put_varint(buffer, (uint64_t)stage->orphan.revision);
	/* Only an orphan has a size here, so a dirty buffer uses the field for its stand-in. */
	buffer_put_varint(buffer, stage->state == STAGE_DIRTY ? stage->unsaved.stand_in : stage->orphan.size);
	buffer_put_varint(buffer, (uint64_t)stage->content_revision);
	working_copy_save(&stage->copy, buffer);
}

static bool stage_load_content(struct stage *stage, struct cursor *cursor)
{
	struct attr attr;
	if (attr_decode(cursor_sized(cursor), &attr) != ERR_OK)
		return false;
	stage_set_attributes(stage, &attr);
	bytes_replace(&stage->orphan.key, cursor_sized(cursor));
	stage->orphan.revision = (int64_t)cursor_varint(cursor);
	uint64_t size_or_id = cursor_varint(cursor);
	if (stage->state == STAGE_ORPHAN)
		stage->orphan.size = size_or_id;
	else if (size_or_id & KV_ID_OWN)
		stage->unsaved.stand_in = size_or_id;
	stage->content_revision = (int64_t)cursor_varint(cursor);
	return working_copy_load(&stage->copy, cursor);
}

static uint8_t stage_flags(const struct stage *stage)
{
	const struct unsaved *unsaved = &stage->unsaved;
	int flags = (stage->orphan.lost ? STAGE_LOST : 0) | (unsaved->created ? STAGE_CREATED : 0) |
	            (unsaved->wrote ? STAGE_WROTE : 0) | (unsaved->refused != VERDICT_GO ? STAGE_REFUSED : 0) |
	            (unsaved->refused == VERDICT_NO_SPACE ? STAGE_NO_SPACE : 0) |
	            (unsaved->reported ? STAGE_REPORTED : 0) | (stage->had_ranges ? STAGE_HAD_RANGES : 0) |
	            (stage->known_open ? STAGE_KNOWN_OPEN : 0);
	return (uint8_t)flags;
}

static void stage_save(const struct stage *stage, struct buffer *buffer)
{
	check(stage->state != STAGE_COMMITTING);
	enum stage_state state = stage->state == STAGE_LOADED ? STAGE_EMPTY : stage->state;
	buffer_put_u64(buffer, node_id(stage->node));
	buffer_put_u8(buffer, (uint8_t)state);
	buffer_put_u8(buffer, stage_flags(stage));
	int more = (stage->unsaved.cut_off ? STAGE_CUT_OFF : 0) | (stage->created_excl ? STAGE_CREATED_EXCL : 0) |
	           (stage->unsaved.has_guests ? STAGE_HAS_GUESTS : 0) | (stage->unsaved.has_gap ? STAGE_HAS_GAP : 0) |
	           (stage->incomplete.until_ms > clock_steady_ms() ? STAGE_INCOMPLETE : 0);
	buffer_put_u32(buffer, (uint32_t)(stage->unsaved.attr_set | more));
	buffer_put_u32(buffer, (uint32_t)stage->failure);
	buffer_put_u32(buffer, (uint32_t)stage->writer);
	buffer_put_u64(buffer, (uint64_t)stage->pages_revision);
	buffer_put_u64(buffer, (uint64_t)stage->unsaved.fence);
	if (state != STAGE_EMPTY)
		stage_save_content(stage, buffer);
}

void stage_save_all(struct fs *fs, struct buffer *buffer)
{
	struct stage **stages;
	size_t count = node_list_stages(fs->nodes, &stages);
	buffer_put_varint(buffer, count);
	for (size_t i = 0; i < count; i++)
		stage_save(stages[i], buffer);
	free(stages);
}

static bool stage_load_one(struct fs *fs, struct cursor *cursor)
{
	uint64_t id = cursor_u64(cursor);
	struct node *node = id != 0 ? node_find(fs->nodes, id) : NULL;
	if (!node)
		return false;
	struct stage *stage = stage_of(fs, node);
	node_unpin(fs->nodes, node);
	uint8_t state = cursor_u8(cursor), flags = cursor_u8(cursor);
	stage->orphan.lost = flags & STAGE_LOST;
	stage->unsaved.created = flags & STAGE_CREATED;
	stage->unsaved.wrote = flags & STAGE_WROTE;
	if (flags & STAGE_REFUSED)
		stage->unsaved.refused = flags & STAGE_NO_SPACE ? VERDICT_NO_SPACE : VERDICT_TOO_LARGE;
	stage->unsaved.reported = flags & STAGE_REPORTED;
	stage->had_ranges = flags & STAGE_HAD_RANGES;
	stage->known_open = flags & STAGE_KNOWN_OPEN;
	if (stage->known_open)
		writing_add(&fs->writing, node_record_id(fs->nodes, node), 0);
	int more = (int)cursor_u32(cursor);
	stage->unsaved.attr_set =
	    more & ~(STAGE_CUT_OFF | STAGE_CREATED_EXCL | STAGE_HAS_GUESTS | STAGE_INCOMPLETE | STAGE_HAS_GAP);
	stage->unsaved.has_gap = more & STAGE_HAS_GAP;
	stage->unsaved.has_guests = more & STAGE_HAS_GUESTS;
	stage->unsaved.cut_off = more & STAGE_CUT_OFF;
	stage->created_excl = more & STAGE_CREATED_EXCL;
	stage->failure = (int)cursor_u32(cursor);
	stage->writer = (int32_t)cursor_u32(cursor);
	stage->pages_revision = (int64_t)cursor_u64(cursor);
	stage->mapped = stage->pages_revision != 0;
	stage->unsaved.fence = (int64_t)cursor_u64(cursor);
	stage->written_ns = clock_steady_ns();
	if (state != STAGE_EMPTY && state != STAGE_DIRTY && state != STAGE_ORPHAN)
		return false;
	stage->state = state;
	paged_set_source(&stage->paged, state == STAGE_EMPTY ? PAGED_FROM_STORE : PAGED_FROM_BUFFER);
	if (state != STAGE_EMPTY && !stage_load_content(stage, cursor))
		return false;
	if (state == STAGE_DIRTY)
		dirty_list_add(fs->dirty_list, stage);
	if (more & STAGE_INCOMPLETE)
		incomplete_mark(stage);
	stage_record_locked(stage);
	return !cursor->bad;
}

enum err stage_load_all(struct fs *fs, struct cursor *cursor)
{
	for (uint64_t count = cursor_varint(cursor); count != 0; count--)
		if (!stage_load_one(fs, cursor))
			return ERR_CORRUPT;
	return ERR_OK;
}

static void doubt_save(const struct doubt *doubt, uint64_t node, struct buffer *buffer)
{
	buffer_put_u64(buffer, node);
	buffer_put_u64(buffer, doubt->mount);
	buffer_put_u64(buffer, doubt->op);
	buffer_put_u64(buffer, (uint64_t)doubt->revision);
	buffer_put_u8(buffer, doubt->has_more);
}

/* The later tries follow as a second doubt of the same node. */
void stage_save_doubts(struct fs *fs, struct buffer *buffer)
{
	struct stage **stages;
	size_t count = node_list_stages(fs->nodes, &stages);
	for (size_t i = 0; i < count; i++) {
		struct doubt doubt = stages[i]->unsaved.doubt;
		if (stages[i]->state != STAGE_DIRTY || doubt.op == 0)
			continue;
		doubt_save(&doubt, node_id(stages[i]->node), buffer);
		doubt.mount = doubt.mount_now;
		doubt.op = 1;
		if (doubt.mount != 0)
			doubt_save(&doubt, node_id(stages[i]->node), buffer);
	}
	free(stages);
}

enum err stage_load_doubts(struct fs *fs, struct cursor *cursor)
{
	while (!cursor_is_done(cursor)) {
		uint64_t id = cursor_u64(cursor);
		if (id == 0 && !cursor->bad)
			break;
		uint64_t mount = cursor_u64(cursor), op = cursor_u64(cursor);
		int64_t revision = (int64_t)cursor_u64(cursor);
		bool has_more = cursor_u8(cursor) != 0;
		struct node *node = !cursor->bad ? node_find(fs->nodes, id) : NULL;
		if (!node)
			return ERR_CORRUPT;
		struct doubt *doubt = &stage_of(fs, node)->unsaved.doubt;
		if (doubt->op != 0)
			doubt->mount_now = mount;
		else
			*doubt = (struct doubt){.mount = mount, .op = op, .revision = revision, .has_more = has_more};
		node_unpin(fs->nodes, node);
	}
	return ERR_OK;
}
