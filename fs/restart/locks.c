/* SPDX-License-Identifier: Apache-2.0 */
/* The owners of this mount's locks as bytes. The locks themselves are in the store, under a lease that the next daemon
 * renews. If the lease has ended meanwhile, the holders find out as usual. */
#include "base/memory.h"
#include "fs/lock/lock.h"
#include "fs/restart/sections.h"
#include "base/buffer.h"
#include "base/cursor.h"

static void holder_save(const struct lock_holder *holder, struct buffer *buffer)
{
	buffer_put_u8(buffer, 1);
	buffer_put_u64(buffer, holder->owner.number);
	buffer_put_u8(buffer, (uint8_t)holder->owner.kind);
	buffer_put_u64(buffer, holder->handle);
	buffer_put_u32(buffer, (uint32_t)holder->pid);
	buffer_put_u8(buffer, holder->lost);
}

void lock_table_save(struct lock_table *table, struct buffer *buffer)
{
	uint64_t object;
	void *value;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	buffer_put_u64(buffer, (uint64_t)table->lease);
	buffer_put_u64(buffer, table->numbers);
	buffer_put_varint(buffer, table->places.count);
	for (size_t at = 0; map_next(&table->places, &at, &object, &value);) {
		const struct lock_place *place = value;
		const struct lock_holder *holder;
		buffer_put_u64(buffer, object);
		LIST_FOREACH(holder, &place->holders, next)
		holder_save(holder, buffer);
		buffer_put_u8(buffer, 0);
	}
}

static void holder_load(struct lock_table *table, struct lock_place *place, struct cursor *cursor)
{
	struct lock_holder *holder = memory_new(sizeof *holder);
	holder->owner.number = cursor_u64(cursor);
	holder->owner.kind = cursor_u8(cursor);
	holder->handle = cursor_u64(cursor);
	holder->pid = (int32_t)cursor_u32(cursor);
	holder->lost = cursor_u8(cursor) != 0;
	lock_holder_record_locked(table, holder);
	lock_lease_promise(table); /* The previous daemon may have given this holder a time. */
	LIST_INSERT_HEAD(&place->holders, holder, next);
	atomic_fetch_add(&table->holders, 1);
}

enum err lock_table_load(struct lock_table *table, struct cursor *cursor)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	table->lease = (int64_t)cursor_u64(cursor);
	table->numbers = cursor_u64(cursor);
	for (uint64_t count = cursor_varint(cursor); count != 0 && !cursor->bad; count--) {
		uint64_t object = cursor_u64(cursor);
		if (object == 0 || map_find(&table->places, object))
			cursor->bad = true;
		struct lock_place *place = cursor->bad ? NULL : lock_place_new_locked(table, object);
		while (cursor_u8(cursor) != 0)
			holder_load(table, place, cursor);
		if (place)
			lock_place_free_unused_locked(table, place);
	}
	return cursor->bad ? ERR_CORRUPT : ERR_OK;
}
