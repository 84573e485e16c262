/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The lease of this node's locks. The leader counts its time from when our request arrives, which is later than when we
 * sent it. So no other node can get these locks until the lease's time has passed since we sent the request, less the
 * possible difference of the clocks. After that moment, nothing is said of a lock until the leader has answered again.
 */
#include <errno.h>
#include <inttypes.h>

#include "base/clock.h"
#include "base/log.h"
#include "fs/lock/lock.h"
#include "store/object/lock_record.h"

enum {
	LEASE_VALID_PERCENT = 80, /* of its time: for clocks within 11 % of true time, see raft/lease.h */
	LEASE_RENEWALS = 4,       /* within its time */
	LEASE_REVOKE_MS = 1000,
};

static uint64_t lease_ttl_ns(const struct lock_table *table)
{
	return table->fs->options.lock_ttl_s * CLOCK_NS_PER_S;
}

uint64_t lock_lease_valid_ns(const struct lock_table *table)
{
	return lease_ttl_ns(table) / 100 * LEASE_VALID_PERCENT;
}

/* An answer has come: `lease` is valid; 0: there is none. Calls that wait continue with the error, or ask again. */
static void lease_answered(struct lock_table *table, int64_t lease, int error)
{
	pthread_mutex_lock(&table->mutex);
	if (lease != 0 && (lease == table->lease || lease == table->granting)) {
		table->lease = lease;
		table->asked_ns = table->asking_ns;
		table->valid_until_ns = table->asking_ns + lock_lease_valid_ns(table);
	}
	table->asking = false;
	table->granting = 0;
	struct call *waiters = table->waiters;
	table->waiters = NULL;
	pthread_mutex_unlock(&table->mutex);
	while (waiters) {
		struct call *next = waiters->next_waiter;
		waiters->resume(waiters, error);
		waiters = next;
	}
}

int64_t lock_lease_now(struct lock_table *table)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&table->mutex);
	return table->lease;
}

void lock_lease_ended(struct lock_table *table, int64_t lease)
{
	AUTO_ARENA struct arena arena = {0};
	struct lock_loss *losses;
	size_t count = 0;
	pthread_mutex_lock(&table->mutex);
	if (lease != 0 && lease == table->granting)
		table->granting = 0;
	if (lease != 0 && lease == table->lease) {
		table->lease = 0;
		count = lock_lose_all_locked(table, &arena, &losses);
	}
	pthread_mutex_unlock(&table->mutex);
	for (size_t i = 0; i < count; i++)
		log_warn("lock_lost",
		         "inode=%" PRIu64
		         " pid=%d remedy=\"another process may now hold the lock; stop the process that lost it\"",
		         losses[i].object, (int)losses[i].pid);
}

static void lease_kept(void *argument, const struct replica_lease_outcome *outcome)
{
	struct lock_table *table = argument;
	int64_t lease = lock_lease_now(table);
	if (outcome->err == ERR_LEASE_NOT_FOUND)
		lock_lease_ended(table, lease);
	bool answered = outcome->err == ERR_OK || outcome->err == ERR_LEASE_NOT_FOUND;
	lease_answered(table, outcome->err == ERR_OK ? lease : 0, answered ? 0 : ENOLCK);
}

static void lease_granted(void *argument, enum err err, struct kv_result *result)
{
	bool granted = err == ERR_OK && result->err == ERR_OK;
	int64_t lease = granted ? result->lease : 0;
	kv_result_free(result);
	lease_answered(argument, lease, granted ? 0 : ENOLCK);
}

static void lease_ask(struct lock_table *table, int64_t lease, int64_t granting)
{
	struct fs *fs = table->fs;
	uint64_t deadline_ns = fs_deadline_ns(fs, fs->options.write_timeout_ms);
	struct kv_command command = {.kind = KV_COMMAND_LEASE_GRANT,
	                             .lease_grant = {.id = granting, .ttl_s = (int64_t)fs->options.lock_ttl_s}};
	enum err err = lease != 0
	                   ? replica_lease(fs->replica, REPLICA_LEASE_KEEP_ALIVE, lease, deadline_ns, lease_kept, table)
	                   : replica_propose(fs->replica, &command, deadline_ns, lease_granted, table);
	if (err != ERR_OK)
		lease_answered(table, 0, ENOLCK);
}

/* The mutex is held. True: the caller must send the request, without the mutex. */
static bool lease_begins_asking_locked(struct lock_table *table)
{
	if (table->asking)
		return false;
	table->asking = true;
	table->asking_ns = clock_steady_ns();
	if (table->lease == 0)
		table->granting = kv_lease_new_id();
	return true;
}

int64_t lock_lease_get(struct lock_table *table, struct call *call, uint64_t since_ns)
{
	pthread_mutex_lock(&table->mutex);
	int64_t lease = table->lease;
	bool valid = lease != 0 && clock_steady_ns() < table->valid_until_ns && table->asked_ns >= since_ns;
	bool asks = !valid && lease_begins_asking_locked(table);
	int64_t granting = table->granting;
	if (!valid) {
		call->next_waiter = table->waiters;
		table->waiters = call;
	}
	pthread_mutex_unlock(&table->mutex);
	if (asks)
		lease_ask(table, lease, granting);
	return valid ? lease : 0;
}

/* Without locks, the lease is left to expire. */
int64_t lock_lease_turn(struct lock_table *table, uint64_t now_ns)
{
	pthread_mutex_lock(&table->mutex);
	int64_t lease = table->lease;
	bool wanted =
	    table->places.count != 0 && lease != 0 && now_ns >= table->asked_ns + lease_ttl_ns(table) / LEASE_RENEWALS;
	bool asks = wanted && lease_begins_asking_locked(table);
	pthread_mutex_unlock(&table->mutex);
	if (asks)
		lease_ask(table, lease, 0);
	return asks ? lease : 0;
}

void lock_lease_promise(struct lock_table *table)
{
	atomic_store(&table->promised_until_ns, clock_steady_ns() + lock_lease_valid_ns(table));
}

void lock_lease_revoke(struct lock_table *table)
{
	pthread_mutex_lock(&table->mutex);
	struct kv_command command = {.kind = KV_COMMAND_LEASE_REVOKE, .lease_revoke = {.id = table->lease}};
	table->lease = 0;
	pthread_mutex_unlock(&table->mutex);
	struct kv_result *result;
	if (command.lease_revoke.id == 0)
		return;
	uint64_t deadline_ns = clock_steady_ns() + LEASE_REVOKE_MS * CLOCK_NS_PER_MS;
	bool is_promised =
	    atomic_load(&table->holders) != 0 && clock_steady_ns() < atomic_load(&table->promised_until_ns);
	if (!is_promised && replica_propose_wait(table->fs->replica, &command, deadline_ns, &result) == ERR_OK)
		kv_result_free(result);
	else
		log_warn("locks_kept", "lease=%" PRIx64 " until=\"the lease expires\"",
		         (uint64_t)command.lease_revoke.id);
}
