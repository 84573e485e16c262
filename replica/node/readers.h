/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The members that only read, and which of their messages count.
 *
 * An administrator has made them so, on another machine. Their own programs refuse changes, but their root can replace
 * these programs. So every other member judges what comes from them, by the member to which the connection belongs.
 *
 * Invariants:
 *  1. A member counts as one as soon as this node's log says so, committed or not.
 *  2. It counts as one until the applied state says otherwise.
 *  3. Nothing that it sends changes this node's term, log, vote or state, except by a command that this node has made
 *     of it: see reader_command(). The exception is a member that one with full rights names as its leader.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/err.h"
#include "base/limits.h"
#include "replica/peer/peer.h"
#include "store/kv.h"

enum {
	READERS_MESSAGE_BYTES_MAX = 16 << 10, /* room for a name, and for addresses of two kinds */
	/* Messages of all these members that wait for the raft role: half of what its inbox takes, so that they cannot
	 * keep out the others. */
	READERS_INBOX_MAX = 8192,
	/* Some requests cost this node more than an answer. Each uses up a part of the sender's time: the first number
	 * for an entry of the log, the second for a snapshot. Nobody uses more time ahead than the third. */
	READERS_ENTRY_MS = 250,
	READERS_SNAPSHOT_MS = 5000,
	READERS_AHEAD_MS = 10000,
	READERS_INQUIRY_MS = 20, /* the same for a question or a reply of etcfs rollout */
};

#define READERS_NAMED UINT64_MAX /* stands for an index beyond every log */

struct readers;
struct readers *readers_new(void);
void readers_free(struct readers *readers); /* NULL is allowed */

/* The members in the applied state, at this index of the log. ON_ANY_THREAD */
void readers_follow(struct readers *readers, const struct kv_member_list *members, uint64_t index);
/* The log has a configuration that is not applied yet. ON_ANY_THREAD */
void readers_foresee(struct readers *readers, struct bytes configuration, uint64_t index);
/* A joiner's state is old until it includes the joiner itself. Until then, these members count, too: those that the
 * cluster named when it admitted the joiner. Call readers_truncate(READERS_NAMED) when it is up to date. */
void readers_name(struct readers *readers, const struct kv_member *members, size_t count);
/* The log does not have the entries from this index on any more. ON_ANY_THREAD */
void readers_truncate(struct readers *readers, uint64_t index);

/* All of them. Returns their number. ON_ANY_THREAD */
size_t readers_list(struct readers *readers, uint64_t ids[LIMIT_MEMBERS]);
/* Does the member only read? ON_ANY_THREAD */
bool readers_have(struct readers *readers, uint64_t member);
/* Can the others tell the member from the rest by its certificate? Nothing is taken from it while they cannot.
 * ON_ANY_THREAD */
void readers_doubt(struct readers *readers, uint64_t member, bool is_doubted);
bool readers_are_doubted(struct readers *readers, uint64_t member);
/* False: the member has sent too many requests that cost something. ON_ANY_THREAD */
bool readers_afford(struct readers *readers, uint64_t member, uint64_t cost_ms, uint64_t now_ns);

/* ---- pure functions ---- */

/* May a member that only reads send this? `term`: this node's. */
bool reader_may_send(const Peer__Envelope *envelope, uint64_t term);
/* 0: it costs no more than an answer. */
uint64_t reader_message_cost_ms(const Peer__Envelope *envelope);
/* Removes from a status what other members act on: checksums of the state, and files that are being written. */
void reader_status_trim(Peer__Status *status);
/* Makes the command that the log may have, from the one that the member has sent: it opens the member's own session, or
 * publishes its own client URLs. `members`: those in the applied state. The result is in the arena. ERR_PERMISSION: it
 * is any other command. */
enum err reader_command(uint64_t member, struct bytes sent, const struct kv_member_list *members, struct arena *arena,
                        struct bytes *ret_command);
