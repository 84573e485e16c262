/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/lock/lock.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/memory.h"
#include "store/object/lock_record.h"

struct lock_table *lock_table_new(struct fs *fs)
{
	struct lock_table *table = memory_new(sizeof *table);
	table->fs = fs;
	pthread_mutex_init(&table->mutex, NULL);
	return table;
}

static void place_free(struct lock_place *place)
{
	struct lock_holder *holder;
	while ((holder = LIST_FIRST(&place->holders)) != NULL) {
		LIST_REMOVE(holder, next);
		free(holder);
	}
	free(place);
}

void lock_table_free(struct lock_table *table)
{
	uint64_t object;
	void *place;
	for (size_t at = 0; map_next(&table->places, &at, &object, &place);)
		place_free(place);
	map_fini(&table->places);
	pthread_mutex_destroy(&table->mutex);
	free(table);
}

/* ---- waking the background thread ---- */

static bool place_waits_locked(const struct lock_place *place)
{
	const struct lock_request *request = TAILQ_FIRST(&place->requests);
	while (request && request->state != LOCK_PARKED && request->state != LOCK_QUEUED)
		request = TAILQ_NEXT(request, next);
	return request != NULL;
}

static void place_wake_locked(struct lock_table *table, struct lock_place *place)
{
	place->woken = place->woken || place_waits_locked(place);
	table->wakes = table->wakes || place->woken;
}

/* The background thread continues the next request. Without it, that request might pass its turn on at once, and so
 * would all behind it, each deeper in the stack. */
static void table_unlock(struct lock_table *table)
{
	bool wakes = table->wakes;
	table->wakes = false;
	pthread_mutex_unlock(&table->mutex);
	if (wakes)
		inbox_wake(&table->fs->inbox);
}

/* ---- requests ---- */

struct lock_place *lock_place_new_locked(struct lock_table *table, uint64_t object)
{
	struct lock_place *place = memory_new(sizeof *place);
	place->object = object;
	TAILQ_INIT(&place->requests);
	LIST_INIT(&place->holders);
	map_set(&table->places, object, place);
	return place;
}

void lock_request_begin(struct lock_table *table, struct lock_request *request, uint64_t object)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	struct lock_place *place = map_find(&table->places, object);
	if (!place)
		place = lock_place_new_locked(table, object);
	request->place = place;
	request->lock.wait = ++table->numbers;
	request->begun_ns = clock_steady_ns();
	uint64_t limit_ms = table->fs->options.request_limit_ms;
	request->deadline_ns = limit_ms != 0 ? request->begun_ns + limit_ms * CLOCK_NS_PER_MS : 0;
	TAILQ_INSERT_TAIL(&place->requests, request, next);
}

void lock_place_free_unused_locked(struct lock_table *table, struct lock_place *place)
{
	if (!TAILQ_EMPTY(&place->requests) || !LIST_EMPTY(&place->holders))
		return;
	map_remove(&table->places, place->object);
	free(place);
}

bool lock_turn_take(struct lock_table *table, struct lock_request *request)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	if (table->stopped)
		return true; /* no request waits any more */
	struct lock_place *place = request->place;
	bool is_free = place->turn == NULL || place->turn == request;
	request->state = is_free ? LOCK_TURN : LOCK_QUEUED;
	if (is_free)
		place->turn = request;
	return is_free;
}

static void turn_end_locked(struct lock_table *table, struct lock_request *request)
{
	struct lock_place *place = request->place;
	request->state = LOCK_OUTSIDE;
	if (place->turn == request) {
		place->turn = NULL;
		place_wake_locked(table, place);
	}
}

void lock_turn_release(struct lock_table *table, struct lock_request *request)
{
	pthread_mutex_lock(&table->mutex);
	turn_end_locked(table, request);
	table_unlock(table);
}

void lock_request_end(struct lock_table *table, struct lock_request *request)
{
	pthread_mutex_lock(&table->mutex);
	struct lock_place *place = request->place;
	turn_end_locked(table, request);
	request->place = NULL;
	TAILQ_REMOVE(&place->requests, request, next);
	lock_place_free_unused_locked(table, place);
	table_unlock(table);
}

bool lock_park(struct lock_table *table, struct lock_request *request)
{
	pthread_mutex_lock(&table->mutex);
	bool parks = !table->stopped && atomic_load(&request->call->state) == CALL_WAITING;
	if (parks) {
		request->state = LOCK_PARKED;
		request->place->turn = NULL;
		place_wake_locked(table, request->place);
	}
	table_unlock(table);
	return parks;
}

void lock_unpark(struct lock_table *table, struct lock_request *request)
{
	pthread_mutex_lock(&table->mutex);
	if (request->state == LOCK_PARKED) { /* so it still has a place */
		request->state = LOCK_QUEUED;
		place_wake_locked(table, request->place);
	}
	table_unlock(table);
}

/* ---- continuing ---- */

void lock_table_changed(struct lock_table *table, const struct kv_change *change)
{
	pthread_mutex_lock(&table->mutex);
	for (size_t i = 0; i < change->event_count && table->places.count != 0; i++) {
		uint64_t object;
		int64_t lease;
		bool is_lock = lock_key_parse(change->events[i].record.key, &object, &lease);
		struct lock_place *place = is_lock ? map_find(&table->places, object) : NULL;
		if (place)
			place_wake_locked(table, place);
	}
	table_unlock(table);
}

bool lock_request_is_overdue(const struct lock_request *request)
{
	return request->deadline_ns != 0 && clock_steady_ns() >= request->deadline_ns;
}

/* True if the request was canceled or is late, if nothing blocks it, or if its entry in the store ended with a
 * lease. */
static bool request_can_continue(const struct lock_request *request, const struct lock_set *set)
{
	if (atomic_load(&request->call->state) != CALL_WAITING || lock_request_is_overdue(request))
		return true;
	if (request->short_wait_until_ns != 0)
		return request->short_wait_until_ns <= clock_steady_ns() || !lock_set_obstacle(set, &request->lock);
	for (size_t i = 0; i < set->count; i++)
		if (set->locks[i].wait == request->lock.wait && set->locks[i].owner.lease == request->lock.owner.lease)
			return !lock_set_obstacle(set, &set->locks[i]);
	return true;
}

/* The call that gets the turn now, or NULL. */
static struct call *place_continue(struct lock_table *table, uint64_t object, const struct lock_set *set)
{
	struct lock_request *request, *next = NULL;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	struct lock_place *place = map_find(&table->places, object);
	for (request = place ? TAILQ_FIRST(&place->requests) : NULL; request; request = TAILQ_NEXT(request, next)) {
		if (request->state == LOCK_PARKED && (!set || request_can_continue(request, set)))
			request->state = LOCK_QUEUED;
		if (request->state == LOCK_QUEUED && !next)
			next = request;
	}
	if (next && place->turn)
		next = NULL; /* it is woken again when the turn is released */
	if (next) {
		place->turn = next;
		next->state = LOCK_TURN;
	}
	return next ? next->call : NULL;
}

static void table_continue(struct lock_table *table, uint64_t object)
{
	AUTO_ARENA struct arena arena = {0};
	struct lock_state state;
	struct kv_view *view = kv_view_open(table->fs->kv);
	bool readable = lock_state_read(table, view, object, NULL, &arena, &state) == ERR_OK;
	kv_view_close(view);
	struct call *call = place_continue(table, object, readable ? &state.all : NULL);
	if (call)
		call_work(call);
}

/* The objects whose locks have changed, or whose requests have waited long enough, in the arena. */
static size_t table_take_woken(struct lock_table *table, struct arena *arena, uint64_t **ret_objects)
{
	uint64_t object, now_ns = clock_steady_ns();
	size_t count = 0;
	void *value;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	table->has_short_wait = false;
	for (size_t at = 0; map_next(&table->places, &at, &object, &value);) {
		struct lock_place *place = value;
		const struct lock_request *request;
		TAILQ_FOREACH(request, &place->requests, next)
		{
			bool waits = request->state == LOCK_PARKED && request->short_wait_until_ns != 0;
			place->woken = place->woken || (waits && request->short_wait_until_ns <= now_ns) ||
			               (request->state == LOCK_PARKED && lock_request_is_overdue(request));
			table->has_short_wait = table->has_short_wait || waits;
		}
		if (!place->woken)
			continue;
		place->woken = false;
		*ret_objects = arena_more(arena, *ret_objects, count, sizeof **ret_objects);
		(*ret_objects)[count++] = object;
	}
	return count;
}

bool lock_table_has_short_wait(struct lock_table *table)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	return table->has_short_wait;
}

int64_t lock_table_turn(struct lock_table *table)
{
	AUTO_ARENA struct arena arena = {0};
	uint64_t *objects = NULL;
	size_t count = table_take_woken(table, &arena, &objects);
	for (size_t i = 0; i < count; i++)
		table_continue(table, objects[i]);
	return lock_lease_turn(table, clock_steady_ns());
}

/* A snapshot was installed: looks for the changes that were missed. */
void lock_table_replaced(struct lock_table *table, struct kv_view *view)
{
	struct kv_lease lease;
	uint64_t object;
	void *place;
	int64_t id = lock_lease_now(table);
	if (id != 0 && kv_lease(view, id, &lease) == ERR_LEASE_NOT_FOUND)
		lock_lease_ended(table, id);
	pthread_mutex_lock(&table->mutex);
	for (size_t at = 0; map_next(&table->places, &at, &object, &place);)
		place_wake_locked(table, place);
	table_unlock(table);
}

/* ---- ending ---- */

bool lock_table_is_stopped(struct lock_table *table)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	return table->stopped;
}

size_t lock_table_parked(struct lock_table *table)
{
	size_t count = 0;
	uint64_t object;
	void *value;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	for (size_t at = 0; map_next(&table->places, &at, &object, &value);) {
		const struct lock_request *request;
		TAILQ_FOREACH(request, &((struct lock_place *)value)->requests, next)
		count += request->state == LOCK_PARKED;
	}
	return count;
}

/* Takes the waiting requests out of their lines, so that nothing else continues them. */
static size_t place_take_waiting(struct lock_place *place, struct arena *arena, struct call ***calls, size_t count)
{
	struct lock_request *request = TAILQ_FIRST(&place->requests);
	for (; request; request = TAILQ_NEXT(request, next)) {
		if (request->state != LOCK_PARKED && request->state != LOCK_QUEUED)
			continue;
		request->state = LOCK_OUTSIDE;
		*calls = arena_more(arena, *calls, count, sizeof **calls);
		(*calls)[count++] = request->call;
	}
	return count;
}

void lock_table_stop(struct lock_table *table)
{
	AUTO_ARENA struct arena arena = {0};
	struct call **calls = NULL;
	size_t count = 0;
	uint64_t object;
	void *place;
	pthread_mutex_lock(&table->mutex);
	table->stopped = true;
	for (size_t at = 0; map_next(&table->places, &at, &object, &place);)
		count = place_take_waiting(place, &arena, &calls, count);
	pthread_mutex_unlock(&table->mutex);
	for (size_t i = 0; i < count; i++)
		call_work(calls[i]);
}
