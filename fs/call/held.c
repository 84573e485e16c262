/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/call/held.h"

#include <errno.h>
#include <stdlib.h>

#include "base/bug.h"
#include "base/clock.h"
#include "base/memory.h"
#include "fs/call/call.h"
#include "fs/call/system_call.h"

struct held_calls {
	_Atomic uint64_t arrivals_resume_ms; /* Rule 10 is off until this time of the steady clock. */
	struct last_nodes sent_back;         /* For each thread, the directory at which it last got ESTALE from here. */
	pthread_mutex_t mutex;               /* Protects the list. Only leaves are taken while it is held. */
	struct call *first;                  /* The waiting calls, linked by next_waiter. */
};

struct held_calls *held_new(void)
{
	struct held_calls *calls = memory_new(sizeof *calls);
	calls->sent_back = LAST_NODES_INIT;
	pthread_mutex_init(&calls->mutex, NULL);
	return calls;
}

void held_free(struct held_calls *calls)
{
	pthread_mutex_destroy(&calls->mutex);
	free(calls);
}

bool call_hold(struct call *call, bool (*waits)(struct call *call), void (*then)(struct call *call))
{
	struct held_calls *calls = call->fs->held;
	if (!waits(call))
		return false;
	call_arm(call);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&calls->mutex);
	if (!waits(call))
		return false;
	call->held.waits = waits;
	call->held.then = then;
	call->held.since_ms = clock_steady_ms();
	call->next_waiter = calls->first;
	calls->first = call;
	return true;
}

static bool held_awaits_expiry(struct call *call)
{
	return cached_names_are_expiring(call->fs->names, call->held.directory);
}

/* After ESTALE, the kernel releases its locks and walks the path again. So the thread's next request for the same
 * directory comes from that walk, before it can have locked the directory again. */
static void held_note_second_walk(struct call *call)
{
	struct last_nodes *sent_back = &call->fs->held->sent_back;
	const struct last_nodes_thread last = last_nodes_get(sent_back, call->thread);
	if (last.node != call->held.directory)
		return;
	last_nodes_forget(sent_back, call->thread);
	call->held.has_no_lock = call->begun_ns < last.set_ns + CALL_RETRY_MS * CLOCK_NS_PER_MS;
}

static bool held_may_have_lock(struct call *call)
{
	if (!call->held.has_no_lock)
		call->held.has_no_lock = system_call_only_reads(call->thread);
	return !call->held.has_no_lock;
}

/* 0: the call waits on. `stuck`: see HELD_STUCK_MS. */
static int held_overdue(struct call *call, uint64_t now_ms, uint64_t stuck)
{
	if (now_ms < call->held.since_ms + HELD_STUCK_MS)
		return 0;
	if (stuck != 0 && call->held.directory == stuck && held_may_have_lock(call))
		return ESTALE;
	/* Thousands of names can take longer than the read timeout, so it counts from the last one that has expired. */
	uint64_t progress_ms = call->held.waits == held_awaits_expiry ? expirer_progress_ms(call->fs->expirer) : 0;
	uint64_t since_ms = progress_ms > call->held.since_ms ? progress_ms : call->held.since_ms;
	return now_ms > since_ms + call->fs->options.read_timeout_ms ? EIO : 0;
}

/* Continues the calls that wait no more, and ends those that are overdue at this time. */
static void held_release(struct held_calls *calls, uint64_t now_ms, uint64_t stuck)
{
	struct call *ready = NULL, *overdue = NULL;
	pthread_mutex_lock(&calls->mutex);
	for (struct call **at = &calls->first, *call; (call = *at) != NULL;) {
		bool waits = call->held.waits(call);
		call->held.error = waits ? held_overdue(call, now_ms, stuck) : 0;
		if (waits && call->held.error == 0) {
			at = &call->next_waiter;
			continue;
		}
		*at = call->next_waiter;
		struct call **list = waits ? &overdue : &ready;
		call->next_waiter = *list;
		*list = call;
	}
	pthread_mutex_unlock(&calls->mutex);
	for (struct call *next; ready != NULL; ready = next) {
		next = ready->next_waiter;
		ready->held.then(ready);
	}
	for (struct call *next; overdue != NULL; overdue = next) {
		next = overdue->next_waiter;
		if (overdue->held.error == ESTALE)
			last_nodes_set(&calls->sent_back, overdue->thread, stuck);
		call_finish(overdue, overdue->held.error);
	}
}

void call_look_again(struct call *call)
{
	call_find_lease(call);
	call_work(call);
}

/* Once the cache is closed, the replay is about to stop, and held_give_up() would answer a waiting request with an
 * error. */
static bool held_awaits_arrival(struct call *call)
{
	struct held_calls *calls = call->fs->held;
	if (atomic_load(&node_cached(call->nodes[0])->arrivals) == 0 || cache_is_closed(call->fs->cache))
		return false;
	uint64_t now_ms = clock_steady_ms();
	if (now_ms < calls->arrivals_resume_ms)
		return false;
	if (now_ms < call->begun_ns / CLOCK_NS_PER_MS + HELD_ARRIVAL_MS)
		return true;
	calls->arrivals_resume_ms = now_ms + HELD_ARRIVAL_PAUSE_MS;
	return false;
}

bool call_hold_directory(struct call *call, struct kv_view *view)
{
	if (call->is_own)
		return false;
	call->held.directory = node_id(call->nodes[0]);
	held_note_second_walk(call);
	if (call_hold(call, held_awaits_arrival, call_look_again))
		return true;
	if (!fs_has_leases(call->fs))
		return false;
	const struct cache_request request = call_cache_request(call);
	cache_revalidate_directory(&request, view);
	/* A helper that is just starting may need files of the mount. */
	return held_awaits_expiry(call) && !own_thread(call->thread) && !HAS_BUG(DIRECTORY_NOT_HELD) &&
	       call_hold(call, held_awaits_expiry, call_look_again);
}

/* The kernel has not looked a cached name up for this call, so it is noted here. */
static bool call_hold_removal(struct call *call, uint64_t directory, const char *name)
{
	uint64_t node = HAS_BUG(OWN_NAME_KEPT) ? 0 : cached_names_expire(call->fs->names, directory, name);
	if (node == 0)
		return false;
	last_lookups_set(&call->fs->last_lookups, call->thread, directory, name, node);
	call->held.directory = directory;
	return call_hold(call, held_awaits_expiry, call_run_removal);
}

void call_run_removal(struct call *call)
{
	if (!call_hold_removal(call, node_id(call->nodes[0]), call->name) &&
	    (call->new_name == NULL || !call_hold_removal(call, node_id(call->nodes[1]), call->new_name)))
		call_run(call);
}

void held_continue(void *fs)
{
	held_release(((struct fs *)fs)->held, 0, 0);
}

void held_review(struct fs *fs)
{
	uint64_t now_ms = clock_steady_ms();
	held_release(fs->held, now_ms, expirer_review(fs->expirer, now_ms - HELD_STUCK_MS / 2));
}

void held_give_up(struct fs *fs)
{
	held_release(fs->held, UINT64_MAX, 0);
}
