/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A bump allocator: one per request or per step, and everything in it is freed at once. Not thread-safe. A thread keeps
 * some blocks for its next arenas. The memory is aligned for any type, and valid until arena_reset() or arena_fini().
 */
#pragma once

#include <stdarg.h>
#include <stddef.h>

#include "base/bytes.h"

struct arena_block;

struct arena {
	struct arena_block *newest;
};

void arena_init(struct arena *arena); /* or = {0} */
void arena_fini(struct arena *arena);
/* Frees all memory except the newest block, which is mostly the largest, for reuse. */
void arena_reset(struct arena *arena);

[[gnu::alloc_size(2)]] void *arena_take(struct arena *arena, size_t size_bytes); /* not zeroed */
[[gnu::alloc_size(2, 3)]] void *arena_zero(struct arena *arena, size_t count, size_t element_bytes);
/* An array of `count` elements with room for one more at the end: either `items` itself, or a copy with twice the
 * room. `items` is the result of the last call, or NULL if count is 0. Between two calls the array grows by one
 * element. */
void *arena_more(struct arena *arena, void *items, size_t count, size_t element_bytes);
struct bytes arena_dup(struct arena *arena, struct bytes bytes);
char *arena_dup_string(struct arena *arena, struct bytes bytes); /* adds the terminating zero */
char *arena_format(struct arena *arena, const char *format, ...) __attribute__((format(printf, 2, 3)));
char *arena_format_list(struct arena *arena, const char *format, va_list arguments)
    __attribute__((format(printf, 2, 0)));
/* Bytes that the arena got from the system. */
size_t arena_size_bytes(const struct arena *arena);

#define AUTO_ARENA __attribute__((cleanup(arena_fini)))
