/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The names of the backups that one node makes. The directory may also have files of other nodes, of other clusters,
 * and of people.
 *
 *     etcfs-2026-12-22T062132Z-n1-8f985208be377e06.backup            time (UTC), node, cluster
 *     etcfs-2026-12-22T062132Z-n1-8f985208be377e06.backup.partial    is being written, or was interrupted
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

struct series {
	const char *node;
	uint64_t cluster;
};

#define SERIES_PARTIAL ".partial"
enum { SERIES_NAME_BYTES_MAX = 128 }; /* the node's name is made plain: base/name.h */

/* Returns `name`. `time_s` since 1970. */
const char *series_name(const struct series *series, int64_t time_s, char name[SERIES_NAME_BYTES_MAX]);
/* ERR_NOT_FOUND: the file does not belong to the series. */
enum err series_read_name(const struct series *series, const char *name, int64_t *ret_time_s, bool *ret_is_partial);

/* A recovery gives the cluster a new ID, which is part of each backup's name. Returns whether this is one of the node's
 * own backups from before the last recovery, and that recovery has lost no change. */
bool series_continues(const struct series *series, const char *name);

/* Sorts times from the newest to the oldest, as they are at `now_s`. Later times are the oldest: the clock was wrong
 * when they were written, or it has been set back since. In both cases, all others are newer. */
void series_sort(int64_t *times_s, size_t count, int64_t now_s);
