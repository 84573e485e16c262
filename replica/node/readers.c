/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/node/readers.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/memory.h"
#include "base/proto.h"
#include "replica/loop/loop.h"
#include "replica/replica.h"

struct reader {
	uint64_t member;
	bool is_applied;   /* the applied state says so */
	uint64_t foreseen; /* the first entry beyond the applied state that says so; 0: none */
	uint64_t spent_ns; /* see readers_afford() */
	bool is_doubted;   /* see readers_doubt() */
};

struct readers {
	pthread_mutex_t mutex; /* protects the items; a leaf */
	struct reader items[LIMIT_MEMBERS];
	atomic_size_t count; /* read without the mutex, too: most clusters have none */
};

struct readers *readers_new(void)
{
	struct readers *readers = memory_new(sizeof *readers);
	pthread_mutex_init(&readers->mutex, NULL);
	return readers;
}

void readers_free(struct readers *readers)
{
	if (readers == NULL)
		return;
	pthread_mutex_destroy(&readers->mutex);
	free(readers);
}

/* ---- who they are; the mutex is held ---- */

static struct reader *readers_find(struct readers *readers, uint64_t member)
{
	for (size_t i = 0, count = atomic_load(&readers->count); i < count; i++)
		if (readers->items[i].member == member)
			return &readers->items[i];
	return NULL;
}

/* The member's item, which is added if there is none. NULL: a log that will be overwritten names too many. */
static struct reader *readers_get(struct readers *readers, uint64_t member)
{
	struct reader *reader = readers_find(readers, member);
	size_t count = atomic_load(&readers->count);
	if (reader != NULL || count == LIMIT_MEMBERS)
		return reader;
	readers->items[count] = (struct reader){.member = member};
	atomic_store(&readers->count, count + 1);
	return &readers->items[count];
}

static void readers_tidy(struct readers *readers)
{
	size_t kept = 0, count = atomic_load(&readers->count);
	for (size_t i = 0; i < count; i++)
		if (readers->items[i].is_applied || readers->items[i].foreseen != 0)
			readers->items[kept++] = readers->items[i];
	atomic_store(&readers->count, kept);
}

/* ---- following log and state ---- */

void readers_follow(struct readers *readers, const struct kv_member_list *members, uint64_t index)
{
	pthread_mutex_lock(&readers->mutex);
	for (size_t i = 0, count = atomic_load(&readers->count); i < count; i++) {
		readers->items[i].is_applied = false;
		if (readers->items[i].foreseen <= index)
			readers->items[i].foreseen = 0;
	}
	for (size_t i = 0; i < members->count; i++) {
		struct reader *reader =
		    members->members[i].reads_only ? readers_get(readers, members->members[i].id) : NULL;
		if (reader != NULL)
			reader->is_applied = true;
	}
	readers_tidy(readers);
	pthread_mutex_unlock(&readers->mutex);
}

/* The mutex is held. */
static void readers_expect(struct readers *readers, const struct kv_member *members, size_t count, uint64_t index)
{
	for (size_t i = 0; i < count; i++) {
		struct reader *reader = members[i].reads_only ? readers_get(readers, members[i].id) : NULL;
		if (reader != NULL && (reader->foreseen == 0 || reader->foreseen == READERS_NAMED))
			reader->foreseen = index;
	}
}

void readers_name(struct readers *readers, const struct kv_member *members, size_t count)
{
	pthread_mutex_lock(&readers->mutex);
	readers_expect(readers, members, count, READERS_NAMED);
	pthread_mutex_unlock(&readers->mutex);
}

void readers_foresee(struct readers *readers, struct bytes payload, uint64_t index)
{
	AUTO_ARENA struct arena arena = {0};
	struct configuration configuration = {0};
	if (configuration_decode(payload, &arena, &configuration) != ERR_OK)
		return; /* applying the entry reports it */
	pthread_mutex_lock(&readers->mutex);
	readers_expect(readers, configuration.facts, configuration.fact_count, index);
	pthread_mutex_unlock(&readers->mutex);
}

void readers_truncate(struct readers *readers, uint64_t index)
{
	pthread_mutex_lock(&readers->mutex);
	for (size_t i = 0, count = atomic_load(&readers->count); i < count; i++)
		if (readers->items[i].foreseen >= index)
			readers->items[i].foreseen = 0;
	readers_tidy(readers);
	pthread_mutex_unlock(&readers->mutex);
}

size_t readers_list(struct readers *readers, uint64_t ids[LIMIT_MEMBERS])
{
	pthread_mutex_lock(&readers->mutex);
	size_t count = atomic_load(&readers->count);
	for (size_t i = 0; i < count; i++)
		ids[i] = readers->items[i].member;
	pthread_mutex_unlock(&readers->mutex);
	return count;
}

bool readers_have(struct readers *readers, uint64_t member)
{
	if (atomic_load(&readers->count) == 0)
		return false;
	pthread_mutex_lock(&readers->mutex);
	bool have = readers_find(readers, member) != NULL;
	pthread_mutex_unlock(&readers->mutex);
	return have;
}

void readers_doubt(struct readers *readers, uint64_t member, bool is_doubted)
{
	pthread_mutex_lock(&readers->mutex);
	struct reader *reader = readers_find(readers, member);
	if (reader != NULL)
		reader->is_doubted = is_doubted;
	pthread_mutex_unlock(&readers->mutex);
}

bool readers_are_doubted(struct readers *readers, uint64_t member)
{
	pthread_mutex_lock(&readers->mutex);
	const struct reader *reader = readers_find(readers, member);
	bool are_doubted = reader != NULL && reader->is_doubted;
	pthread_mutex_unlock(&readers->mutex);
	return are_doubted;
}

bool readers_afford(struct readers *readers, uint64_t member, uint64_t cost_ms, uint64_t now_ns)
{
	pthread_mutex_lock(&readers->mutex);
	struct reader *reader = readers_find(readers, member);
	uint64_t from_ns = reader != NULL && reader->spent_ns > now_ns ? reader->spent_ns : now_ns;
	uint64_t spent_ns = from_ns + cost_ms * CLOCK_NS_PER_MS;
	bool afforded = reader != NULL && spent_ns <= now_ns + READERS_AHEAD_MS * CLOCK_NS_PER_MS;
	if (afforded)
		reader->spent_ns = spent_ns;
	pthread_mutex_unlock(&readers->mutex);
	return afforded;
}

/* ---- messages ---- */

/* Answers to the leader, and requests that lead to an answer. None of them may name a newer term: it would depose the
 * leader. A member learns of a newer term from those who vote. */
static bool reader_may_send_raft(const Peer__Raft *raft, uint64_t term)
{
	bool is_known = raft->type == RAFT_APPEND_REPLY || raft->type == RAFT_HEARTBEAT_REPLY ||
	                raft->type == RAFT_READ || raft->type == RAFT_REPAIR;
	return is_known && raft->term <= term && raft->n_entries == 0 && raft->config.len == 0;
}

/* How long a lease lasts may be asked. Keeping it alive is a change. */
static bool reader_may_ask(const Peer__LeaseAsk *ask)
{
	for (size_t i = 0; i < ask->n_kinds; i++)
		if (ask->kinds[i] != REPLICA_LEASE_LOOK)
			return false;
	return true;
}

bool reader_may_send(const Peer__Envelope *envelope, uint64_t term)
{
	switch ((int)envelope->body_case) {
	case PEER__ENVELOPE__BODY_RAFT:
		return reader_may_send_raft(envelope->raft, term);
	case PEER__ENVELOPE__BODY_LEASE_ASK:
		return reader_may_ask(envelope->lease_ask);
	case PEER__ENVELOPE__BODY_FORWARD: /* see reader_command() */
		return envelope->forward->command.len <= READERS_MESSAGE_BYTES_MAX;
	case PEER__ENVELOPE__BODY_INQUIRY:
		return envelope->inquiry->origin == 0;
	case PEER__ENVELOPE__BODY_READ_LEASE_RETURN:
	case PEER__ENVELOPE__BODY_STATUS:
	case PEER__ENVELOPE__BODY_SNAPSHOT_ASK:
	case PEER__ENVELOPE__BODY_CHUNK_ASK:
		return true;
	default:
		return false;
	}
}

/* One voter forwards the questions to all learners. So it charges by size, and each of them charges the full cost. */
static uint64_t reader_inquiry_cost_ms(const Peer__Inquiry *inquiry)
{
	return inquiry->target != 0 ? 1 + READERS_INQUIRY_MS * inquiry->body.len / REPLICA_INQUIRY_BYTES_MAX
	                            : READERS_INQUIRY_MS;
}

uint64_t reader_message_cost_ms(const Peer__Envelope *envelope)
{
	switch ((int)envelope->body_case) {
	case PEER__ENVELOPE__BODY_RAFT:
		return envelope->raft->type == RAFT_REPAIR ? READERS_SNAPSHOT_MS : 0;
	case PEER__ENVELOPE__BODY_SNAPSHOT_ASK:
		return envelope->snapshot_ask->make || envelope->snapshot_ask->broken ? READERS_SNAPSHOT_MS : 0;
	case PEER__ENVELOPE__BODY_FORWARD:
		return READERS_ENTRY_MS;
	case PEER__ENVELOPE__BODY_INQUIRY:
		return reader_inquiry_cost_ms(envelope->inquiry);
	default:
		return 0;
	}
}

void reader_status_trim(Peer__Status *status)
{
	status->n_marks = status->n_sums = 0;
	status->sum_round = 0;
	status->writing = NULL;
	status->is_urgent = false;
}

/* ---- commands ---- */

/* The name stays, because administrators refer to members by it. So does the peer URL: the certificate is compared with
 * it. */
static enum err reader_publish(const struct kv_member_list *members, const char *client_urls,
                               struct kv_command *command)
{
	const struct kv_member *known = members_find(members->members, members->count, command->proposer);
	if (known == NULL)
		return ERR_PERMISSION;
	command->member = (struct kv_member){
	    .id = known->id, .name = known->name, .peer_urls = known->peer_urls, .client_urls = client_urls};
	return ERR_OK;
}

/* Only the fields that are set here get into the log. The command that was sent may be invalid, and would stop every
 * node that applies it. */
enum err reader_command(uint64_t member, struct bytes sent, const struct kv_member_list *members, struct arena *arena,
                        struct bytes *ret_command)
{
	struct kv_command said;
	if (kv_command_decode(sent, arena, &said) != ERR_OK)
		return ERR_PERMISSION;
	struct kv_command own = {.kind = said.kind, .proposer = member, .from_reader = true};
	if (said.kind == KV_COMMAND_SESSION) {
		own.session_open.member = member;
		own.session_open.nonce = said.session_open.nonce;
	} else if (said.kind == KV_COMMAND_MEMBER) {
		own.session = said.session;
		own.sequence = said.sequence;
		own.done_below = said.done_below;
		if (reader_publish(members, said.member.client_urls, &own) != ERR_OK)
			return ERR_PERMISSION;
	} else {
		return ERR_PERMISSION;
	}
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, 2 * READERS_MESSAGE_BYTES_MAX);
	enum err err = kv_command_encode(&own, &buffer);
	if (err == ERR_OK)
		*ret_command = arena_dup(arena, buffer_bytes(&buffer));
	return err == ERR_OK ? ERR_OK : ERR_PERMISSION;
}
