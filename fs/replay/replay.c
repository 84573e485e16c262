/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/replay/replay.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/filename.h"
#include "base/memory.h"
#include "base/metric.h"
#include "base/role.h"
#include "base/wait.h"
#include "fs/helper/helper.h"
#include "fs/replay/replay_run.h"
#include "fs/replay/replay_state.h"

struct replay *replay_new(const struct replay_options *options)
{
	struct replay *replay = memory_new(sizeof *replay);
	replay->options = *options;
	replay->options.mount_point = memory_dup_string(options->mount_point);
	replay->root = memory_format("%s/", options->root_key);
	helper_process_init(&replay->helper);
	replay->helper.ledger = options->ledger;
	pthread_mutex_init(&replay->stop_mutex, NULL);
	pthread_mutex_init(&replay->mutex, NULL);
	wait_cond_init(&replay->wake);
	wait_cond_init(&replay->idle);
	step_queue_init(&replay->queue);
	return replay;
}

void replay_free(struct replay *replay)
{
	check(!replay->thread.runs);
	step_free_all(replay, step_queue_clear(&replay->queue));
	step_queue_fini(&replay->queue);
	map_fini(&replay->stale);
	pthread_cond_destroy(&replay->wake);
	pthread_cond_destroy(&replay->idle);
	pthread_mutex_destroy(&replay->mutex);
	pthread_mutex_destroy(&replay->stop_mutex);
	helper_process_fini(&replay->helper);
	free(replay->root);
	free((char *)replay->options.mount_point);
	free(replay);
}

enum err replay_start(struct replay *replay)
{
	return thread_start(&replay->thread, "replay", replay_run, replay);
}

/* Two threads may call this at once: one that unmounts, and one that notices an unmount. Both return when the helper
 * has ended. */
static void replay_end(struct replay *replay, uint64_t until_ns)
{
	pthread_mutex_lock(&replay->stop_mutex);
	if (replay->thread.runs) {
		pthread_mutex_lock(&replay->mutex);
		replay->is_stopping = true;
		replay->is_off |= until_ns == 0;
		pthread_cond_signal(&replay->wake);
		while (!replay->is_idle && wait_until(&replay->idle, &replay->mutex, until_ns))
			;
		pthread_mutex_unlock(&replay->mutex);
		helper_process_stop(&replay->helper);
		thread_join(&replay->thread);
	}
	pthread_mutex_unlock(&replay->stop_mutex);
}

void replay_stop(struct replay *replay)
{
	replay_end(replay, 0);
}

void replay_pause(struct replay *replay, uint64_t until_ns)
{
	replay_end(replay, until_ns);
}

void replay_invalidate(struct replay *replay, fuse_ino_t node)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&replay->mutex);
	if (replay->stale.count >= REPLAY_STALE_MAX)
		replay->all_stale = true;
	else
		map_set(&replay->stale, node, replay);
	pthread_cond_signal(&replay->wake);
}

void replay_park(struct replay *replay, fuse_ino_t directory)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&replay->mutex);
	step_queue_park(&replay->queue, directory);
}

void replay_unpark(struct replay *replay, fuse_ino_t directory)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&replay->mutex);
	step_queue_unpark(&replay->queue, directory);
	if (replay->queue.count != 0)
		pthread_cond_signal(&replay->wake);
}

bool replay_is_pending(struct replay *replay, fuse_ino_t parent, const char *name)
{
	if (atomic_load(&replay->pending) == 0)
		return false;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&replay->mutex);
	return step_queue_is_pending(&replay->queue, parent, name);
}

bool replay_is_pending_above(struct replay *replay, struct node *directory, struct arena *arena)
{
	struct node_table *nodes = replay->options.nodes;
	for (struct node *node = node_pin(nodes, directory); node != NULL;) {
		const struct node_look look = node_look(nodes, node, arena);
		node_unpin(nodes, node);
		if (look.parent_id == 0)
			break;
		const char *name = filename_of_segment(look.segment, FILENAME_OF_DIRECTORY, arena);
		if (replay_is_pending(replay, look.parent_id, name))
			return true;
		node = node_find(nodes, look.parent_id);
	}
	return false;
}

bool replay_is_failing(struct replay *replay)
{
	return atomic_load(&replay->lacks_helper) || atomic_load(&replay->is_refused);
}

bool replay_is_late(struct replay *replay)
{
	return atomic_load(&replay->pending) != 0 && atomic_load(&replay->busy_ms) + REPLAY_LATE_MS < clock_steady_ms();
}

bool replay_lacks_handles(struct replay *replay)
{
	return atomic_load(&replay->lacks_handles);
}

uint32_t replay_links(struct replay *replay, fuse_ino_t node)
{
	if (atomic_load(&replay->pending) == 0)
		return 0;
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&replay->mutex);
	return step_queue_links(&replay->queue, node);
}

bool replay_is_unlinking(struct replay *replay, fuse_ino_t node)
{
	return atomic_load(&replay->unlinking) == node && clock_steady_ms() < atomic_load(&replay->unlinking_until_ms);
}

void replay_count_pending(struct replay *replay)
{
	if (atomic_load(&replay->pending) == 0)
		atomic_store(&replay->busy_ms, clock_steady_ms());
	atomic_store(&replay->pending, replay->queue.count + (replay->queue.running != NULL));
	if (replay->queue.count == 0)
		replay->is_collapsed = false;
}

enum err replay_metrics(void *argument, struct buffer *buffer)
{
	struct replay *replay = argument;
	pthread_mutex_lock(&replay->mutex);
	struct replay_counts counts = replay->counts;
	size_t waiting = replay->queue.count;
	pthread_mutex_unlock(&replay->mutex);
	const struct metric metrics[] = {
	    {"etcfs_replay_queue", "gauge", "Remote changes waiting to be replayed as inotify events.", waiting},
	    {"etcfs_replay_done_total", "counter", "Remote changes replayed as inotify events.", counts.replayed},
	    {"etcfs_replay_unseen_total", "counter", "Remote changes skipped because no local program was watching.",
	     atomic_load(&replay->unseen)},
	    {"etcfs_replay_coalesced_total", "counter", "Changes merged into an earlier queued change.",
	     counts.coalesced},
	    {"etcfs_replay_repeated_total", "counter",
	     "Local changes reported again after a remote change to the same name.", counts.repeated},
	    {"etcfs_replay_dropped_total", "counter",
	     "Changes dropped because the queue was full or no helper process was running.", counts.dropped},
	    {"etcfs_replay_failed_total", "counter", "Changes that could not be replayed.", counts.failed},
	    {"etcfs_replay_helper_starts_total", "counter", "Starts of the helper process.", counts.helper_starts},
	};
	struct metric_writer writer = {.buffer = buffer};
	writer.err = metrics_write(metrics, sizeof metrics / sizeof *metrics, buffer);
	metric_begin(&writer, "etcfs_replay_delay_seconds", "histogram",
	             "Time from applying a remote change to raising its inotify events.");
	histogram_sample(&writer, NULL, &replay->delays, HISTOGRAM_FROM_16_US);
	return writer.err;
}

struct step *step_make(void)
{
	struct step *step = memory_new(sizeof *step);
	step->made_ns = clock_steady_ns();
	return step;
}

void step_make_replacement(struct replay *replay, struct step *step, struct step_object replaced)
{
	step->kind = HELPER_RENAME;
	step->to = step->at;
	step->other = replaced;
	step->at.name = memory_dup_string(HELPER_TEMPORARY_NAME);
	node_pin(replay->options.nodes, step->at.directory);
}

static void place_count_arrival(struct step_place *place, const struct step_object *object)
{
	place->is_arrival = object->is_directory && object->node != NULL;
	if (place->is_arrival)
		atomic_fetch_add(&node_cached(place->directory)->arrivals, 1);
}

void step_count_arrivals(struct step *step)
{
	if (step->to.directory == NULL || step->to.directory == step->at.directory)
		return;
	place_count_arrival(&step->to, &step->object);
	if (step->kind == HELPER_EXCHANGE)
		place_count_arrival(&step->at, &step->other);
}

static Ledger__StepName place_describe(const struct step_place *place, const struct step_object *object)
{
	return (Ledger__StepName){.base = PROTO_BASE(ledger__step_name),
	                          .directory = place->directory_id,
	                          .name = proto_data(place->name != NULL ? bytes_of_string(place->name) : BYTES_NONE),
	                          .object = object->id,
	                          .is_directory = object->is_directory};
}

void step_record(struct replay *replay, struct step *step)
{
	Ledger__StepName at = place_describe(&step->at, &step->object), to = place_describe(&step->to, &step->other);
	Ledger__Step described = {.base = PROTO_BASE(ledger__step),
	                          .kind = step->kind,
	                          .is_refresh = step->is_refresh,
	                          .at = &at,
	                          .to = step->to.name != NULL ? &to : NULL};
	ledger_put(replay->options.ledger, &step->entry, LEDGER_RECORD(STEP, .step = &described));
}

static void place_fini(struct node_table *nodes, struct step_place *place)
{
	if (place->is_arrival)
		atomic_fetch_sub(&node_cached(place->directory)->arrivals, 1);
	node_unpin(nodes, place->directory);
	free(place->name);
}

void step_free(struct replay *replay, struct step *step)
{
	struct node_table *nodes = replay->options.nodes;
	ledger_remove(replay->options.ledger, &step->entry);
	place_fini(nodes, &step->at);
	place_fini(nodes, &step->to);
	node_unpin(nodes, step->object.node);
	node_unpin(nodes, step->other.node);
	free(step);
}

void step_free_all(struct replay *replay, struct step *first)
{
	while (first != NULL) {
		struct step *step = first;
		first = step->next;
		step_free(replay, step);
	}
}
