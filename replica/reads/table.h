/* SPDX-License-Identifier: Apache-2.0 */
/* Rows about directories, sorted by key. Each row is a struct whose first member is its key, a `struct bytes`. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/bytes.h"

struct directory_table {
	void **rows;
	size_t count, capacity;
};

/* The position of the first row whose key is not below this one. */
size_t directory_table_seek(const struct directory_table *table, struct bytes key);
void *directory_table_find(const struct directory_table *table, struct bytes key); /* or NULL */
/* Adds a zeroed row of this size with a copy of the key, which the table does not have yet. */
void *directory_table_add(struct directory_table *table, struct bytes key, size_t row_bytes);
/* Frees the rows for which `ends` returns true. */
void directory_table_sweep(struct directory_table *table, bool (*ends)(void *row, void *argument), void *argument);
void directory_table_fini(struct directory_table *table);
