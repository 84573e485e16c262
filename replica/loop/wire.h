/* SPDX-License-Identifier: Apache-2.0 */
/* Converts struct raft_message to and from its protobuf form. Pure. */
#pragma once

#include "base/arena.h"
#include "raft/raft.h"
#include "replica/loop/entry.h"
#include "replica/peer/peer.h"
#include "store/raftlog/raftlog.h"

/* `entries`: the message->count entries that it names. The result is allocated in the arena, or borrows from the
 * arguments. */
Peer__Raft *wire_from_message(const struct raft_message *message, const struct entry *entries, struct arena *arena);
/* *ret_message borrows from `raft` and the arena. ERR_PROTOCOL: not a valid message. */
enum err wire_to_message(const Peer__Raft *raft, uint64_t from, uint64_t to, struct arena *arena,
                         struct raft_message *ret_message);
