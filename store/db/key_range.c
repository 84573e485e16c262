/* SPDX-License-Identifier: Apache-2.0 */
#include "store/kv.h"

#include "base/arena.h"

/* The end of the range is the prefix up to its last byte that is not 0xff, with this byte raised by one (etcd clientv3
 * GetPrefixRangeEnd). Without such a byte, the range has all keys from the prefix on. */
struct kv_range kv_prefix(struct bytes prefix, struct arena *arena)
{
	size_t size = prefix.size;
	while (size > 0 && prefix.data[size - 1] == 0xff)
		size--;
	if (size == 0)
		return (struct kv_range){.start = prefix.size > 0 ? prefix : bytes_of("", 1), .end = bytes_of("", 1)};
	uint8_t *end = arena_take(arena, size);
	memcpy(end, prefix.data, size);
	end[size - 1]++;
	return (struct kv_range){.start = prefix, .end = bytes_of(end, size)};
}

bool kv_range_has(struct kv_range range, struct bytes key)
{
	if (range.end.size == 0)
		return bytes_equal(range.start, key);
	bool is_open = range.end.size == 1 && range.end.data[0] == 0;
	return bytes_compare(range.start, key) <= 0 && (is_open || bytes_compare(key, range.end) < 0);
}
