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
	uint64_t ask_at_ms; /* a request is under way, or was refused, before this time */
	unsigned unused;    /* requests since its last read, */
	uint64_t counts_ms; /* but none before this time: a request after a recall only continues the lease */
	bool is_missed;
};

struct holding {
	struct read_lease_times times;
	uint64_t nonce;
	atomic_bool wants;
	pthread_mutex_t mutex; /* protects all below; a leaf */
	struct directory_table leases;
	uint64_t asked, given_up; /* the numbers of the newest such requests */
	unsigned slow_answers;
	bool is_closed;
};

struct holding *holding_new(uint64_t election_timeout_ms, uint64_t nonce)
{
	struct holding *holding = memory_new(sizeof *holding);
	holding->times = read_lease_times(election_timeout_ms);
	holding->nonce = nonce;
	pthread_mutex_init(&holding->mutex, NULL);
	return holding;
}

void holding_free(struct holding *holding)
{
	if (holding == NULL)
		return;
	directory_table_fini(&holding->leases);
	pthread_mutex_destroy(&holding->mutex);
	free(holding);
}

uint64_t holding_find(struct holding *holding, struct bytes directory, uint64_t index, uint64_t now_ms)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&holding->mutex);
	if (holding->is_closed || directory.size == 0 || directory.size > READ_LEASE_KEY_BYTES_MAX)
		return 0;
	struct held_lease *lease = directory_table_find(&holding->leases, directory);
	if (lease == NULL && holding->leases.count == HOLDING_DIRECTORIES_MAX) {
		atomic_store(&holding->wants, true); /* requests make room */
		return 0;
	}
	if (lease == NULL)
		lease = directory_table_add(&holding->leases, directory, sizeof *lease);
	lease->unused = lease->counts_ms = 0;
	if (now_ms < lease->until_ms)
		return index >= lease->index || HAS_BUG(READ_LEASE_BEHIND) ? lease->until_ms : 0;
	if (now_ms >= lease->ask_at_ms) {
		lease->is_missed = true;
		atomic_store(&holding->wants, true);
	}
	return 0;
}

bool holding_wants(struct holding *holding)
{
	return atomic_load(&holding->wants);
}

/* ---- asking ---- */

struct asking {
	struct holding *holding;
	struct holding_request request;
	size_t size_bytes;
	uint64_t now_ms;
	struct arena *arena;
};

static void asking_add(struct asking *asking, struct held_lease *lease)
{
	struct holding_request *request = &asking->request;
	bool fits = request->count < READ_LEASE_ASK_MAX &&
	            asking->size_bytes + lease->directory.size <= READ_LEASE_ASK_BYTES_MAX;
	if (asking->now_ms >= lease->counts_ms) {
		lease->unused++;
		lease->counts_ms = asking->now_ms + asking->holding->times.use_ms;
	}
	lease->is_missed = false;
	if (!fits)
		return;
	lease->ask_at_ms = asking->now_ms + asking->holding->times.pause_ms;
	if (asking->holding->slow_answers == HOLDING_SLOW_MAX)
		return;
	asking->size_bytes += lease->directory.size;
	request->leases[request->count++].directory = arena_dup(asking->arena, lease->directory);
}

/* Renews a lease that has used up half of its time, or forgets the directory. */
static bool asking_renews_or_ends(void *row, void *argument)
{
	struct held_lease *lease = row;
	struct asking *asking = argument;
	if (asking->now_ms < lease->ask_at_ms || asking->now_ms + asking->holding->times.use_ms / 2 < lease->until_ms)
		return false;
	if (lease->unused >= HOLDING_UNUSED_MAX)
		return asking->now_ms >= lease->until_ms;
	asking_add(asking, lease);
	return false;
}

struct holding_request holding_ask(struct holding *holding, uint64_t now_ms, struct arena *arena)
{
	struct asking asking = {.holding = holding, .now_ms = now_ms, .arena = arena};
	asking.request.leases = arena_zero(arena, READ_LEASE_ASK_MAX, sizeof *asking.request.leases);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&holding->mutex);
	atomic_store(&holding->wants, false);
	asking.request.ask = (struct read_lease_ask){holding->nonce, ++holding->asked, now_ms};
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

void holding_granted(struct holding *holding, const struct holding_request *answer, uint64_t now_ms)
{
	const struct read_lease_ask *ask = &answer->ask;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&holding->mutex);
	if (ask->nonce != holding->nonce || ask->asked_ms > now_ms)
		return;
	if (now_ms <= ask->asked_ms + holding->times.slow_ms)
		holding->slow_answers = 0;
	else if (holding->slow_answers < HOLDING_SLOW_MAX)
		holding->slow_answers++;
	if (ask->number <= holding->given_up && !HAS_BUG(GRANT_AFTER_RETURN))
		return;
	uint64_t until_ms = (HAS_BUG(READ_LEASE_FROM_GRANT) ? now_ms : ask->asked_ms) + holding->times.use_ms;
	for (size_t i = 0; i < answer->count; i++) {
		struct held_lease *lease = directory_table_find(&holding->leases, answer->leases[i].directory);
		if (lease == NULL || until_ms <= lease->until_ms)
			continue;
		lease->index = answer->leases[i].index;
		lease->until_ms = until_ms;
	}
}

struct read_lease_ask holding_give_up(struct holding *holding)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&holding->mutex);
	for (size_t i = 0; i < holding->leases.count; i++) {
		struct held_lease *lease = holding->leases.rows[i];
		lease->until_ms = lease->ask_at_ms = 0;
	}
	holding->given_up = holding->asked;
	return (struct read_lease_ask){.nonce = holding->nonce, .number = holding->asked};
}

void holding_close(struct holding *holding)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&holding->mutex);
	holding->is_closed = true;
}
