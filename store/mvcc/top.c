/* SPDX-License-Identifier: Apache-2.0 */
/* The directories that nodes mount as their root: see enum kv_top. */
#include "base/limits.h"
#include "store/kv.h"

#define TOP_PREFIX "\0etcfs.top"

struct bytes kv_top_key(struct bytes prefix, struct arena *arena)
{
	const struct bytes head = BYTES_LITERAL(TOP_PREFIX);
	uint8_t *key = arena_take(arena, head.size + prefix.size);
	memcpy(key, head.data, head.size);
	memcpy(key + head.size, prefix.data, prefix.size);
	return bytes_of(key, head.size + prefix.size);
}

bool kv_is_mounted(const struct kv_sight *sight)
{
	struct kv_directory directory;
	return sight->version >= KV_CLUSTER_SAFE &&
	       sight->directory(sight->state, KV_MOUNTED_KEY, &directory) == ERR_OK;
}

enum kv_top kv_top_in(const struct kv_sight *sight, struct bytes prefix)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct kv_directory directory;
	struct kv_record record;
	if (prefix.size <= 1)
		return prefix.size == 1 && kv_is_mounted(sight) ? KV_TOP_CLOSED : KV_TOP_SHARED;
	/* Most clusters have none, and so ask for one row, always the same. */
	if (sight->version < KV_CLUSTER_KEPT || prefix.data[0] != '/' ||
	    prefix.size + sizeof TOP_PREFIX > LIMIT_KEY_BYTES ||
	    sight->directory(sight->state, BYTES_LITERAL(TOP_PREFIX "/"), &directory) != ERR_OK)
		return KV_TOP_NONE;
	struct bytes key = kv_top_key(prefix, &arena);
	if (sight->directory(sight->state, key, &directory) != ERR_OK)
		return KV_TOP_NONE;
	if (!directory.marker || sight->record(sight->state, key, &arena, &record) != ERR_OK)
		return KV_TOP_ABOVE;
	return record.is_open && !kv_is_mounted(sight) ? KV_TOP_SHARED : KV_TOP_CLOSED;
}
