/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The configurations in the log, with their indexes. The configuration is a function of the log (thesis §4.1), so a
 * truncation of the log also removes its configurations.
 *
 * Invariants: there is always a first configuration, at or below the base of the log. Indexes ascend.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "raft/raft.h"

struct raft_history_item {
	uint64_t index;
	struct raft_config config;
};

struct raft_history {
	struct raft_history_item *items;
	size_t count, capacity;
	uint64_t generation; /* grows with each change of the latest configuration */
};

/* ERR_CORRUPT: the payload is not a configuration. */
enum err raft_history_init(struct raft_history *history, uint64_t index, struct bytes payload);
void raft_history_fini(struct raft_history *history);

/* The latest configuration, committed or not. */
const struct raft_history_item *raft_history_now(const struct raft_history *history);
/* The latest configuration at or below index, or the first one if all are above. */
const struct raft_history_item *raft_history_at(const struct raft_history *history, uint64_t index);

/* `index` must be above all others. ERR_CORRUPT leaves the history unchanged. */
enum err raft_history_append(struct raft_history *history, uint64_t index, struct bytes payload);
void raft_history_truncate(struct raft_history *history, uint64_t from);
/* Removes all configurations before the latest one at or below index. */
void raft_history_trim(struct raft_history *history, uint64_t index);
enum err raft_history_reset(struct raft_history *history, uint64_t index, struct bytes payload);
