/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/exposed/exposed.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/memory.h"
#include "base/thread.h"
#include "base/wait.h"
#include "mountd/exposed/advice.h"
#include "store/object/object.h"

enum {
	EXPOSED_INTERVAL_MS = 1000,
	EXPOSED_CPU_DIVISOR = 50,            /* in the long run, the thread uses at most 2% of a core */
	EXPOSED_BURST_MS = 1000,             /* CPU time that it can save up, so that an occasional scan is quick */
	EXPOSED_QUEUE_BYTES_MAX = 512 << 10, /* after an overflow, a scan finds what was dropped */
};

struct queue {
	struct kv_record *records; /* without values */
	size_t count, size_bytes;
};

/* What has happened since the thread last looked. Root has its own queue, which other users cannot flood. */
struct backlog {
	struct queue by_root, changed;
	bool needs_scan;
	struct arena arena;
};

struct exposed {
	struct exposed_options options;
	struct replica *replica;
	struct thread thread;
	struct search search; /* used only by the thread */

	pthread_mutex_t mutex; /* protects the fields below */
	pthread_cond_t wake;
	bool is_stopping;
	struct backlog backlog;
	char *advice; /* NULL if nothing is exposed */
};

/* ---- on the apply thread ---- */

static void backlog_add(struct backlog *backlog, struct queue *queue, struct kv_record record)
{
	queue->size_bytes += sizeof record + record.key.size + record.attr.size;
	if (queue->size_bytes > EXPOSED_QUEUE_BYTES_MAX) {
		backlog->needs_scan = true;
		return;
	}
	record.key = arena_dup(&backlog->arena, record.key);
	record.attr = arena_dup(&backlog->arena, record.attr);
	record.value = record.author.name = BYTES_NONE;
	queue->records = arena_more(&backlog->arena, queue->records, queue->count, sizeof record);
	queue->records[queue->count++] = record;
}

/* A directory's permissions affect all keys below it, but tools such as rsync usually change only its times. */
static bool event_keeps_permissions(const struct kv_event *event)
{
	struct attr before, after;
	return event->type == KV_EVENT_PUT && event->has_prev && event->prev.is_open == event->record.is_open &&
	       event->prev.author.uid == event->record.author.uid && attr_of_file(&event->prev, &before) == ERR_OK &&
	       attr_of_file(&event->record, &after) == ERR_OK && attr_permits_same(&before, &after);
}

static void backlog_add_event(struct backlog *backlog, const struct kv_change *change, const struct kv_event *event)
{
	const struct kv_record bare = {.key = event->record.key};
	bool is_by_root = change->author.is_known && change->author.uid == 0;
	if (object_key_is_directory(bare.key)) {
		backlog->needs_scan |= !event_keeps_permissions(event);
		return;
	}
	if (is_by_root && event->type == KV_EVENT_DELETE)
		backlog_add(backlog, &backlog->by_root, bare);
	else if (is_by_root && rules_is_roots_save(&event->record))
		backlog_add(backlog, &backlog->by_root, event->record);
	backlog_add(backlog, &backlog->changed, bare);
}

static void exposed_changed(void *argument, const struct kv_change *change)
{
	struct exposed *exposed = argument;
	pthread_mutex_lock(&exposed->mutex);
	for (size_t at = 0; at < change->event_count; at++)
		if (bytes_have_prefix(change->events[at].record.key, BYTES_LITERAL("/")))
			backlog_add_event(&exposed->backlog, change, &change->events[at]);
	pthread_mutex_unlock(&exposed->mutex);
}

static void exposed_replaced(void *argument, struct kv_view *before)
{
	struct exposed *exposed = argument;
	pthread_mutex_lock(&exposed->mutex);
	exposed->backlog.needs_scan = true;
	pthread_mutex_unlock(&exposed->mutex);
}

/* ---- the thread ---- */

/* Returns whether anything has changed. */
static bool exposed_follow(struct exposed *exposed)
{
	struct search *search = &exposed->search;
	pthread_mutex_lock(&exposed->mutex);
	struct backlog backlog = exposed->backlog;
	exposed->backlog = (struct backlog){0};
	pthread_mutex_unlock(&exposed->mutex);
	struct kv_view *view = kv_view_open(replica_kv(exposed->replica));
	backlog.needs_scan |= rules_update(&search->rules, view);
	search->needs_scan |= backlog.needs_scan;
	for (size_t at = 0; at < backlog.by_root.count; at++)
		search_note_root(search, view, &backlog.by_root.records[at]);
	for (size_t at = 0; at < backlog.changed.count; at++)
		search_note_change(search, view, backlog.changed.records[at].key);
	bool has_changed = backlog.needs_scan || backlog.changed.count != 0;
	if (has_changed)
		search_review(search, view);
	kv_view_close(view);
	arena_fini(&backlog.arena);
	saves_flush(&search->saves);
	return has_changed;
}

static void exposed_publish(struct exposed *exposed)
{
	AUTO_ARENA struct arena arena = {0};
	const char *text = advice_format(&exposed->search, &arena);
	char *advice = text != NULL ? memory_format("%s", text) : NULL;
	pthread_mutex_lock(&exposed->mutex);
	free(exposed->advice);
	exposed->advice = advice;
	pthread_mutex_unlock(&exposed->mutex);
}

/* Returns true if a scan is unfinished. A scan gets at least as much time as the changes took, so that a flood of
 * changes cannot starve it. */
static bool exposed_step(struct exposed *exposed)
{
	uint64_t began_ns = clock_thread_ns();
	if (!exposed_follow(exposed) && exposed->search.cursor_size == 0 && !exposed->search.needs_scan)
		return false;
	uint64_t until_ns = 2 * clock_thread_ns() - began_ns;
	struct kv_view *view = kv_view_open(replica_kv(exposed->replica));
	bool is_scanning;
	do
		is_scanning = search_scan(&exposed->search, view);
	while (is_scanning && clock_thread_ns() < until_ns);
	kv_view_close(view);
	exposed_publish(exposed);
	return is_scanning;
}

/* Returns false if the thread must stop. */
static bool exposed_wait(struct exposed *exposed, uint64_t until_ns)
{
	pthread_mutex_lock(&exposed->mutex);
	while (!exposed->is_stopping && wait_until(&exposed->wake, &exposed->mutex, until_ns))
		continue;
	bool is_stopping = exposed->is_stopping;
	pthread_mutex_unlock(&exposed->mutex);
	return !is_stopping;
}

static void *exposed_run(void *argument)
{
	struct exposed *exposed = argument;
	pthread_setname_np(pthread_self(), "etcfs-exposed");
	const uint64_t credit_ns = EXPOSED_BURST_MS * CLOCK_NS_PER_MS * EXPOSED_CPU_DIVISOR;
	uint64_t next_ns, repaid_ns = 0; /* when the CPU time used so far will be within the thread's share */
	do {
		uint64_t began_ns = clock_thread_ns();
		/* Health can be wrong until the first scan has ended, so that one runs at full speed. */
		bool is_first =
		    exposed->search.scans == 0 || (exposed->search.scans == 1 && exposed->search.cursor_size != 0);
		bool is_scanning = exposed_step(exposed);
		uint64_t now_ns = clock_steady_ns();
		if (!is_first)
			repaid_ns = MAX(repaid_ns, now_ns) + (clock_thread_ns() - began_ns) * EXPOSED_CPU_DIVISOR;
		next_ns = is_scanning ? now_ns : now_ns + EXPOSED_INTERVAL_MS * CLOCK_NS_PER_MS;
		if (repaid_ns > next_ns + credit_ns)
			next_ns = repaid_ns - credit_ns;
	} while (exposed_wait(exposed, next_ns));
	exposed_follow(exposed); /* the next daemon must know of root's last saves */
	return NULL;
}

/* ---- on other threads ---- */

static void exposed_add_status(void *argument, struct arena *arena, struct replica_status *status)
{
	struct exposed *exposed = argument;
	pthread_mutex_lock(&exposed->mutex);
	status->vitals.has_exposed_keys = exposed->advice != NULL;
	if (exposed->advice != NULL)
		status->root_warnings = arena_dup_string(arena, bytes_of_string(exposed->advice));
	pthread_mutex_unlock(&exposed->mutex);
}

struct exposed *exposed_new(const struct exposed_options *options, struct replica *replica)
{
	struct exposed *exposed = memory_new(sizeof *exposed);
	exposed->options = *options;
	exposed->replica = replica;
	exposed->backlog.needs_scan = true;
	pthread_mutex_init(&exposed->mutex, NULL);
	wait_cond_init(&exposed->wake);
	search_init(&exposed->search, &exposed->options);
	replica_observe(replica, &(struct kv_observer){
	                             .changed = exposed_changed, .replaced = exposed_replaced, .argument = exposed});
	replica_add_status(replica, &(struct replica_status_source){exposed_add_status, exposed});
	return exposed;
}

enum err exposed_start(struct exposed *exposed)
{
	return thread_start(&exposed->thread, "exposed", exposed_run, exposed);
}

void exposed_stop(struct exposed *exposed)
{
	if (exposed == NULL)
		return;
	pthread_mutex_lock(&exposed->mutex);
	exposed->is_stopping = true;
	pthread_cond_signal(&exposed->wake);
	pthread_mutex_unlock(&exposed->mutex);
	thread_join(&exposed->thread);
}

void exposed_free(struct exposed *exposed)
{
	if (exposed == NULL)
		return;
	search_fini(&exposed->search);
	arena_fini(&exposed->backlog.arena);
	pthread_cond_destroy(&exposed->wake);
	pthread_mutex_destroy(&exposed->mutex);
	free(exposed->advice);
	free(exposed);
}
