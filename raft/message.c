/* SPDX-License-Identifier: Apache-2.0 */
/* Incoming messages. Messages that no member would send are dropped, terms are compared, and the rest goes to its
 * handler. */
#include "raft/core.h"

#include "base/check.h"
#include "base/limits.h"

/* By type. */
static const struct {
	const char *name;
	void (*receive)(struct raft *raft, const struct raft_message *message);
} raft_message_types[] = {
    [RAFT_PRE_VOTE] = {"PRE_VOTE", raft_recv_pre_vote},
    [RAFT_PRE_VOTE_REPLY] = {"PRE_VOTE_REPLY", raft_recv_pre_vote_reply},
    [RAFT_VOTE] = {"VOTE", raft_recv_vote},
    [RAFT_VOTE_REPLY] = {"VOTE_REPLY", raft_recv_vote_reply},
    [RAFT_APPEND] = {"APPEND", raft_recv_append},
    [RAFT_APPEND_REPLY] = {"APPEND_REPLY", raft_recv_append_reply},
    [RAFT_HEARTBEAT] = {"HEARTBEAT", raft_recv_heartbeat},
    [RAFT_HEARTBEAT_REPLY] = {"HEARTBEAT_REPLY", raft_recv_heartbeat_reply},
    [RAFT_SNAPSHOT] = {"SNAPSHOT", raft_recv_snapshot},
    [RAFT_READ] = {"READ", raft_recv_read},
    [RAFT_READ_REPLY] = {"READ_REPLY", raft_recv_read_reply},
    [RAFT_TIMEOUT_NOW] = {"TIMEOUT_NOW", raft_recv_timeout_now},
    [RAFT_REPAIR] = {"REPAIR", raft_recv_repair},
    [RAFT_RECEIVING] = {"RECEIVING", raft_recv_receiving},
};

const char *raft_message_type_name(enum raft_message_type type)
{
	return type >= RAFT_PRE_VOTE && type <= RAFT_RECEIVING ? raft_message_types[type].name : "UNKNOWN";
}

static bool raft_config_is_sane(struct bytes payload)
{
	struct raft_config config = {0};
	struct bytes rest;
	bool sane = raft_config_decode(payload, &config, &rest) == ERR_OK;
	raft_config_fini(&config);
	return sane;
}

static bool raft_entry_is_sane(const struct raft_entry *entry)
{
	switch (entry->kind) {
	case RAFT_ENTRY_NOOP:
	case RAFT_ENTRY_COMMAND:
		return entry->size_bytes <= LIMIT_ENTRY_BYTES;
	case RAFT_ENTRY_CONFIG:
		return entry->size_bytes <= LIMIT_ENTRY_BYTES && raft_config_is_sane(entry->config_payload);
	}
	return false; /* an entry of a newer version; it must not be skipped, so the message is refused */
}

static bool raft_entries_are_sane(const struct raft_message *message)
{
	uint64_t term = message->index_term;
	if (message->count > RAFT_APPEND_ENTRIES_MAX || (message->count != 0 && message->entries == NULL))
		return false;
	for (size_t i = 0; i < message->count; i++) {
		const struct raft_entry *entry = &message->entries[i];
		if (entry->term < term || entry->term == 0 || entry->term > message->term || !raft_entry_is_sane(entry))
			return false;
		term = entry->term;
	}
	return true;
}

static bool raft_message_is_from_leader(const struct raft_message *message)
{
	return message->type == RAFT_APPEND || message->type == RAFT_HEARTBEAT || message->type == RAFT_SNAPSHOT ||
	       message->type == RAFT_TIMEOUT_NOW;
}

bool raft_message_is_sane(const struct raft *raft, const struct raft_message *message)
{
	if (message->type < RAFT_PRE_VOTE || message->type > RAFT_RECEIVING)
		return false;
	if (message->from == 0 || message->from == raft->options.id || message->to != raft->options.id)
		return false;
	if (message->term > RAFT_NUMBER_MAX || message->index > RAFT_NUMBER_MAX || message->commit > RAFT_NUMBER_MAX ||
	    message->index_term > RAFT_NUMBER_MAX || message->hint > RAFT_NUMBER_MAX)
		return false;
	if ((message->index == 0) != (message->index_term == 0) &&
	    (message->type == RAFT_APPEND || message->type == RAFT_SNAPSHOT))
		return false;
	if (message->type == RAFT_PRE_VOTE || message->type == RAFT_VOTE)
		return message->term != 0 && message->index_term < message->term;
	if (raft_message_is_from_leader(message) && (message->term == 0 || message->index_term > message->term))
		return false;
	if (message->type == RAFT_APPEND)
		return raft_entries_are_sane(message);
	if (message->type == RAFT_SNAPSHOT)
		return message->index != 0 && raft_config_is_sane(message->config_payload);
	return true;
}

/* Thesis §3.3: the answer tells the sender the higher term. */
static void raft_recv_stale(struct raft *raft, const struct raft_message *message)
{
	raft_say(raft, "stale type=%s from=%ju term=%ju", raft_message_type_name(message->type),
	         (uintmax_t)message->from, (uintmax_t)message->term);
	if (raft_message_is_from_leader(message))
		raft_send(raft,
		          (struct raft_message){.type = RAFT_HEARTBEAT_REPLY, .to = message->from, .reject = true});
}

/* The term of a vote request is not a fact yet, because nobody has granted it: the handlers decide. The same is true
 * for a pre-vote, and for the grant of a pre-vote. */
static bool raft_term_is_a_fact(const struct raft_message *message)
{
	if (message->type == RAFT_PRE_VOTE || message->type == RAFT_VOTE)
		return false;
	return message->type != RAFT_PRE_VOTE_REPLY || message->reject;
}

/* A sender that is not a member may be a leader or a candidate of a configuration that this node does not have yet.
 * All its other messages are ignored: the answers of a removed node must not raise the term. */
static bool raft_message_is_from_member(const struct raft *raft, const struct raft_message *message)
{
	return raft_message_is_from_leader(message) || message->type == RAFT_PRE_VOTE || message->type == RAFT_VOTE ||
	       RAFT_HAS_BUG(STRANGER_HEARD) || raft_config_find(raft_config_latest(raft), message->from) != NULL;
}

void raft_on_message(struct raft *raft, const struct raft_event *event)
{
	const struct raft_message *message = event->message;
	if (!raft_message_is_sane(raft, message) || !raft_message_is_from_member(raft, message)) {
		raft_say(raft, "refuse_message type=%d from=%ju", (int)message->type, (uintmax_t)message->from);
		return;
	}
	if (raft_term_is_a_fact(message)) {
		if (message->term > raft->term &&
		    !(RAFT_HAS_BUG(NO_STEP_DOWN) && !raft_message_is_from_leader(message)))
			raft_become_follower(raft, message->term, 0);
		if (message->term < raft->term && message->type != RAFT_READ && !RAFT_HAS_BUG(VOTE_STALE)) {
			raft_recv_stale(raft, message);
			return;
		}
	}
	raft_message_types[message->type].receive(raft, message);
}
