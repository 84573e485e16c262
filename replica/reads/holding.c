/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/reads/holding.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "base/bug.h"
#include "base/memory.h"
#include "base/held.h"
#include "replica/reads/table.h"

struct held_lease {
	struct bytes directory;
	uint64_t index, until_ms;
	uint64_t subtree_index, subtree_until_ms;
	uint64_t ask_at_ms; /* a request is under way, or was refused, before this time */
	unsigned unused;    /* requests since its last read, */
	uint64_t counts_ms; /* but none before this time: a request after a recall only continues the lease */
	bool is_missed, wants_subtree;
};

struct exclusion {
	struct bytes key;
	uint64_t until_ms;
};

struct suspended {
	struct bytes directory;
	size_t count; /* of the keys in it that are being changed */
};

struct holding {
	struct read_lease_times times;
	uint64_t election_timeout_ms, nonce;
	atomic_bool wants, renews;
	pthread_mutex_t mutex; /* protects all below; a leaf */
	struct directory_table leases, exclusions, suspended;
	uint64_t resumed_index; /* an earlier state may lack a change of this node that has recalled no lease */
	size_t root_size;
	uint64_t asked, given_up; /* the numbers of the newest such requests */
	uint64_t round_trip_ms;   /* the usual one */
	uint64_t missed_ms;       /* when a read last wanted a lease */
	uint64_t root_asked;      /* the number of the newest request that named the root */
	unsigned slow_answers;
	struct {
		uint64_t answers, first_ms, last_ms, took_ms;
	} lack; /* the answers in a row that came too late or were withheld */
	bool has_answer, is_root_refused, is_closed;
};

struct holding *holding_new(uint64_t election_timeout_ms, uint64_t nonce)
{
	struct holding *holding = memory_new(sizeof *holding);
	holding->times = read_lease_times(election_timeout_ms);
	holding->election_timeout_ms = election_timeout_ms;
	holding->nonce = nonce;
	holding->root_size = 1;
	pthread_mutex_init(&holding->mutex, NULL);
	return holding;
}

void holding_free(struct holding *holding)
{
	if (holding == NULL)
		return;
	directory_table_fini(&holding->leases);
	directory_table_fini(&holding->exclusions);
	directory_table_fini(&holding->suspended);
	pthread_mutex_destroy(&holding->mutex);
	free(holding);
}

void holding_set_root(struct holding *holding, size_t key_size)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&holding->mutex);
	holding->root_size = key_size;
}

/* ---- reading ---- */

/* False: a request for the directory is under way, or was just refused. */
static bool holding_want(struct holding *holding, struct held_lease *lease, bool subtree, uint64_t now_ms)
{
	if (now_ms < lease->ask_at_ms)
		return false;
	holding->missed_ms = now_ms;
	lease->is_missed = true;
	lease->wants_subtree |= subtree && lease->directory.size > holding->root_size;
	atomic_store(&holding->wants, true);
	return true;
}

/* Returns the end of a lease that a read uses, and renews the lease if it is half over. */
static uint64_t holding_use(struct holding *holding, struct held_lease *lease, bool subtree, uint64_t now_ms)
{
	uint64_t until_ms = subtree ? lease->subtree_until_ms : lease->until_ms;
	if (now_ms + holding->times.use_ms / 2 >= until_ms && !lease->is_missed &&
	    holding_want(holding, lease, subtree, now_ms))
		atomic_store(&holding->renews, true);
	return until_ms;
}

/* The nearest running subtree lease at or above the directory, or NULL. */
static struct held_lease *holding_subtree(struct holding *holding, struct bytes directory, uint64_t now_ms)
{
	for (; directory.size > holding->root_size;
	     directory = read_lease_directory(bytes_of(directory.data, directory.size - 1))) {
		struct held_lease *lease = directory_table_find(&holding->leases, directory);
		if (lease != NULL && now_ms < lease->subtree_until_ms)
			return lease;
	}
	return NULL;
}

static uint64_t holding_find_directory(struct holding *holding, struct bytes directory, uint64_t index, uint64_t now_ms)
{
	struct held_lease *lease = directory_table_find(&holding->leases, directory);
	if (lease == NULL && holding->leases.count < HOLDING_DIRECTORIES_MAX)
		lease = directory_table_add(&holding->leases, directory, sizeof *lease);
	if (lease != NULL)
		lease->unused = lease->counts_ms = 0;
	if (lease != NULL && now_ms < lease->until_ms)
		return index >= lease->index || HAS_BUG(READ_LEASE_BEHIND) ? holding_use(holding, lease, false, now_ms)
		                                                           : 0;
	struct held_lease *above = holding_subtree(holding, directory, now_ms);
	if (above != NULL)
		return index >= above->subtree_index || HAS_BUG(SUBTREE_BEHIND)
		           ? holding_use(holding, above, true, now_ms)
		           : 0;
	/* A walk that has paused for a moment needs its subtree again, or it would wait once for each directory. */
	above = now_ms > holding->times.wait_ms ? holding_subtree(holding, directory, now_ms - holding->times.wait_ms)
	                                        : NULL;
	if (above != NULL)
		holding_want(holding, above, true, now_ms);
	if (lease != NULL)
		holding_want(holding, lease, holding->round_trip_ms > holding->times.slow_ms, now_ms);
	else
		atomic_store(&holding->wants, true); /* requests make room */
	return 0;
}

uint64_t holding_find(struct holding *holding, struct bytes key, uint64_t index, uint64_t now_ms)
{
	struct bytes directory = read_lease_directory(key);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&holding->mutex);
	if (holding->is_closed || directory.size == 0 || directory.size > READ_LEASE_KEY_BYTES_MAX)
		return 0;
	uint64_t until_ms = holding_find_directory(holding, directory, index, now_ms);
	if (directory_table_find(&holding->suspended, directory) != NULL && !HAS_BUG(SUSPENSION_IGNORED))
		return 0;
	if (index < holding->resumed_index && !HAS_BUG(RESUMED_BEHIND))
		return 0;
	const struct exclusion *exclusion = directory_table_find(&holding->exclusions, key);
	return exclusion != NULL && now_ms < exclusion->until_ms && !HAS_BUG(EXCLUSION_IGNORED) ? 0 : until_ms;
}

bool holding_take_renewal(struct holding *holding)
{
	return atomic_load(&holding->renews) && atomic_exchange(&holding->renews, false);
}

bool holding_wants(struct holding *holding)
{
	return atomic_load(&holding->wants);
}

/* ---- asking ---- */

struct asking {
	struct holding *holding;
	struct read_leases request;
	size_t size_bytes;
	uint64_t now_ms;
	struct arena *arena;
};

/* A refused request is repeated soon, because most refusals last only for one recall. */
static uint64_t holding_retry_ms(const struct holding *holding)
{
	uint64_t retry_ms = holding->times.slow_ms + 2 * holding->round_trip_ms;
	return holding->has_answer && retry_ms < holding->times.pause_ms ? retry_ms : holding->times.pause_ms;
}

static void asking_add(struct asking *asking, struct held_lease *lease)
{
	struct read_leases *request = &asking->request;
	bool is_subtree = lease->wants_subtree;
	bool fits = request->count < READ_LEASE_ASK_MAX &&
	            asking->size_bytes + lease->directory.size <= READ_LEASE_ASK_BYTES_MAX;
	if (asking->now_ms >= lease->counts_ms) {
		lease->unused++;
		lease->counts_ms = asking->now_ms + asking->holding->times.use_ms;
	}
	lease->is_missed = lease->wants_subtree = false;
	if (!fits)
		return;
	lease->ask_at_ms = asking->now_ms + holding_retry_ms(asking->holding);
	if (asking->holding->slow_answers == HOLDING_SLOW_MAX)
		return;
	asking->size_bytes += lease->directory.size;
	if (lease->directory.size == asking->holding->root_size)
		asking->holding->root_asked = request->ask.number;
	request->leases[request->count++] =
	    (struct read_lease){.directory = arena_dup(asking->arena, lease->directory), .is_subtree = is_subtree};
}

/* Renews a lease that has used up half of its time, or forgets the directory. */
static bool asking_renews_or_ends(void *row, void *argument)
{
	struct held_lease *lease = row;
	struct asking *asking = argument;
	if (asking->now_ms < lease->ask_at_ms || asking->now_ms + asking->holding->times.use_ms / 2 < lease->until_ms)
		return false;
	if (lease->unused < HOLDING_UNUSED_MAX) {
		asking_add(asking, lease);
		return false;
	}
	if (lease->directory.size == asking->holding->root_size)
		asking->holding->is_root_refused = false;
	return asking->now_ms >= lease->until_ms;
}

static bool exclusion_ends(void *row, void *now_ms)
{
	return *(const uint64_t *)now_ms >= ((const struct exclusion *)row)->until_ms;
}

struct read_leases holding_ask(struct holding *holding, uint64_t now_ms, struct arena *arena)
{
	struct asking asking = {.holding = holding, .now_ms = now_ms, .arena = arena};
	asking.request.leases = arena_zero(arena, READ_LEASE_ASK_MAX, sizeof *asking.request.leases);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&holding->mutex);
	atomic_store(&holding->wants, false);
	asking.request.ask = (struct read_lease_ask){holding->nonce, ++holding->asked, now_ms, holding->round_trip_ms};
	directory_table_sweep(&holding->exclusions, exclusion_ends, &now_ms);
	if (holding->is_closed)
		return asking.request;
	for (size_t i = 0; i < holding->leases.count; i++) {
		struct held_lease *lease = holding->leases.rows[i];
		if (lease->is_missed)
			asking_add(&asking, lease);
	}
	directory_table_sweep(&holding->leases, asking_renews_or_ends, &asking);
	return asking.request;
}

struct read_lease_ask holding_last_ask(struct holding *holding)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&holding->mutex);
	return (struct read_lease_ask){.nonce = holding->nonce, .number = holding->asked};
}

/* ---- answers ---- */

static bool holding_has_asked(const struct holding *holding, const struct read_lease_ask *ask, uint64_t now_ms)
{
	return ask->nonce == holding->nonce && ask->asked_ms <= now_ms;
}

void holding_exclude(struct holding *holding, const struct read_leases *answer, uint64_t now_ms)
{
	uint64_t until_ms = answer->ask.asked_ms + holding->times.use_ms;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&holding->mutex);
	for (size_t i = 0; i < answer->excluded_count && holding_has_asked(holding, &answer->ask, now_ms); i++) {
		struct exclusion *exclusion = directory_table_find(&holding->exclusions, answer->excluded[i]);
		if (exclusion == NULL)
			exclusion = directory_table_add(&holding->exclusions, answer->excluded[i], sizeof *exclusion);
		if (until_ms > exclusion->until_ms)
			exclusion->until_ms = until_ms;
	}
}

/* True: the node is distant, and the last request for the root was refused. */
static bool holding_lacks_root(struct holding *holding, const struct read_leases *answer)
{
	holding->is_root_refused |= answer->ask.number == holding->root_asked;
	for (size_t i = 0; i < answer->count; i++)
		holding->is_root_refused &= answer->leases[i].directory.size != holding->root_size;
	return holding->is_root_refused && holding->round_trip_ms > holding->times.slow_ms;
}

/* The usual round trip falls immediately and rises slowly, so that a stall does not count as distance. */
static void holding_measure(struct holding *holding, const struct read_leases *answer, uint64_t now_ms)
{
	uint64_t took_ms = now_ms - answer->ask.asked_ms, max_ms = holding->times.round_trip_max_ms;
	uint64_t sample_ms = took_ms < max_ms ? took_ms : max_ms, usual_ms = holding->round_trip_ms;
	holding->round_trip_ms =
	    !holding->has_answer || sample_ms < usual_ms ? sample_ms : (3 * usual_ms + sample_ms) / 4;
	holding->has_answer = true;
	if (took_ms <= max_ms)
		holding->slow_answers = 0;
	else if (holding->slow_answers < HOLDING_SLOW_MAX)
		holding->slow_answers++;
	if (took_ms <= max_ms && !answer->is_withheld && !holding_lacks_root(holding, answer))
		holding->lack.answers = 0;
	else if (holding->lack.answers++ == 0)
		holding->lack.first_ms = now_ms;
	holding->lack.last_ms = now_ms;
	holding->lack.took_ms = took_ms;
}

static bool holding_lacks(const struct holding *holding, uint64_t now_ms)
{
	uint64_t timeout_ms = holding->election_timeout_ms;
	uint64_t timeouts =
	    holding->slow_answers == HOLDING_SLOW_MAX ? HOLDING_LACK_FAR_TIMEOUTS : HOLDING_LACK_WITHHELD_TIMEOUTS;
	return holding->lack.answers >= HOLDING_LACK_ANSWERS &&
	       holding->lack.last_ms >= holding->lack.first_ms + timeouts * timeout_ms &&
	       now_ms < holding->missed_ms + HOLDING_LACK_REPORT_TIMEOUTS * timeout_ms;
}

uint32_t holding_lack(struct holding *holding, uint64_t now_ms)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&holding->mutex);
	return holding_lacks(holding, now_ms) ? (uint32_t)holding->lack.took_ms + (holding->lack.took_ms == 0) : 0;
}

/* The request names the root, because only then does the answer show whether the leader would grant it. */
void holding_probe(struct holding *holding, uint64_t now_ms)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&holding->mutex);
	if (!holding_lacks(holding, now_ms))
		return;
	atomic_store(&holding->wants, true);
	for (size_t i = 0; i < holding->leases.count; i++) {
		struct held_lease *lease = holding->leases.rows[i];
		if (lease->directory.size == holding->root_size)
			lease->unused = 0;
	}
}

void holding_granted(struct holding *holding, const struct read_leases *answer, uint64_t now_ms)
{
	const struct read_lease_ask *ask = &answer->ask;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&holding->mutex);
	if (!holding_has_asked(holding, ask, now_ms))
		return;
	holding_measure(holding, answer, now_ms);
	if (ask->number <= holding->given_up && !HAS_BUG(GRANT_AFTER_RETURN))
		return;
	uint64_t until_ms = (HAS_BUG(READ_LEASE_FROM_GRANT) ? now_ms : ask->asked_ms) + holding->times.use_ms;
	for (size_t i = 0; i < answer->count; i++) {
		struct held_lease *lease = directory_table_find(&holding->leases, answer->leases[i].directory);
		if (lease == NULL || until_ms <= lease->until_ms)
			continue;
		lease->index = answer->leases[i].index;
		lease->until_ms = until_ms;
		if (answer->leases[i].is_subtree) {
			lease->subtree_index = lease->index;
			lease->subtree_until_ms = until_ms;
		}
	}
}

struct read_lease_ask holding_give_up(struct holding *holding)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&holding->mutex);
	for (size_t i = 0; i < holding->leases.count; i++) {
		struct held_lease *lease = holding->leases.rows[i];
		lease->until_ms = lease->ask_at_ms = 0;
		if (!HAS_BUG(SUBTREE_KEPT))
			lease->subtree_until_ms = 0;
	}
	holding->given_up = holding->asked;
	return (struct read_lease_ask){
	    .nonce = holding->nonce, .number = holding->asked, .round_trip_ms = holding->round_trip_ms};
}

void holding_close(struct holding *holding)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&holding->mutex);
	holding->is_closed = true;
}

/* ---- this node's own changes ---- */

void holding_suspend(struct holding *holding, const struct suspension *suspension)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&holding->mutex);
	for (size_t i = 0; i < suspension->count; i++) {
		struct bytes directory = read_lease_directory(suspension->keys[i]);
		struct suspended *suspended = directory_table_find(&holding->suspended, directory);
		if (suspended == NULL)
			suspended = directory_table_add(&holding->suspended, directory, sizeof *suspended);
		suspended->count++;
	}
}

static bool suspended_ends(void *row, void *argument)
{
	return ((const struct suspended *)row)->count == 0;
}

void holding_resume(struct holding *holding, const struct suspension *suspension, uint64_t index)
{
	if (index == HOLDING_IN_DOUBT && !HAS_BUG(RESUMED_IN_DOUBT))
		holding_give_up(holding);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&holding->mutex);
	if (index != HOLDING_IN_DOUBT && index > holding->resumed_index)
		holding->resumed_index = index;
	for (size_t i = 0; i < suspension->count; i++) {
		struct suspended *suspended =
		    directory_table_find(&holding->suspended, read_lease_directory(suspension->keys[i]));
		if (suspended != NULL)
			suspended->count = HAS_BUG(SUSPENSIONS_NOT_COUNTED) ? 0 : suspended->count - 1;
	}
	directory_table_sweep(&holding->suspended, suspended_ends, NULL);
}
