/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Memory for bookkeeping. If it runs out, the process ends, so callers need no error path. Sizes that a client or peer
 * chooses must be checked against a named limit first. Freed with free().
 */
#pragma once

#include <stddef.h>

[[gnu::alloc_size(1)]] void *memory_new(size_t size_bytes);                           /* zeroed */
[[gnu::alloc_size(1, 2)]] void *memory_new_array(size_t count, size_t element_bytes); /* zeroed, overflow checked */
[[gnu::alloc_size(2, 3)]] void *memory_resize(void *memory, size_t count, size_t element_bytes);
[[gnu::alloc_size(2)]] void *memory_dup(const void *data, size_t size_bytes);
char *memory_dup_string(const char *string);
char *memory_format(const char *format, ...) __attribute__((format(printf, 1, 2)));

void memory_free_pointer(void *pointer_to_pointer);
/* `AUTO_FREE char *path = ...` frees at the end of the scope. */
#define AUTO_FREE __attribute__((cleanup(memory_free_pointer)))
