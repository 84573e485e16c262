/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The objects below `.etcfs/at/` that the kernel knows: each has an id, a revision and a key. Such an object never
 * changes. It is removed when the kernel forgets it.
 *
 * All functions: ON_ANY_THREAD; one leaf mutex inside.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/err.h"

/* The ids of these objects. The store counts its own ids from 4096, ids of mounts have bit 63, and the replay counts
 * the ids of its phantoms from bit 62. */
#define HISTORY_ID (UINT64_C(1) << 61)

static inline bool history_is(uint64_t id)
{
	return id >> 61 == 1;
}

struct history_place {
	int64_t revision, time_ns;
	struct bytes key; /* ends in '/' for a directory */
};

struct history_table;
struct history_table *history_table_new(void);
void history_table_free(struct history_table *table);

/* Makes a new table continue with higher numbers than this one. */
void history_skip_ids(struct history_table *table, uint64_t given);

/* Returns the id of the place, and counts one more lookup. */
uint64_t history_look_up(struct history_table *table, const struct history_place *place);
void history_forget(struct history_table *table, uint64_t id, uint64_t count);
/* False: the id is unknown. Memory of the key: the arena. */
bool history_find(struct history_table *table, uint64_t id, struct arena *arena, struct history_place *ret_place);
/* The time of a place that is already known. This saves reading the change log, where the time is next to everything
 * that the revision changed. */
bool history_knows_time(struct history_table *table, int64_t revision, struct bytes key, int64_t *ret_time_ns);

/* For the next daemon, see takeover.h. ERR_CORRUPT. */
struct buffer;
struct cursor;
void history_save(struct history_table *table, struct buffer *buffer);
enum err history_load(struct history_table *table, struct cursor *cursor);
