/* SPDX-License-Identifier: Apache-2.0 */
#include "store/mvcc/read_rows.h"

#include <stdlib.h>
#include <string.h>

#include "base/held.h"
#include "base/memory.h"
#include "store/db/table.h"

struct read_row {
	enum family family;
	enum err err; /* ERR_OK or ERR_NOT_FOUND */
	size_t key_size, value_size;
	uint8_t bytes[]; /* the key, then the value */
};

void read_rows_init(struct read_rows *rows)
{
	*rows = (struct read_rows){0};
	pthread_mutex_init(&rows->mutex, NULL);
}

void read_rows_fini(struct read_rows *rows)
{
	for (size_t i = 0; i < READ_ROWS_PLACES; i++)
		free(rows->places[i]);
	pthread_mutex_destroy(&rows->mutex);
}

static struct read_row *read_row_new(enum family family, struct bytes key, enum err err, struct bytes value)
{
	struct read_row *row = memory_resize(NULL, 1, sizeof *row + key.size + value.size);
	*row = (struct read_row){.family = family, .err = err, .key_size = key.size, .value_size = value.size};
	if (key.size != 0)
		memcpy(row->bytes, key.data, key.size);
	if (value.size != 0)
		memcpy(row->bytes + key.size, value.data, value.size);
	return row;
}

enum err read_rows_get(struct read_rows *rows, struct database *database, const rocksdb_readoptions_t *reads,
                       enum family family, struct bytes key, struct arena *arena, struct bytes *ret_value)
{
	struct read_row **place = &rows->places[(table_hash(key) + family) % READ_ROWS_PLACES];
	{
		AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&rows->mutex);
		const struct read_row *row = *place;
		if (row != NULL && row->family == family && bytes_equal(bytes_of(row->bytes, row->key_size), key)) {
			if (row->err == ERR_OK)
				*ret_value = arena_dup(arena, bytes_of(row->bytes + key.size, row->value_size));
			return row->err;
		}
	}
	enum err err = database_get(database, reads, family, key, arena, ret_value);
	struct bytes value = err == ERR_OK ? *ret_value : BYTES_NONE;
	if ((err != ERR_OK && err != ERR_NOT_FOUND) || key.size + value.size > READ_ROWS_BYTES_MAX)
		return err;
	struct read_row *row = read_row_new(family, key, err, value);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&rows->mutex);
	free(*place);
	*place = row;
	return err;
}
