/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The payload of an entry of kind CONFIG: the core's configuration (raft_config_encode()), followed by facts about the
 * members that it adds or changes. The state learns who is a member only from these entries.
 *
 * The core makes the entry that leaves a joint configuration itself, without facts: the entry that began the joint
 * configuration had them all.
 */
#pragma once

#include "base/arena.h"
#include "base/buffer.h"
#include "raft/raft.h"
#include "store/kv.h"

enum { CONFIGURATION_BYTES_MAX = 1 << 20 }; /* all members with their flags, and a few with all their facts */

/* A string that is NULL is left out of the fact; the reader keeps the one that it has. */
void configuration_encode(const struct raft_config *config, const struct kv_member *facts, size_t fact_count,
                          struct buffer *buffer);

/* The configuration with which a new cluster begins: all initial members vote. */
void configuration_begin(const struct kv_member *members, size_t count, struct buffer *buffer);

struct configuration {
	uint64_t *members; /* in either half; ascending */
	size_t member_count;
	struct kv_member *facts;
	size_t fact_count;
};
/* Everything is allocated in the arena. ERR_CORRUPT. */
enum err configuration_decode(struct bytes payload, struct arena *arena, struct configuration *ret_configuration);
