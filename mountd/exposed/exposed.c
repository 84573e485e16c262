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
	EXPOSED_CPU_DIVISOR = 100,           /* in the long run, the thread uses at most 1% of a core */
	EXPOSED_BURST_MS = 200,              /* CPU time that it can save up, so that an occasional scan is quick */
	EXPOSED_QUEUE_BYTES_MAX = 512 << 10, /* after an overflow, a scan finds what was dropped */
};

struct queue {
	struct kv_record *records; /* with only the start of their values */
	size_t count, size_bytes;
};

/* What has happened since the thread last looked. Root has its own queue, which other users cannot flood. */
struct backlog {
	struct queue by_root, changed;
	struct scope dropped; /* the keys that did not fit into a queue */
	bool has_changes;
	bool needs_reload; /* of the profiles, which is followed by a scan of all keys */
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
	bool has_roles; /* authentication is enabled, so any key can be exposed */
	struct backlog backlog;
	char *advice; /* NULL if nothing is exposed */
};

/* ---- on the apply thread ---- */

static void backlog_add(struct backlog *backlog, struct queue *queue, struct kv_record record)
{
	queue->size_bytes += sizeof record + record.key.size + record.attr.size;
	if (queue->size_bytes > EXPOSED_QUEUE_BYTES_MAX) {
		scope_include(&backlog->dropped, record.key);
		return;
	}
	record.key = arena_dup(&backlog->arena, record.key);
	record.attr = arena_dup(&backlog->arena, record.attr);
	if (record.value.data != NULL)
		record.value = arena_dup(&backlog->arena, bytes_part(record.value, 0, RULES_VALUE_BYTES));
	record.author.name = BYTES_NONE;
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

static bool backlog_is_half_full(const struct backlog *backlog)
{
	return MAX(backlog->by_root.size_bytes, backlog->changed.size_bytes) > EXPOSED_QUEUE_BYTES_MAX / 2;
}

/* A change that can only end an exposure is not queued, because search_review() notices it. */
static void exposed_add_event(struct exposed *exposed, const struct kv_change *change, const struct kv_event *event)
{
	struct backlog *backlog = &exposed->backlog;
	const struct kv_record *record = &event->record;
	bool is_by_root = change->author.is_known && change->author.uid == 0;
	backlog->has_changes = true;
	if (object_key_is_directory(record->key)) {
		if (!event_keeps_permissions(event))
			backlog_add(backlog, &backlog->changed, *record);
	} else if (is_by_root && (event->type == KV_EVENT_DELETE || rules_is_roots_save(record))) {
		backlog_add(backlog, &backlog->by_root, *record);
	} else if (event->type == KV_EVENT_PUT && (exposed->has_roles || rules_may_expose(record))) {
		backlog_add(backlog, &backlog->changed, *record);
	}
}

static void exposed_changed(void *argument, const struct kv_change *change)
{
	struct exposed *exposed = argument;
	pthread_mutex_lock(&exposed->mutex);
	bool was_half_full = backlog_is_half_full(&exposed->backlog);
	for (size_t at = 0; at < change->event_count; at++) {
		const struct kv_event *event = &change->events[at];
		if (bytes_have_prefix(event->record.key, BYTES_LITERAL("/")))
			exposed_add_event(exposed, change, event);
		else if (bytes_have_prefix(event->record.key, BYTES_LITERAL(PROFILE_PREFIX)))
			exposed->backlog.needs_reload = true;
	}
	if (!was_half_full && backlog_is_half_full(&exposed->backlog))
		pthread_cond_signal(&exposed->wake);
	pthread_mutex_unlock(&exposed->mutex);
}

static void exposed_replaced(void *argument, struct kv_view *before)
{
	struct exposed *exposed = argument;
	pthread_mutex_lock(&exposed->mutex);
	exposed->backlog.needs_reload = true;
	pthread_mutex_unlock(&exposed->mutex);
}

/* ---- the thread ---- */

/* Keys that changed before the apply thread knew of the roles are found by the scan, which uses a later view. */
static void exposed_update_rules(struct exposed *exposed, struct kv_view *view, struct backlog *backlog)
{
	struct rules *rules = &exposed->search.rules;
	rules_clear_cache(rules);
	if (backlog->needs_reload)
		rules_load_profiles(rules, view);
	if (!rules_update(rules, view) && !backlog->needs_reload)
		return;
	backlog->has_changes = true;
	scope_include(&exposed->search.next, BYTES_LITERAL("/"));
	pthread_mutex_lock(&exposed->mutex);
	exposed->has_roles = rules->users.are_enabled;
	pthread_mutex_unlock(&exposed->mutex);
}

/* Returns whether anything has changed. */
static bool exposed_follow(struct exposed *exposed)
{
	struct search *search = &exposed->search;
	pthread_mutex_lock(&exposed->mutex);
	struct backlog backlog = exposed->backlog;
	exposed->backlog = (struct backlog){0};
	pthread_mutex_unlock(&exposed->mutex);
	struct kv_view *view = kv_view_open(replica_kv(exposed->replica));
	exposed_update_rules(exposed, view, &backlog);
	if (backlog.dropped.size != 0)
		scope_include(&search->next, bytes_of(backlog.dropped.key, backlog.dropped.size));
	for (size_t at = 0; at < backlog.by_root.count; at++)
		search_note_root(search, view, &backlog.by_root.records[at]);
	for (size_t at = 0; at < backlog.changed.count; at++)
		search_note_change(search, view, &backlog.changed.records[at]);
	if (backlog.has_changes)
		search_review(search, view);
	kv_view_close(view);
	arena_fini(&backlog.arena);
	saves_flush(&search->saves);
	return backlog.has_changes;
}

static bool exposed_has_scanned(const struct exposed *exposed)
{
	return exposed->search.scans > (exposed->search.cursor_size != 0 ? 1 : 0);
}

static void exposed_publish(struct exposed *exposed)
{
	AUTO_ARENA struct arena arena = {0};
	const char *text = advice_format(&exposed->search, &arena);
	struct saves *saves = &exposed->search.saves;
	if (text == NULL && saves->has_finding && !exposed_has_scanned(exposed))
		text = "keys were exposed before this daemon started, and it is still checking whether they are now";
	saves->is_dirty |= saves->has_finding != (text != NULL);
	saves->has_finding = text != NULL;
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
	if (!exposed_follow(exposed) && exposed->search.cursor_size == 0 && exposed->search.next.size == 0)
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

/* The wait ends as early as `earliest_ns` if a queue is about to overflow. Returns false if the thread must stop. */
static bool exposed_wait(struct exposed *exposed, uint64_t earliest_ns, uint64_t until_ns)
{
	pthread_mutex_lock(&exposed->mutex);
	while (!exposed->is_stopping && wait_until(&exposed->wake, &exposed->mutex,
	                                           backlog_is_half_full(&exposed->backlog) ? earliest_ns : until_ns))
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
	uint64_t earliest_ns, next_ns;
	uint64_t repaid_ns = 0; /* when the CPU time used so far will be within the thread's share */
	do {
		uint64_t began_ns = clock_thread_ns();
		/* Until the first scan has ended, health repeats the last daemon's result, so it runs at full speed. */
		bool is_first = !exposed_has_scanned(exposed);
		bool is_scanning = exposed_step(exposed);
		uint64_t now_ns = clock_steady_ns();
		if (!is_first)
			repaid_ns = MAX(repaid_ns, now_ns) + (clock_thread_ns() - began_ns) * EXPOSED_CPU_DIVISOR;
		next_ns = is_scanning ? now_ns : now_ns + EXPOSED_INTERVAL_MS * CLOCK_NS_PER_MS;
		earliest_ns = MAX(repaid_ns, now_ns + credit_ns) - credit_ns;
	} while (exposed_wait(exposed, earliest_ns, MAX(next_ns, earliest_ns)));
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
		replica_status_warn_root(status, exposed->advice, arena);
	pthread_mutex_unlock(&exposed->mutex);
}

struct exposed *exposed_new(const struct exposed_options *options, struct replica *replica)
{
	struct exposed *exposed = memory_new(sizeof *exposed);
	exposed->options = *options;
	exposed->replica = replica;
	exposed->backlog.needs_reload = true;
	pthread_mutex_init(&exposed->mutex, NULL);
	wait_cond_init(&exposed->wake);
	search_init(&exposed->search, &exposed->options);
	exposed_publish(exposed);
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
