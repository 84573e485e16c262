/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/health/digest.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/held.h"
#include "base/memory.h"
#include "base/proto.h"
#include "replica/census/census.h"
#include "replica/node/node.h"

struct learner {
	uint64_t member, heard_ns, commit;
	int64_t started_ns;
	bool is_late;
	ProtobufCBinaryData status; /* packed once for all subscribers; owned */
	uint64_t due_ns;            /* when its status may be news again */
	bool is_forwarded;          /* this status has been news */
	bool is_silent;             /* in the last round, and since */
	bool subscribes, has_whole;
};

struct digests {
	pthread_mutex_t mutex; /* protects all below; a leaf */
	struct learner learners[LIMIT_MEMBERS];
	size_t count;
	size_t urgent_bytes; /* since the last round */
};

struct digests *digests_new(void)
{
	struct digests *digests = memory_new(sizeof *digests);
	pthread_mutex_init(&digests->mutex, NULL);
	return digests;
}

void digests_free(struct digests *digests)
{
	if (digests == NULL)
		return;
	for (size_t i = 0; i < digests->count; i++)
		free(digests->learners[i].status.data);
	pthread_mutex_destroy(&digests->mutex);
	free(digests);
}

/* ---- entries ---- */

/* A copy without unknown fields, whose size the sender would choose. NULL for NULL. */
static void *message_known_part(const void *message, struct arena *arena)
{
	if (message == NULL)
		return NULL;
	size_t size = ((const ProtobufCMessage *)message)->descriptor->sizeof_message;
	ProtobufCMessage *copy = memcpy(arena_take(arena, size), message, size);
	copy->n_unknown_fields = 0;
	return copy;
}

/* Of the checksums, only the newest stays: `etcfs status` shows it. */
static Peer__Status *status_abridge(const Peer__Status *whole, struct arena *arena)
{
	Peer__Status *status = message_known_part(whole, arena);
	status->version = arena_format(arena, "%.*s", REPORT_VERSION_BYTES_MAX, whole->version);
	status->vitals = message_known_part(whole->vitals, arena);
	if (status->vitals != NULL) {
		status->vitals->revocations.len = MIN(status->vitals->revocations.len, REVOCATIONS_BYTES_MAX);
		status->vitals->relay_revocations.len =
		    MIN(status->vitals->relay_revocations.len, REVOCATIONS_BYTES_MAX);
	}
	status->census = message_known_part(whole->census, arena);
	bool has_list = whole->writing != NULL && whole->writing->n_files <= REPLICA_WRITING_MAX &&
	                whole->writing->last_saves.len <= REPLICA_SAVES_BYTES_MAX;
	status->writing = has_list ? message_known_part(whole->writing, arena) : NULL;
	if (whole->n_marks != 0) {
		status->n_marks = 1;
		status->marks = arena_take(arena, sizeof(Peer__Mark *));
		status->marks[0] = message_known_part(whole->marks[whole->n_marks - 1], arena);
	}
	status->n_sums = 0;
	status->leader = status->sum_at = status->sum_round = 0;
	status->sent_ns = status->echo_ns = status->echo_age_ns = 0;
	status->wants_digests = status->is_urgent = false;
	return status;
}

Peer__Status *digest_entry_status(const Peer__DigestEntry *entry, struct arena *arena)
{
	ProtobufCAllocator allocator = proto_allocator(arena);
	if (entry->member == 0 || entry->valid_ms > DIGEST_VALID_MS_MAX)
		return NULL;
	return peer__status__unpack(&allocator, entry->status.len, entry->status.data);
}

/* ---- the table; the mutex is held ---- */

static struct learner *digests_find(struct digests *digests, uint64_t member)
{
	for (size_t i = 0; i < digests->count; i++)
		if (digests->learners[i].member == member)
			return &digests->learners[i];
	return NULL;
}

static uint32_t digests_period_ms(const struct digests *digests)
{
	return (uint32_t)digests->count * DIGEST_TURN_MS;
}

/* Another thread may have heard it after the caller read the clock. */
static uint64_t learner_age_ms(const struct learner *learner, uint64_t now_ns)
{
	return now_ns > learner->heard_ns ? (now_ns - learner->heard_ns) / CLOCK_NS_PER_MS : 0;
}

static void learner_update(struct learner *learner, const struct digest_status *heard, struct arena *arena)
{
	const Peer__Status *status = status_abridge(heard->status, arena);
	bool goes_on = !learner->is_silent && learner->started_ns == status->started_ns;
	uint8_t *packed = memory_resize(learner->status.data, peer__status__get_packed_size(status) + 1, 1);
	*learner = (struct learner){.member = heard->member,
	                            .heard_ns = heard->heard_ns,
	                            .commit = heard->commit,
	                            .started_ns = status->started_ns,
	                            .is_late = heard->is_late,
	                            .status = {.len = peer__status__pack(status, packed), .data = packed},
	                            .due_ns = learner->is_silent || heard->status->is_urgent ? 0 : learner->due_ns,
	                            .subscribes = heard->status->wants_digests,
	                            .has_whole = learner->has_whole && learner->subscribes && goes_on};
}

static struct digest_batch batch_new(const struct digests *digests, struct arena *arena)
{
	return (struct digest_batch){
	    .digest = {.base = PROTO_BASE(peer__digest),
	               .entries = arena_zero(arena, digests->count, sizeof(Peer__DigestEntry *))},
	    .to = arena_zero(arena, digests->count, sizeof(uint64_t))};
}

static void batch_add(struct digest_batch *batch, const struct digests *digests, const struct learner *learner,
                      uint64_t now_ns, struct arena *arena)
{
	Peer__DigestEntry *entry = arena_take(arena, sizeof *entry);
	*entry = (Peer__DigestEntry){.base = PROTO_BASE(peer__digest_entry),
	                             .member = learner->member,
	                             .status = proto_data(arena_dup(arena, proto_bytes(learner->status))),
	                             .age_ms = learner_age_ms(learner, now_ns),
	                             .valid_ms = learner->is_silent ? 0 : digests_period_ms(digests) + DIGEST_GRACE_MS,
	                             .commit = learner->commit,
	                             .is_late = learner->is_late};
	batch->digest.entries[batch->digest.n_entries++] = entry;
}

/* The status stays due: a round that another thread is sending may arrive after it, with an older one. */
static struct digest_batch digests_urgent(struct digests *digests, const struct learner *learner, struct arena *arena)
{
	struct digest_batch batch = batch_new(digests, arena);
	for (const struct learner *other = digests->learners; other < digests->learners + digests->count; other++)
		if (other->subscribes && other != learner)
			batch.to[batch.count++] = other->member;
	batch_add(&batch, digests, learner, learner->heard_ns, arena);
	digests->urgent_bytes += batch.count * learner->status.len;
	return batch;
}

/* True if subscribers are to hear of the learner in this round. */
static bool learner_take_turn(struct learner *learner, uint32_t period_ms, uint64_t now_ns)
{
	if (!learner->is_silent && learner_age_ms(learner, now_ns) >= REPORT_FRESH_MS) {
		learner->is_silent = true;
		learner->subscribes = false;
	} else if (learner->is_forwarded || now_ns < learner->due_ns) {
		return false;
	}
	learner->is_forwarded = true;
	learner->due_ns = now_ns + period_ms * CLOCK_NS_PER_MS;
	return true;
}

/* ---- calls ---- */

struct digest_batch digests_heard(struct digests *digests, const struct digest_status *heard, struct arena *arena)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&digests->mutex);
	struct learner *learner = digests_find(digests, heard->member);
	if (learner == NULL && digests->count == LIMIT_MEMBERS)
		return (struct digest_batch){0};
	if (learner == NULL) {
		learner = &digests->learners[digests->count++];
		*learner = (struct learner){0};
	}
	learner_update(learner, heard, arena);
	bool goes_now = heard->status->is_urgent && digests->urgent_bytes < DIGEST_URGENT_BYTES_MAX;
	return goes_now ? digests_urgent(digests, learner, arena) : (struct digest_batch){0};
}

void digests_lost(struct digests *digests, uint64_t member)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&digests->mutex);
	struct learner *learner = digests_find(digests, member);
	if (learner != NULL)
		learner->has_whole = false;
}

void digests_keep(struct digests *digests, const struct raft_config *config)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&digests->mutex);
	size_t kept = 0;
	for (size_t i = 0; i < digests->count; i++) {
		if (topology_is_learner(config, digests->learners[i].member))
			digests->learners[kept++] = digests->learners[i];
		else
			free(digests->learners[i].status.data);
	}
	digests->count = kept;
}

struct digest_round digests_round(struct digests *digests, uint64_t now_ns, struct arena *arena)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&digests->mutex);
	struct digest_round round = {.whole = batch_new(digests, arena), .news = batch_new(digests, arena)};
	digests->urgent_bytes = 0;
	for (struct learner *learner = digests->learners; learner < digests->learners + digests->count; learner++) {
		if (learner_take_turn(learner, digests_period_ms(digests), now_ns))
			batch_add(&round.news, digests, learner, now_ns, arena);
		struct digest_batch *batch = learner->has_whole ? &round.news : &round.whole;
		if (learner->subscribes)
			batch->to[batch->count++] = learner->member;
		learner->has_whole = learner->subscribes;
	}
	for (size_t i = 0; i < digests->count && round.whole.count != 0; i++)
		batch_add(&round.whole, digests, &digests->learners[i], now_ns, arena);
	if (round.news.digest.n_entries == 0)
		round.news.count = 0;
	return round;
}
