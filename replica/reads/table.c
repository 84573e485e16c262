/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/reads/table.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/memory.h"

static struct bytes directory_table_key(const struct directory_table *table, size_t at)
{
	return *(const struct bytes *)table->rows[at];
}

size_t directory_table_seek(const struct directory_table *table, struct bytes key)
{
	size_t low = 0, high = table->count;
	while (low < high) {
		size_t middle = low + (high - low) / 2;
		if (bytes_compare(directory_table_key(table, middle), key) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

void *directory_table_find(const struct directory_table *table, struct bytes key)
{
	size_t at = directory_table_seek(table, key);
	return at < table->count && bytes_equal(directory_table_key(table, at), key) ? table->rows[at] : NULL;
}

void *directory_table_add(struct directory_table *table, struct bytes key, size_t row_bytes)
{
	size_t at = directory_table_seek(table, key);
	check(key.size != 0 && (at == table->count || !bytes_equal(directory_table_key(table, at), key)));
	if (table->count == table->capacity) {
		table->capacity = table->capacity * 2 + 16;
		table->rows = memory_resize(table->rows, table->capacity, sizeof *table->rows);
	}
	void *row = memory_new(row_bytes + key.size);
	*(struct bytes *)row = bytes_of(memcpy((uint8_t *)row + row_bytes, key.data, key.size), key.size);
	memmove(&table->rows[at + 1], &table->rows[at], (table->count++ - at) * sizeof *table->rows);
	table->rows[at] = row;
	return row;
}

void directory_table_sweep(struct directory_table *table, bool (*ends)(void *row, void *argument), void *argument)
{
	size_t kept = 0;
	for (size_t i = 0; i < table->count; i++) {
		if (ends(table->rows[i], argument))
			free(table->rows[i]);
		else
			table->rows[kept++] = table->rows[i];
	}
	table->count = kept;
}

void directory_table_fini(struct directory_table *table)
{
	for (size_t i = 0; i < table->count; i++)
		free(table->rows[i]);
	free(table->rows);
}
