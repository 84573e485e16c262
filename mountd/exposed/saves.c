/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/exposed/saves.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/memory.h"
#include "base/proto.h"
#include "mountd/exposed/saves.pb-c.h"

enum { SAVES_BYTES_MAX = 2 * SAVES_MAX * LIMIT_KEY_BYTES, SAVES_MODE = 0600, SAVES_RETRY_MS = 60 * 1000 };

void saves_init(struct saves *saves, const char *data_directory)
{
	AUTO_ARENA struct arena arena = {0};
	ProtobufCAllocator allocator = proto_allocator(&arena);
	struct bytes packed;
	*saves = (struct saves){.path = memory_format("%s/exposed.saves", data_directory)};
	if (file_read(saves->path, SAVES_BYTES_MAX, &arena, &packed) != ERR_OK)
		return;
	const Exposed__Saves *list = exposed__saves__unpack(&allocator, packed.size, packed.data);
	for (size_t at = 0; list != NULL && at < list->n_keys; at++)
		if (list->keys[at].len != 0)
			saves_add(saves, proto_bytes(list->keys[at]));
	saves->has_finding = list != NULL && list->has_finding;
	saves->is_dirty = false;
}

void saves_fini(struct saves *saves)
{
	for (size_t at = 0; at < saves->count; at++)
		free((void *)saves->keys[at].data);
	free(saves->path);
}

static size_t saves_index(const struct saves *saves, struct bytes key)
{
	size_t at = 0;
	while (at < saves->count && !bytes_equal(saves->keys[at], key))
		at++;
	return at;
}

bool saves_has(const struct saves *saves, struct bytes key)
{
	return saves_index(saves, key) < saves->count;
}

void saves_add(struct saves *saves, struct bytes key)
{
	if (saves_has(saves, key))
		return;
	if (saves->count == SAVES_MAX)
		saves_remove(saves, saves->keys[0]);
	saves->keys[saves->count++] = bytes_of(memcpy(memory_new(key.size), key.data, key.size), key.size);
	saves->is_dirty = true;
}

void saves_remove(struct saves *saves, struct bytes key)
{
	size_t at = saves_index(saves, key);
	if (at == saves->count)
		return;
	free((void *)saves->keys[at].data);
	memmove(saves->keys + at, saves->keys + at + 1, (--saves->count - at) * sizeof *saves->keys);
	saves->is_dirty = true;
}

void saves_flush(struct saves *saves)
{
	AUTO_ARENA struct arena arena = {0};
	ProtobufCBinaryData keys[SAVES_MAX];
	if (!saves->is_dirty || clock_steady_ms() < saves->retry_ms)
		return;
	for (size_t at = 0; at < saves->count; at++)
		keys[at] = proto_data(saves->keys[at]);
	const Exposed__Saves list = {.base = PROTO_BASE(exposed__saves),
	                             .n_keys = saves->count,
	                             .keys = keys,
	                             .has_finding = saves->has_finding};
	uint8_t *packed = arena_take(&arena, exposed__saves__get_packed_size(&list));
	saves->is_dirty =
	    file_replace(saves->path, bytes_of(packed, exposed__saves__pack(&list, packed)), SAVES_MODE) != ERR_OK;
	saves->retry_ms = saves->is_dirty ? clock_steady_ms() + SAVES_RETRY_MS : 0;
}
