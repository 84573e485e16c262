/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rows that were last read through one view. The requests of one system call read the same few rows again and
 * again, and RocksDB takes some microseconds for each. A view never changes, so no row gets old. Thread-safe.
 */
#pragma once

#include <pthread.h>

#include "store/db/database.h"

enum {
	READ_ROWS_PLACES = 64,         /* the hash of a key chooses one */
	READ_ROWS_BYTES_MAX = 8 << 10, /* of key and row; larger ones are not kept */
};

struct read_rows {
	pthread_mutex_t mutex; /* protects the places; a leaf */
	struct read_row *places[READ_ROWS_PLACES];
};

void read_rows_init(struct read_rows *rows);
void read_rows_fini(struct read_rows *rows);
/* As database_get(). `reads` must show the same state in each call. */
enum err read_rows_get(struct read_rows *rows, struct database *database, const rocksdb_readoptions_t *reads,
                       enum family family, struct bytes key, struct arena *arena, struct bytes *ret_value);
