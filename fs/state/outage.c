/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/state/outage.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/calendar.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/metric.h"
#include "fs/state/outage_timer.h"

/* The replica checks its health with a barrier about once a second. While those pass, no probe is needed. */
enum { OUTAGE_PROBE_AFTER_MS = 1500 };

struct outage {
	const struct fs_options *options;
	struct replica *replica;
	atomic_bool has_last_state; /* The mode is `available`, and the last review found a state to show. */
	atomic_bool is_probing;     /* The probe's barrier is waiting. */

	pthread_mutex_t mutex; /* Protects changes of the rest. It is a leaf. */
	struct outage_timer timer;
	_Atomic int64_t since_s; /* When the outage began, in seconds since 1970, or 0 if there is none. */
};

struct outage *outage_new(const struct fs_options *options, struct replica *replica)
{
	struct outage *outage = memory_new(sizeof *outage);
	outage->options = options;
	outage->replica = replica;
	outage->timer.wait_ns = options->election_timeout_ms * OUTAGE_ELECTION_TIMEOUTS * CLOCK_NS_PER_MS;
	pthread_mutex_init(&outage->mutex, NULL);
	return outage;
}

void outage_free(struct outage *outage)
{
	pthread_mutex_destroy(&outage->mutex);
	free(outage);
}

bool outage_is_possible(struct outage *outage)
{
	return outage->has_last_state && replica_serves(outage->replica);
}

bool outage_is_active(struct outage *outage)
{
	return outage->since_s != 0 && outage_is_possible(outage);
}

uint64_t outage_deadline_ns(struct outage *outage, uint64_t begun_ns)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&outage->mutex);
	if (outage->since_s != 0)
		return clock_steady_ns() + outage->timer.wait_ns;
	return outage_timer_start(&outage->timer, begun_ns);
}

/* Returns true if there was an outage. */
static bool outage_end(struct outage *outage)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&outage->mutex);
	outage_timer_pass(&outage->timer, clock_steady_ns());
	return atomic_exchange(&outage->since_s, 0) != 0;
}

/* Returns true if a barrier is unanswered. */
static bool outage_observe(struct outage *outage)
{
	uint64_t term = replica_place(outage->replica).term;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&outage->mutex);
	outage_timer_observe(&outage->timer, clock_steady_ns(), term);
	return outage->timer.due_ns != 0;
}

static bool outage_begin_if_due(struct outage *outage)
{
	outage_observe(outage);
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&outage->mutex);
	if (outage->since_s != 0 || !outage_timer_expires(&outage->timer, outage->timer.observed_ns))
		return false;
	outage->since_s = clock_wall_ns() / (int64_t)CLOCK_NS_PER_S;
	return true;
}

void outage_note_barrier(struct outage *outage, enum err err)
{
	if (!outage->has_last_state)
		return;
	if (err == ERR_OK && outage_end(outage))
		log_info("reads_current", "mount=%s", outage->options->mount_point);
	if (err == ERR_TIMEOUT && outage_begin_if_due(outage))
		log_warn(
		    "reads_stale",
		    "mount=%s reason=\"this node cannot confirm that its files are current\" consequence=\"the mount "
		    "shows its last state, and is read-only\" remedy=\"run 'etcfs health' to see the cause\"",
		    outage->options->mount_point);
}

static void outage_probed(void *argument, enum err err)
{
	struct outage *outage = argument;
	outage_note_barrier(outage, err);
	outage->is_probing = false;
}

static void outage_probe(struct outage *outage)
{
	bool pending = false;
	if (atomic_exchange(&outage->is_probing, true))
		return;
	uint64_t deadline_ns = outage_deadline_ns(outage, clock_steady_ns());
	enum err err = replica_barrier(outage->replica, deadline_ns, outage_probed, outage, &pending);
	if (err != ERR_OK || !pending)
		outage_probed(outage, err);
}

void outage_review(struct outage *outage)
{
	if (outage->options->reads != FS_READS_AVAILABLE)
		return;
	bool is_unanswered = outage_observe(outage);
	uint64_t overdue_ns = replica_barrier_passed_ns(outage->replica) + OUTAGE_PROBE_AFTER_MS * CLOCK_NS_PER_MS;
	outage->has_last_state = replica_has_last_state(outage->replica);
	if (outage->has_last_state && (is_unanswered || clock_steady_ns() > overdue_ns))
		outage_probe(outage);
	if (!outage->has_last_state && outage_end(outage))
		log_warn("reads_refused",
		         "mount=%s reason=\"this node is damaged, or no longer belongs to the cluster\" "
		         "remedy=\"run 'etcfs health' to see the cause\"",
		         outage->options->mount_point);
}

void outage_add_status(void *outage, struct arena *arena, struct replica_status *status)
{
	int64_t since_s = ((struct outage *)outage)->since_s;
	status->vitals.stale_since_s = (uint32_t)since_s;
	if (since_s == 0)
		return;
	const char *warning = arena_format(arena, "the mount has been serving its last state, read-only, since %s",
	                                   calendar_utc("%F %T UTC", since_s).text);
	replica_status_warn(status, warning, arena);
}

enum err outage_metrics(void *outage, struct buffer *buffer)
{
	const struct metric since = {"etcfs_mount_stale_since_seconds", "gauge",
	                             "When the mount began to serve its last state (--reads=available), or 0.",
	                             (uint64_t)((struct outage *)outage)->since_s};
	return metrics_write(&since, 1, buffer);
}
