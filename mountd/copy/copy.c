/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/copy/copy.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/metric.h"
#include "base/visible.h"
#include "base/wait.h"
#include "mountd/copy/follower.h"
#include "store/object/top.h"

enum { COPY_NICE = 10 };

/* What is waiting for the next turn, in the order of urgency. */
enum copy_work {
	COPY_WORK_NONE, /* The next turn only checks that the copy is still there. */
	COPY_WORK_CLIENT_DATA,
	COPY_WORK_FILES,
	COPY_WORK_REPLACED, /* The trees may have a wrong state. */
	COPY_WORK_STOP,
};

struct copy {
	struct copy_options options;
	struct replica *replica;
	pthread_t thread;
	bool is_started;

	/* of the thread */
	uint64_t ended_ns, took_ns; /* When the last turn ended (0 before the first), and how long it took. */
	struct follower follower;
	char left_out_said[sizeof((struct left_out *)NULL)->first];
	uint64_t left_out_said_ns;
	uint64_t said_ns; /* when the log last said that the copy cannot be made; 0: it can */

	pthread_mutex_t lock; /* guards the members below */
	pthread_cond_t bell;
	enum copy_work work, running; /* For the next turn, and in the present one. */
	/* for the status and the metrics */
	enum err failure;
	struct trouble trouble;
};

/* The thread is woken only when it has to plan anew, because a busy store calls this thousands of times a second. */
static void copy_wake(struct copy *copy, enum copy_work work)
{
	pthread_mutex_lock(&copy->lock);
	if (work > copy->work) {
		copy->work = work;
		pthread_cond_signal(&copy->bell);
	}
	pthread_mutex_unlock(&copy->lock);
}

/* The mount gives attributes to everything that it creates, whereas etcd's clients cannot. But root may also
 * revoke an SSH key or a sudo rule with a put. */
static bool event_is_of_file(const struct kv_event *event)
{
	const struct kv_record *record =
	    event->type == KV_EVENT_DELETE && event->has_prev ? &event->prev : &event->record;
	return attr_is_set(record->attr) || top_is_obeyed(record->key);
}

static void copy_changed(void *argument, const struct kv_change *change)
{
	bool has_file = false;
	for (size_t at = 0; at < change->event_count && !has_file; at++)
		has_file = event_is_of_file(&change->events[at]);
	copy_wake(argument, has_file ? COPY_WORK_FILES : COPY_WORK_CLIENT_DATA);
}

void copy_review_owners(struct copy *copy)
{
	copy_wake(copy, COPY_WORK_FILES);
}

static void copy_replaced(void *argument, struct kv_view *before)
{
	struct copy *copy = argument;
	atomic_store(&copy->follower.is_replaced, true);
	copy_wake(copy, COPY_WORK_REPLACED);
}

/* ---- log, health and metrics ---- */

static void copy_say_left_out(struct copy *copy)
{
	uint64_t now_ns = clock_steady_ns();
	bool said = strcmp(copy->follower.left_out.first, copy->left_out_said) == 0 ||
	            (copy->left_out_said_ns != 0 && now_ns < copy->left_out_said_ns + COPY_SAY_S * CLOCK_NS_PER_S);
	if (copy->follower.left_out.count == 0 || said)
		return;
	copy->left_out_said_ns = now_ns;
	memcpy(copy->left_out_said, copy->follower.left_out.first, sizeof copy->left_out_said);
	log_warn(
	    "copy_lacks", "directory=%s count=%" PRIu64 " first=\"%s\" remedy=\"%s\"", copy->options.directory,
	    copy->follower.left_out.count, copy->follower.left_out.first,
	    "set --copy-to to a directory on a filesystem that can store these files; everything else is still copied");
}

static void copy_say(struct copy *copy, enum err err)
{
	uint64_t now_ns = clock_steady_ns();
	bool waits = err == ERR_DAMAGED || err == ERR_NO_LEADER || err == ERR_STOPPED;
	copy_say_left_out(copy);
	if (waits)
		return;
	pthread_mutex_lock(&copy->lock);
	copy->failure = err;
	copy->trouble = copy->follower.trouble;
	pthread_mutex_unlock(&copy->lock);
	if (err == ERR_OK && copy->said_ns != 0) {
		log_info("copy_continued", "directory=%s revision=%" PRId64, copy->options.directory,
		         copy->follower.revision);
		copy->said_ns = 0;
	}
	if (err == ERR_OK || (copy->said_ns != 0 && now_ns < copy->said_ns + COPY_SAY_S * CLOCK_NS_PER_S))
		return;
	copy->said_ns = now_ns;
	log_error("copy_failed",
	          "directory=%s revision=%" PRId64 " reason=\"%s\" remedy=\"%s; the copy then resumes automatically\"",
	          copy->options.directory, (int64_t)atomic_load(&copy->follower.shown_revision),
	          copy->follower.trouble.text, copy->follower.trouble.remedy);
}

static enum err copy_get_failure(struct copy *copy, struct trouble *ret_trouble)
{
	pthread_mutex_lock(&copy->lock);
	enum err failure = copy->failure;
	*ret_trouble = copy->trouble;
	pthread_mutex_unlock(&copy->lock);
	return failure;
}

static void copy_add_status(void *argument, struct arena *arena, struct replica_status *status)
{
	struct copy *copy = argument;
	struct trouble trouble;
	enum err failure = copy_get_failure(copy, &trouble);
	status->vitals.copy_fails = failure != ERR_OK;
	if (failure == ERR_OK)
		return;
	replica_status_warn(status,
	                    arena_format(arena, "the local copy is %s at revision %" PRId64 ": %s; %s",
	                                 failure == ERR_QUOTA ? "incomplete" : "stuck",
	                                 (int64_t)atomic_load(&copy->follower.shown_revision), trouble.summary,
	                                 trouble.remedy),
	                    arena);
	if (strcmp(trouble.text, trouble.summary) != 0)
		replica_status_warn_root(
		    status, arena_format(arena, "the local copy failed to %s", visible_string(trouble.text, arena)),
		    arena);
}

static enum err copy_metrics(void *argument, struct buffer *buffer)
{
	struct copy *copy = argument;
	struct trouble trouble;
	const struct metric metrics[] = {
	    {"etcfs_copy_revision", "gauge", "Revision of the local copy.",
	     (uint64_t)atomic_load(&copy->follower.shown_revision)},
	    {"etcfs_copy_failing", "gauge", "Whether the local copy cannot be updated.",
	     copy_get_failure(copy, &trouble) != ERR_OK},
	};
	return metrics_write(metrics, sizeof metrics / sizeof *metrics, buffer);
}

/* ---- the thread ---- */

static uint64_t copy_due_ns(const struct copy *copy)
{
	if (copy->ended_ns == 0 || copy->work >= COPY_WORK_REPLACED)
		return 0;
	uint64_t most_ms = copy->work == COPY_WORK_FILES ? COPY_PAUSE_MAX_MS : COPY_CLIENT_PAUSE_MAX_MS;
	uint64_t pause_ms = MIN(MAX(copy->took_ns * COPY_PAUSE_FACTOR / CLOCK_NS_PER_MS, COPY_PAUSE_MS), most_ms);
	if (copy->work == COPY_WORK_NONE)
		pause_ms = MIN(pause_ms, COPY_PAUSE_MAX_MS) + COPY_CHECK_MS;
	return copy->ended_ns + pause_ms * CLOCK_NS_PER_MS;
}

/* Waits for the next turn. False: the thread ends after that one. */
static bool copy_wait(struct copy *copy)
{
	pthread_mutex_lock(&copy->lock);
	copy->running = COPY_WORK_NONE;
	while (clock_steady_ns() < copy_due_ns(copy))
		wait_until(&copy->bell, &copy->lock, copy_due_ns(copy));
	bool stops = copy->work == COPY_WORK_STOP;
	copy->running = copy->work;
	copy->work = COPY_WORK_NONE;
	pthread_mutex_unlock(&copy->lock);
	return !stops;
}

static void *copy_run(void *argument)
{
	struct copy *copy = argument;
	bool goes_on = true;
	pthread_setname_np(pthread_self(), "etcfs-copy");
	setpriority(PRIO_PROCESS, 0, COPY_NICE); /* on Linux, only this thread */
	while (goes_on) {
		goes_on = copy_wait(copy);
		if (!goes_on && copy->follower.other_revision < 0)
			break; /* the next start compares all files */
		uint64_t began_ns = clock_steady_ns();
		enum err err = follower_turn(&copy->follower);
		copy_say(copy, err);
		copy->ended_ns = clock_steady_ns();
		copy->took_ns = copy->ended_ns - began_ns;
		if (err != ERR_OK)
			copy_wake(copy, COPY_WORK_FILES);
	}
	return NULL;
}

struct copy *copy_new(const struct copy_options *options, struct replica *replica)
{
	struct copy *copy = memory_new(sizeof *copy);
	copy->options = *options;
	copy->replica = replica;
	follower_init(&copy->follower, options->directory, options->root_key, replica);
	copy->follower.label = options->label;
	copy->follower.is_in_data = options->is_in_data;
	pthread_mutex_init(&copy->lock, NULL);
	wait_cond_init(&copy->bell);
	replica_observe(replica,
	                &(struct kv_observer){.changed = copy_changed, .replaced = copy_replaced, .argument = copy});
	replica_add_status(replica, &(struct replica_status_source){.add = copy_add_status, .argument = copy});
	replica_add_metrics(replica, &(struct metrics_source){.write = copy_metrics, .argument = copy});
	return copy;
}

void copy_start(struct copy *copy)
{
	check(pthread_create(&copy->thread, NULL, copy_run, copy) == 0);
	copy->is_started = true;
}

void copy_stop(struct copy *copy)
{
	if (!copy->is_started)
		return;
	pthread_mutex_lock(&copy->lock);
	uint64_t patience_ms = MAX(copy->work, copy->running) >= COPY_WORK_FILES ? COPY_STOP_MS : COPY_CLIENT_STOP_MS;
	pthread_mutex_unlock(&copy->lock);
	uint64_t patience_ns = atomic_load(&copy->follower.compares) ? 0 : patience_ms * CLOCK_NS_PER_MS;
	atomic_store(&copy->follower.until_ns, clock_steady_ns() + patience_ns);
	copy_wake(copy, COPY_WORK_STOP);
	pthread_join(copy->thread, NULL);
	copy->is_started = false;
}

void copy_free(struct copy *copy)
{
	if (copy == NULL)
		return;
	follower_fini(&copy->follower);
	pthread_cond_destroy(&copy->bell);
	pthread_mutex_destroy(&copy->lock);
	free(copy);
}
