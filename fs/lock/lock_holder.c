/* SPDX-License-Identifier: Apache-2.0 */
/* The owners of this node's locks. */
#include <stdlib.h>

#include "base/memory.h"
#include "fs/lock/lock.h"
#include "store/object/lock_record.h"

static bool owner_is(const struct lock_owner *one, const struct lock_owner *other)
{
	return one->number == other->number && one->kind == other->kind;
}

/* The mutex is held. NULL: the object has no holders. */
static struct lock_holder *holders_of_locked(const struct lock_table *table, uint64_t object)
{
	const struct lock_place *place = map_find(&table->places, object);
	return place ? LIST_FIRST(&place->holders) : NULL;
}

static struct lock_holder *holder_find_locked(const struct lock_place *place, const struct lock_owner *owner)
{
	struct lock_holder *holder = LIST_FIRST(&place->holders);
	while (holder && !owner_is(&holder->owner, owner))
		holder = LIST_NEXT(holder, next);
	return holder;
}

static void holder_remove_locked(struct lock_table *table, struct lock_holder *holder)
{
	LIST_REMOVE(holder, next);
	ledger_remove(table->fs->ledger, &holder->entry);
	free(holder);
	atomic_fetch_sub(&table->holders, 1);
}

void lock_holder_record_locked(struct lock_table *table, struct lock_holder *holder)
{
	Ledger__Record record = *LEDGER_RECORD(LOCKING_FILE, .locking_file = holder->handle);
	record.locking_pid = holder->pid;
	ledger_put(table->fs->ledger, &holder->entry, &record);
}

void lock_holder_update(struct lock_table *table, const struct lock_request *request)
{
	struct lock_place *place = request->place;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	struct lock_holder *holder = holder_find_locked(place, &request->lock.owner);
	if (!request->has_after) {
		if (holder && !holder->lost)
			holder_remove_locked(table, holder);
	} else if (request->action == LOCK_ACQUIRE && request->granted) {
		if (!holder) {
			holder = memory_new(sizeof *holder);
			holder->owner = request->lock.owner;
			LIST_INSERT_HEAD(&place->holders, holder, next);
			atomic_fetch_add(&table->holders, 1);
		}
		holder->handle = request->handle;
		holder->pid = request->lock.pid;
		lock_holder_record_locked(table, holder);
	}
}

bool lock_holder_remove(struct lock_table *table, uint64_t object, const struct lock_request *request)
{
	bool lost = false, by_handle = request->closing == LOCK_HANDLE_CLOSES;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	struct lock_place *place = map_find(&table->places, object);
	struct lock_holder *holder = place ? LIST_FIRST(&place->holders) : NULL, *next;
	for (; holder; holder = next) {
		next = LIST_NEXT(holder, next);
		if (by_handle ? holder->handle != request->handle : !owner_is(&holder->owner, &request->lock.owner))
			continue;
		lost = lost || holder->lost;
		holder_remove_locked(table, holder);
	}
	if (place)
		lock_place_free_unused_locked(table, place);
	return lost;
}

/* ---- holders that lost their locks in a crash ---- */

/* The ledger does not have their owners. No request can name one either, because their open files are broken. */
static bool holder_is_broken(const struct lock_holder *holder)
{
	return holder->lost && holder->owner.number == 0;
}

void lock_holder_add_broken(struct lock_table *table, const struct lock_broken *broken)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	struct lock_place *place =
	    map_find(&table->places, broken->object) ?: lock_place_new_locked(table, broken->object);
	struct lock_holder *holder = memory_new(sizeof *holder);
	*holder = (struct lock_holder){.handle = broken->handle, .pid = broken->pid, .lost = true};
	LIST_INSERT_HEAD(&place->holders, holder, next);
	atomic_fetch_add(&table->holders, 1);
	lock_holder_record_locked(table, holder);
}

size_t lock_holders_broken(struct lock_table *table, struct arena *arena, struct lock_broken **ret_holders)
{
	size_t count = 0;
	uint64_t object;
	void *place;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	for (size_t at = 0; map_next(&table->places, &at, &object, &place);) {
		const struct lock_holder *holder = holders_of_locked(table, object);
		for (; holder; holder = LIST_NEXT(holder, next)) {
			if (!holder_is_broken(holder))
				continue;
			*ret_holders = arena_more(arena, *ret_holders, count, sizeof **ret_holders);
			(*ret_holders)[count++] = (struct lock_broken){object, holder->handle, holder->pid};
		}
	}
	return count;
}

void lock_holder_review_broken(struct lock_table *table, const struct lock_broken *broken)
{
	if (broken->pid == 0) {
		lock_holder_remove(table, broken->object,
		                   &(struct lock_request){.closing = LOCK_HANDLE_CLOSES, .handle = broken->handle});
		return;
	}
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	struct lock_holder *holder = holders_of_locked(table, broken->object);
	for (; holder; holder = LIST_NEXT(holder, next))
		if (holder->handle == broken->handle)
			holder->pid = broken->pid;
}

/* ---- held or lost ---- */

static enum lock_status holder_status(const struct lock_holder *holder)
{
	return !holder ? LOCK_NONE : holder->lost ? LOCK_LOST : LOCK_HELD;
}

enum lock_status lock_status_of_owner(struct lock_table *table, uint64_t object, const struct lock_owner *owner)
{
	if (atomic_load(&table->holders) == 0)
		return LOCK_NONE;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	struct lock_place *place = map_find(&table->places, object);
	return holder_status(place ? holder_find_locked(place, owner) : NULL);
}

enum lock_status lock_status_of_handle(struct lock_table *table, uint64_t object, uint64_t handle)
{
	enum lock_status status = LOCK_NONE;
	if (atomic_load(&table->holders) == 0)
		return status;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	const struct lock_holder *holder = holders_of_locked(table, object);
	for (; holder && status != LOCK_LOST; holder = LIST_NEXT(holder, next))
		if (handle == 0 || holder->handle == handle)
			status = holder_status(holder);
	return status;
}

int64_t lock_fence_of(struct fs *fs, struct node *node)
{
	struct lock_table *table = fs->locks;
	if (atomic_load(&table->holders) == 0)
		return 0;
	uint64_t object = node_record_id(fs->nodes, node);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	const struct lock_holder *holder = holders_of_locked(table, object);
	while (holder && holder->lost)
		holder = LIST_NEXT(holder, next);
	return holder ? table->lease : 0;
}

/* There is no record with that lease. True: the locks were released. False: they were lost. */
static bool lock_was_released(struct lock_table *table, uint64_t object, int64_t lease)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	const struct lock_place *place = map_find(&table->places, object);
	/* The request that has the turn may just have released them. */
	return lease == table->lease && (!place || LIST_EMPTY(&place->holders) || place->turn);
}

size_t lock_lose_all_locked(struct lock_table *table, struct arena *arena, struct lock_loss **ret_losses)
{
	struct lock_loss *losses = NULL;
	size_t count = 0;
	uint64_t object;
	void *value;
	for (size_t at = 0; map_next(&table->places, &at, &object, &value);) {
		struct lock_holder *holder = holders_of_locked(table, object);
		for (; holder; holder = LIST_NEXT(holder, next)) {
			if (holder->lost)
				continue;
			holder->lost = true;
			losses = arena_more(arena, losses, count, sizeof *losses);
			losses[count++] = (struct lock_loss){.object = object, .pid = holder->pid};
		}
	}
	*ret_losses = losses;
	return count;
}

/* ---- the locks in a view ---- */

/* True if the lock still has an owner: it holds the lock, is just getting it, or still waits for it. */
static bool lock_has_owner_locked(const struct lock_place *place, const struct lock_request *turn,
                                  const struct lock *lock)
{
	if (lock->wait == 0) {
		const struct lock_holder *holder = holder_find_locked(place, &lock->owner);
		return (holder && !holder->lost) ||
		       (turn && turn->granted && owner_is(&turn->lock.owner, &lock->owner));
	}
	const struct lock_request *request = TAILQ_FIRST(&place->requests);
	while (request && request->lock.wait != lock->wait)
		request = TAILQ_NEXT(request, next);
	return request && request->action == LOCK_ACQUIRE && atomic_load(&request->call->state) == CALL_WAITING;
}

static struct lock_set locks_filter(struct lock_table *table, uint64_t object, const struct lock_request *turn,
                                    const struct lock_set *set, struct arena *arena)
{
	struct lock_set left = {0};
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	const struct lock_place *place = map_find(&table->places, object);
	for (size_t i = 0; place && i < set->count; i++)
		if (lock_has_owner_locked(place, turn, &set->locks[i]))
			lock_set_add(&left, &set->locks[i], arena);
	return left;
}

enum err lock_state_read(struct lock_table *table, struct kv_view *view, uint64_t object,
                         const struct lock_request *request, struct arena *arena, struct lock_state *ret_state)
{
	struct lock_records found;
	struct lock_state state = {.is_clean = true};
	enum err err = lock_records_read(view, object, 0, arena, &found);
	int64_t lease = lock_lease_now(table);
	for (size_t i = 0; err == ERR_OK && i < found.count; i++) {
		struct lock_record *record = &found.records[i];
		if (lease != 0 && record->lease == lease) {
			state.own = locks_filter(table, object, request, &record->set, arena);
			state.is_clean = state.own.count == record->set.count;
			state.own_revision = record->revision;
			state.own_path = record->path;
			record->set = state.own;
		}
		for (size_t j = 0; j < record->set.count; j++)
			lock_set_add(&state.all, &record->set.locks[j], arena);
	}
	if (err == ERR_OK)
		*ret_state = state;
	return err;
}

enum verdict lock_guard(struct fs *fs, struct kv_view *view, uint64_t object, int64_t fence, struct plan *plan)
{
	struct kv_record record;
	if (fence == 0)
		return VERDICT_GO;
	struct bytes key = lock_key(object, fence, plan->arena);
	enum err err = kv_get(view, key, plan->arena, &record);
	if (err == ERR_OK)
		plan_guard(plan, key, KV_LEASE, fence);
	if (err != ERR_NOT_FOUND)
		return err == ERR_OK ? VERDICT_GO : VERDICT_UNREADABLE;
	return lock_was_released(fs->locks, object, fence) ? VERDICT_GO : VERDICT_LOST;
}
