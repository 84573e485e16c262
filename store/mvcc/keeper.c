/* SPDX-License-Identifier: Apache-2.0 */
#include "store/mvcc/keeper.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/memory.h"

enum {
	LOOK_MS = 1000,    /* checkpoints flush too, so look this often what is on disk */
	REQUESTS_MAX = 16, /* more requests would say the same */
	/* Cleaning up can wait, but readers and writers cannot. So it rests twice as long as it works, or a quarter as
	 * long if somebody waits for it. An event takes about 16 us of processor time. The rest depends on that, not on
	 * the clock: on a busy machine a step takes long because of others, and a long rest would help nobody. */
	SWEEP_REST_NS = 32000,
	SWEEP_REST_AWAITED_NS = 4000,
};

/* The index never goes back: the database that was read may have been replaced meanwhile. */
void keeper_found_flushed(struct keeper *keeper, uint64_t index)
{
	uint64_t known = atomic_load(&keeper->flushed);
	while (known < index && !atomic_compare_exchange_weak(&keeper->flushed, &known, index))
		;
}

static void keeper_look(struct keeper *keeper, struct kv_view *view)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct bytes row;
	struct state state;
	enum err err = database_get_flushed(view->database, &arena, &row);
	if (err == ERR_OK)
		err = row_state_decode(row, &state);
	if (err == ERR_OK)
		keeper_found_flushed(keeper, state.index);
	else if (err != ERR_NOT_FOUND)
		log_warn("flushed_unknown", "path=%s condition=%s", view->database->path, err_name(err));
}

uint64_t keeper_rest_ns(size_t events, unsigned waiters)
{
	uint64_t rest_ns = events * (waiters != 0 ? SWEEP_REST_AWAITED_NS : SWEEP_REST_NS);
	uint64_t most_ns = LOOK_MS * CLOCK_NS_PER_MS; /* a change can have any number of events */
	return rest_ns < most_ns ? rest_ns : most_ns;
}

/* Returns how long to rest before the next step. LOOK_MS: there is no next step. */
static uint64_t keeper_sweep_step(struct keeper *keeper, struct kv_view *view, bool *more)
{
	size_t events = 0;
	enum sweep_outcome sweep = sweep_step(view, &events);
	*more = sweep == SWEEP_MORE || sweep == SWEEP_LATER;
	unsigned waiters = atomic_load(&keeper->kv->sweep_waiters) + kv_is_erasing(keeper->kv);
	if (sweep != SWEEP_DONE)
		return sweep == SWEEP_MORE ? keeper_rest_ns(events, waiters) : LOOK_MS * CLOCK_NS_PER_MS;
	atomic_store(&keeper->kv->swept, kv_view_etcd_compacted(view));
	uint64_t rest_ns = erase_step(&keeper->erase, keeper->kv, view);
	*more = rest_ns != 0;
	return *more ? rest_ns : LOOK_MS * CLOCK_NS_PER_MS;
}

/* Returns for how long there is nothing to do. */
static uint64_t keeper_work(struct keeper *keeper, bool flush, bool *sweep)
{
	struct kv_view *view = kv_view_open(keeper->kv);
	uint64_t rest_ns = LOOK_MS * CLOCK_NS_PER_MS;
	bool dirty = atomic_load(&keeper->flushed) < view->state.index;
	if ((flush && dirty) || database_is_full(view->database))
		database_flush(view->database);
	if (*sweep)
		rest_ns = keeper_sweep_step(keeper, view, sweep);
	if (dirty)
		keeper_look(keeper, view);
	kv_view_close(view);
	return rest_ns;
}

/* A letter only wakes the thread. A full mailbox drops it, so it cannot say what is wanted. */
static void keeper_hear(struct keeper *keeper, uint64_t until_ns)
{
	for (struct mailbox_letter *letter = mailbox_drain(keeper->mailbox, until_ns), *next; letter != NULL;
	     letter = next) {
		next = letter->next;
		free(letter);
	}
}

static void *keeper_run(void *argument)
{
	struct keeper *keeper = argument;
	pthread_setname_np(pthread_self(), "keeper");
	bool sweep = true; /* the last stop may have left some */
	uint64_t rest_ns = 0;
	while (!mailbox_is_stopped(keeper->mailbox)) {
		keeper_hear(keeper, clock_steady_ns() + rest_ns);
		sweep |= atomic_exchange(&keeper->wants_sweep, false);
		rest_ns = keeper_work(keeper, atomic_exchange(&keeper->wants_flush, false), &sweep);
	}
	erase_reset(&keeper->erase);
	return NULL;
}

void keeper_start(struct keeper *keeper, struct kv *kv)
{
	keeper->kv = kv;
	struct kv_view *view = kv_view_open(kv);
	atomic_store(&keeper->flushed, view->state.index); /* all of it was just read from the disk */
	kv_view_close(view);
	keeper->mailbox = mailbox_new(REQUESTS_MAX);
	int error = pthread_create(&keeper->thread, NULL, keeper_run, keeper);
	check(error == 0);
}

void keeper_stop(struct keeper *keeper)
{
	mailbox_stop(keeper->mailbox);
	pthread_join(keeper->thread, NULL);
	keeper_hear(keeper, 0);
	mailbox_free(keeper->mailbox);
}

static void keeper_wake(struct keeper *keeper)
{
	struct mailbox_letter *letter = memory_new(sizeof *letter);
	if (mailbox_post(keeper->mailbox, letter) != ERR_OK)
		free(letter); /* others will wake it, or it is stopping */
}

void keeper_flush(struct keeper *keeper)
{
	atomic_store(&keeper->wants_flush, true);
	keeper_wake(keeper);
}

void keeper_sweep(struct keeper *keeper)
{
	atomic_store(&keeper->wants_sweep, true);
	keeper_wake(keeper);
}

void keeper_relieve(struct keeper *keeper)
{
	keeper_wake(keeper);
}
