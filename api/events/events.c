/* SPDX-License-Identifier: Apache-2.0 */
#include "api/events/events.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/check.h"
#include "base/memory.h"
#include "replica/replica.h"
#include "store/object/profile.h"

enum {
	EVENTS_QUEUE_BYTES_MAX =
	    32 << 20, /* of applied changes that were not offered yet; beyond that they are read from disk */
	/* Per change. A larger one is read from disk, too, one piece per turn. A single event is always copied. */
	EVENTS_COPIED_MAX = 1000,
	EVENTS_COPIED_BYTES_MAX = 1 << 20,
	/* Per turn of the loop, so that other clients get theirs. One larger event may exceed them. */
	EVENTS_TURN_CHANGES = 256,
	EVENTS_TURN_BYTES = 256 << 10,
	EVENTS_TURN_NAMES = 4096,  /* read */
	EVENTS_TURN_RECORDS = 256, /* looked up */
};

/* A copy of an applied change, without its note, message and author's name, in one block of memory. */
struct events_change {
	STAILQ_ENTRY(events_change) next;
	struct kv_change change;
	size_t bytes;
	struct kv_event events[]; /* followed by the bytes of their keys, attrs and values */
};
STAILQ_HEAD(events_queue, events_change);

/* The changes from one revision on that all READING watches read together. Each event that a watch holds is added to
 * its hits. */
struct events_window {
	struct kv_view *view;
	struct kv_changes *log;
	struct arena arena;
	struct kv_change changes[EVENTS_TURN_CHANGES];
	size_t count;       /* number of changes */
	bool is_inside;     /* in the middle of the last change */
	size_t at;          /* index of its next event */
	int64_t until;      /* all changes up to this revision were read */
	int64_t last;       /* later changes belong to another window */
	size_t bytes_taken; /* in this turn, like the next two */
	size_t names_taken, records_taken;
};

struct events {
	struct reactor_task task;
	struct reactor *reactor;
	struct replica *replica;
	atomic_bool posted;      /* the task is queued */
	atomic_size_t count;     /* number of watches; at 0, no change is copied */
	atomic_bool is_repaired; /* and the watches have not been told */
	atomic_bool is_refilled; /* the same, for the store of an observer */
	int64_t revision;        /* all changes up to it were offered */
	struct events_index index;
	TAILQ_HEAD(events_list, events_watch) in[EVENTS_STATES], hit[EVENTS_STATES];
	struct events_window *window; /* NULL: no watch is READING */
	struct events_queue turn;     /* taken from the queue, and not offered yet */

	pthread_mutex_t lock; /* guards the members below, which the observer and the loop share */
	struct events_queue queue;
	size_t queued_bytes; /* in `queue` and `turn` */
	bool dropped;        /* some changes were not queued */
};

/* ---- the observer: on the apply thread ---- */

static void events_wake(struct events *events)
{
	if (!atomic_exchange(&events->posted, true))
		reactor_post(events->reactor, &events->task);
}

static size_t events_record_bytes(const struct kv_record *record)
{
	return record->key.size + record->attr.size + record->value.size;
}

static size_t events_event_bytes(const struct kv_event *event)
{
	return events_record_bytes(&event->record) + (event->has_prev ? events_record_bytes(&event->prev) : 0);
}

static size_t events_change_bytes(const struct kv_change *change)
{
	size_t bytes = sizeof(struct events_change) + change->event_count * sizeof *change->events;
	for (size_t at = 0; at < change->event_count; at++)
		bytes += events_event_bytes(&change->events[at]);
	return bytes;
}

/* A value that was left out stays so, but has its place: see events_fill(). */
static struct bytes events_bytes_copy(struct bytes bytes, uint8_t **at)
{
	struct bytes copy = bytes_of(bytes.data != NULL ? *at : NULL, bytes.size);
	if (bytes.size != 0 && bytes.data != NULL)
		memcpy(*at, bytes.data, bytes.size);
	*at += bytes.size;
	return copy;
}

static struct kv_record events_record_copy(const struct kv_record *record, uint8_t **at)
{
	struct kv_record copy = *record;
	copy.key = events_bytes_copy(record->key, at);
	copy.attr = events_bytes_copy(record->attr, at);
	copy.value = events_bytes_copy(record->value, at);
	return copy;
}

/* Reads a value that was left out of the change into its place in the copy. False: it cannot be read any more, because
 * the change was compacted. */
static bool events_fill(struct events *events, int64_t revision, struct kv_record *record)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct kv_record whole = *record;
	if (record->value.size == 0 || record->value.data != NULL)
		return true;
	struct kv_view *view = kv_view_open(replica_kv(events->replica));
	bool good = kv_view_etcd_compacted(view) < revision && kv_content(view, &arena, &whole) == ERR_OK;
	kv_view_close(view);
	if (!good)
		return false;
	uint8_t *place = (uint8_t *)record->key.data + record->key.size + record->attr.size;
	memcpy(place, whole.value.data, whole.value.size);
	record->value.data = place;
	return true;
}

static struct events_change *events_change_copy(const struct kv_change *change, size_t bytes)
{
	struct events_change *copy = memory_resize(NULL, 1, bytes);
	uint8_t *end = (uint8_t *)&copy->events[change->event_count];
	copy->change = *change;
	copy->change.events = copy->events;
	copy->change.note = copy->change.message = copy->change.author.name = BYTES_NONE;
	copy->bytes = bytes;
	for (size_t at = 0; at < change->event_count; at++) {
		struct kv_event *event = &copy->events[at];
		*event = change->events[at];
		event->record = events_record_copy(&event->record, &end);
		if (event->has_prev)
			event->prev = events_record_copy(&event->prev, &end);
	}
	check(end == (uint8_t *)copy + bytes);
	return copy;
}

/* A renamed file comes without its value. If the value is gone already, the watches read the log, which tells them what
 * was compacted. */
static void events_queue_add(struct events *events, struct events_change *copy)
{
	bool good = true;
	for (size_t at = 0; at < copy->change.event_count && good; at++)
		good = copy->events[at].type == KV_EVENT_DELETE ||
		       events_fill(events, copy->change.revision, &copy->events[at].record);
	pthread_mutex_lock(&events->lock);
	events->dropped |= !good;
	STAILQ_INSERT_TAIL(&events->queue, copy, next);
	pthread_mutex_unlock(&events->lock);
}

static void events_changed(void *argument, const struct kv_change *change)
{
	struct events *events = argument;
	if (atomic_load(&events->count) == 0)
		return;
	size_t bytes = events_change_bytes(change);
	bool is_small =
	    change->event_count <= 1 || (change->event_count <= EVENTS_COPIED_MAX && bytes <= EVENTS_COPIED_BYTES_MAX);
	pthread_mutex_lock(&events->lock);
	bool fits = !events->dropped && is_small &&
	            (events->queued_bytes == 0 || events->queued_bytes + bytes <= EVENTS_QUEUE_BYTES_MAX);
	events->queued_bytes += fits ? bytes : 0;
	events->dropped = !fits;
	pthread_mutex_unlock(&events->lock);
	if (fits)
		events_queue_add(events, events_change_copy(change, bytes));
	events_wake(events);
}

static void events_replaced(void *argument, struct kv_view *before)
{
	struct events *events = argument;
	if (replica_is_observer(events->replica))
		atomic_store(&events->is_refilled, kv_view_index(before) != 0);
	else if (!replica_serves(events->replica))
		atomic_store(&events->is_repaired, true);
	pthread_mutex_lock(&events->lock);
	events->dropped = true;
	pthread_mutex_unlock(&events->lock);
	events_wake(events);
}

struct kv_observer events_observer(struct events *events)
{
	return (struct kv_observer){.changed = events_changed, .replaced = events_replaced, .argument = events};
}

/* ---- states ---- */

static void events_unhit(struct events *events, struct events_watch *watch)
{
	if (watch->hit_count != 0)
		TAILQ_REMOVE(&events->hit[watch->state], watch, hit);
	watch->hits = NULL;
	watch->hit_count = watch->hit_capacity = 0;
}

static void events_move(struct events *events, struct events_watch *watch, enum events_state state)
{
	static const bool allowed[EVENTS_STATES][EVENTS_STATES] = {
	    [EVENTS_CURRENT] = {[EVENTS_BEHIND] = true, [EVENTS_BLOCKED] = true},
	    [EVENTS_BEHIND] = {[EVENTS_READING] = true},
	    [EVENTS_READING] = {[EVENTS_CURRENT] = true, [EVENTS_BEHIND] = true, [EVENTS_BLOCKED] = true},
	    [EVENTS_BLOCKED] = {[EVENTS_BEHIND] = true},
	};
	check(allowed[watch->state][state]);
	free(watch->hits);
	events_unhit(events, watch);
	TAILQ_REMOVE(&events->in[watch->state], watch, alike);
	TAILQ_INSERT_TAIL(&events->in[state], watch, alike);
	watch->state = state;
}

static void events_lose(struct events *events, struct events_watch *watch, enum err err, int64_t compacted)
{
	events_remove(events, watch);
	watch->lost(watch, err, compacted);
}

/* ---- offering ---- */

struct events_offer {
	struct events *events;
	enum events_state to;
	struct events_hit hit;
	struct arena *arena; /* NULL: the event exists; else memory for one is taken from it at the first hit */
	bool wants_prev;     /* a watch that was hit wants prev */
};

static void events_hit_add(struct events *events, struct events_watch *watch, const struct events_hit *hit)
{
	if (watch->hit_count == watch->hit_capacity) {
		watch->hit_capacity = watch->hit_capacity != 0 ? 2 * watch->hit_capacity : 4;
		watch->hits = memory_resize(watch->hits, watch->hit_capacity, sizeof *watch->hits);
	}
	if (watch->hit_count == 0)
		TAILQ_INSERT_TAIL(&events->hit[watch->state], watch, hit);
	watch->hits[watch->hit_count++] = *hit;
}

static void events_hit(struct events_span *span, void *argument)
{
	struct events_offer *offer = argument;
	struct events_watch *watch = (struct events_watch *)span; /* span is its first member */
	int64_t revision = offer->hit.change->revision;
	if (watch->state != offer->to || revision < watch->next_revision ||
	    (revision == watch->next_revision && offer->hit.at < watch->next_event))
		return;
	if (offer->hit.event == NULL)
		offer->hit.event = arena_take(offer->arena, sizeof *offer->hit.event);
	offer->wants_prev |= watch->wants_prev;
	events_hit_add(offer->events, watch, &offer->hit);
}

static void events_match(struct events *events, struct events_change *copy)
{
	struct events_offer offer = {.events = events, .to = EVENTS_CURRENT, .hit.change = &copy->change};
	for (; offer.hit.at < copy->change.event_count; offer.hit.at++) {
		struct kv_event *event = &copy->events[offer.hit.at];
		offer.hit.event = event;
		offer.wants_prev = false;
		events_index_visit(&events->index, event->record.key, events_hit, &offer);
		if (offer.wants_prev && event->has_prev)
			event->has_prev = events_fill(events, copy->change.revision, &event->prev);
	}
}

/* Offers a watch its hits. kept = 1 holds the last one back while more of its revision may follow, so that the watch
 * knows which batch ends the revision. */
static void events_tell(struct events *events, struct events_watch *watch, size_t kept)
{
	struct events_hit *hits = watch->hits;
	const struct events_hit first = hits[0], last = hits[watch->hit_count - 1];
	struct events_batch batch = {.hits = hits, .count = watch->hit_count - kept};
	batch.revision = hits[batch.count - 1].change->revision;
	batch.goes_on = kept != 0 && last.change->revision == batch.revision;
	events_unhit(events, watch);
	if (kept != 0)
		events_hit_add(events, watch, &last);
	/* Set before the call, which may free the watch. */
	watch->next_revision = kept != 0 ? last.change->revision : batch.revision + 1;
	watch->next_event = kept != 0 ? last.at : 0;
	if (watch->changed(watch, &batch) == ERR_BUSY) {
		watch->next_revision = first.change->revision;
		watch->next_event = first.at;
		events_move(events, watch, EVENTS_BLOCKED);
	}
	free(hits);
}

/* Offers their hits to all watches of this state. */
static void events_deliver(struct events *events, enum events_state state)
{
	struct events_watch *watch;
	while ((watch = TAILQ_FIRST(&events->hit[state])) != NULL)
		events_tell(events, watch, 0);
}

/* In the middle of a change: offers hits to the watches that take pieces. */
static void events_deliver_pieces(struct events *events)
{
	struct events_watch *watch;
	struct events_list *hit = &events->hit[EVENTS_READING];
	size_t left = 0;
	TAILQ_FOREACH(watch, hit, hit)
	left++;
	for (; left != 0 && (watch = TAILQ_FIRST(hit)) != NULL; left--) {
		TAILQ_REMOVE(hit, watch, hit); /* to the end, so that each watch gets one turn */
		TAILQ_INSERT_TAIL(hit, watch, hit);
		if (watch->takes_pieces && watch->hit_count > 1)
			events_tell(events, watch, 1);
	}
}

/* ---- new changes ---- */

static void events_free_all(struct events *events, struct events_queue *queue)
{
	struct events_change *change;
	size_t bytes = 0;
	while ((change = STAILQ_FIRST(queue)) != NULL) {
		STAILQ_REMOVE_HEAD(queue, next);
		bytes += change->bytes;
		free(change);
	}
	pthread_mutex_lock(&events->lock);
	events->queued_bytes -= bytes;
	pthread_mutex_unlock(&events->lock);
}

/* Makes the CURRENT watches read the change log from here on. */
static void events_fall_behind(struct events *events)
{
	struct events_watch *watch, *following;
	struct kv_view *view = kv_view_open(replica_kv(events->replica));
	int64_t revision = kv_view_revision(view);
	kv_view_close(view);
	for (watch = TAILQ_FIRST(&events->in[EVENTS_CURRENT]); watch != NULL; watch = following) {
		following = TAILQ_NEXT(watch, alike);
		if (watch->next_revision <= events->revision)
			watch->next_revision = events->revision + 1;
		if (watch->next_revision <= revision)
			events_move(events, watch, EVENTS_BEHIND);
	}
	if (revision > events->revision)
		events->revision = revision;
}

static void events_take(struct events *events)
{
	pthread_mutex_lock(&events->lock);
	bool dropped = events->dropped;
	events->dropped = false;
	STAILQ_CONCAT(&events->turn, &events->queue);
	pthread_mutex_unlock(&events->lock);
	if (!dropped)
		return;
	events_free_all(events, &events->turn);
	events_fall_behind(events);
}

static void events_offer_new(struct events *events)
{
	struct events_queue offered = STAILQ_HEAD_INITIALIZER(offered);
	struct events_change *change;
	size_t bytes = 0;
	for (int turn = 0; turn < EVENTS_TURN_CHANGES && bytes < EVENTS_TURN_BYTES; turn++) {
		if ((change = STAILQ_FIRST(&events->turn)) == NULL)
			break;
		STAILQ_REMOVE_HEAD(&events->turn, next);
		STAILQ_INSERT_TAIL(&offered, change, next);
		bytes += change->bytes;
		if (change->change.revision <= events->revision)
			continue; /* older than all CURRENT watches need */
		events_match(events, change);
		events->revision = change->change.revision;
	}
	events_deliver(events, EVENTS_CURRENT);
	events_free_all(events, &offered);
}

/* ---- older changes, from disk ---- */

/* Takes in all watches that begin within the next EVENTS_TURN_CHANGES revisions, and have the same history. */
static void events_window_open(struct events *events, const struct events_watch *first)
{
	int64_t from = first->next_revision;
	struct events_window *window = memory_new(sizeof *window);
	struct events_watch *watch, *following;
	arena_init(&window->arena);
	window->view = kv_view_open(replica_kv(events->replica));
	window->log = !first->is_of_files ? kv_changes_open_as_etcd(window->view)
	              : first->skips_gaps ? kv_changes_open(window->view)
	                                  : kv_changes_open_complete(window->view);
	window->until = from - 1;
	window->last = events->revision;
	events->window = window;
	for (watch = TAILQ_FIRST(&events->in[EVENTS_BEHIND]); watch != NULL; watch = following) {
		following = TAILQ_NEXT(watch, alike);
		if (watch->next_revision >= from && watch->next_revision < from + EVENTS_TURN_CHANGES &&
		    watch->is_of_files == first->is_of_files && watch->skips_gaps == first->skips_gaps)
			events_move(events, watch, EVENTS_READING);
	}
}

static void events_window_close(struct events *events)
{
	struct events_window *window = events->window;
	events->window = NULL;
	kv_changes_close(window->log);
	kv_view_close(window->view);
	arena_fini(&window->arena);
	free(window);
}

static bool events_window_has_time(const struct events_window *window)
{
	return window->bytes_taken < EVENTS_TURN_BYTES && window->names_taken < EVENTS_TURN_NAMES &&
	       window->records_taken < EVENTS_TURN_RECORDS;
}

/* Enters the next change. ERR_NOT_FOUND: the window ends before it. */
static enum err events_window_enter(struct events_window *window)
{
	struct kv_change *change = &window->changes[window->count];
	if (window->count == EVENTS_TURN_CHANGES)
		return ERR_NOT_FOUND;
	enum err err = kv_changes_from(window->log, window->until + 1, change);
	if (err == ERR_NOT_FOUND || (err == ERR_OK && change->revision > window->last)) {
		window->until = window->last;
		return ERR_NOT_FOUND;
	}
	if (err != ERR_OK)
		return err;
	window->names_taken++;
	if (change->event_count == 0) { /* it is forgotten */
		window->until = change->revision;
		return ERR_OK;
	}
	change->note = change->message = change->author.name = BYTES_NONE;
	window->count++;
	window->is_inside = true;
	window->at = 0;
	return ERR_OK;
}

/* An observer's history begins with the last change of its profile. The keys that came and went then have no events.
 * Neither has what a restore took back. */
static bool events_window_lacks_events(const struct events *events, const struct kv_event *event)
{
	if (!replica_is_observer(events->replica))
		return event->record.mod_revision > events->window->until + 1 &&
		       bytes_equal(event->record.key, KV_RESTORED_KEY);
	return event->record.mod_revision == kv_view_compacted(events->window->view) &&
	       bytes_have_prefix(event->record.key, BYTES_LITERAL(PROFILE_PREFIX));
}

/* Reads one event. Looks up its record only if a watch holds its key. */
static enum err events_window_look(struct events *events, struct events_window *window)
{
	struct kv_event event;
	enum err err = kv_changes_event(window->log, &event);
	if (err != ERR_OK)
		return err;
	if (events_window_lacks_events(events, &event))
		return ERR_COMPACTED;
	struct events_offer offer = {
	    .events = events,
	    .to = EVENTS_READING,
	    .hit = {.change = &window->changes[window->count - 1], .at = window->at++},
	    .arena = &window->arena,
	};
	window->names_taken++;
	events_index_visit(&events->index, event.record.key, events_hit, &offer);
	if (offer.hit.event == NULL)
		return ERR_OK;
	event.record.key = arena_dup(&window->arena, event.record.key);
	err = kv_changes_record(window->log, &window->arena, &event);
	if (err == ERR_OK && offer.wants_prev)
		err = kv_changes_prev(window->log, &window->arena, &event);
	*(struct kv_event *)offer.hit.event = event;
	window->records_taken++;
	window->bytes_taken += events_event_bytes(&event);
	return err;
}

static enum err events_window_step(struct events *events, struct events_window *window)
{
	if (!window->is_inside)
		return events_window_enter(window);
	const struct kv_change *change = &window->changes[window->count - 1];
	enum err err = events_window_look(events, window);
	window->is_inside = window->at < change->event_count;
	if (!window->is_inside)
		window->until = change->revision;
	return err;
}

/* Reads as much as one turn allows. ERR_NOT_FOUND: the window ends here, between two changes. */
static enum err events_window_read(struct events *events, struct events_window *window)
{
	enum err err = ERR_OK;
	window->bytes_taken = window->names_taken = window->records_taken = 0;
	while (err == ERR_OK && events_window_has_time(window))
		err = events_window_step(events, window);
	return err == ERR_OK && !window->is_inside ? ERR_NOT_FOUND : err;
}

static void events_window_end(struct events *events)
{
	struct events_watch *watch;
	int64_t next = events->window->until + 1;
	events_deliver(events, EVENTS_READING);
	while ((watch = TAILQ_FIRST(&events->in[EVENTS_READING])) != NULL) {
		if (watch->next_revision < next) {
			watch->next_revision = next;
			watch->next_event = 0;
		}
		bool done = watch->next_revision > events->revision;
		events_move(events, watch, done ? EVENTS_CURRENT : EVENTS_BEHIND);
		if (done && watch->caught_up != NULL)
			watch->caught_up(watch);
	}
	events_window_close(events);
}

/* Only the watch that opened the window fails. The others try again in a new window. */
static void events_window_fail(struct events *events, enum err err)
{
	struct events_watch *first = TAILQ_FIRST(&events->in[EVENTS_READING]), *watch;
	struct kv_view *view = events->window->view;
	int64_t compacted = first->is_of_files ? kv_view_complete_from(view) : kv_view_etcd_compacted(view);
	if (first->skips_gaps && first->next_revision < kv_view_compacted(view))
		compacted = kv_view_compacted(view);
	while ((watch = TAILQ_LAST(&events->in[EVENTS_READING], events_list)) != first)
		events_move(events, watch, EVENTS_BEHIND);
	events_window_close(events);
	events_lose(events, first, err, compacted + (compacted == first->next_revision)); /* where it could begin */
}

static void events_read(struct events *events)
{
	if (events->window != NULL && TAILQ_EMPTY(&events->in[EVENTS_READING]))
		events_window_close(events); /* its watches were removed */
	const struct events_watch *first = TAILQ_FIRST(&events->in[EVENTS_BEHIND]);
	if (events->window == NULL && first == NULL)
		return;
	if (events->window == NULL)
		events_window_open(events, first);
	enum err err = events_window_read(events, events->window);
	if (err == ERR_OK)
		events_deliver_pieces(events);
	else if (err == ERR_NOT_FOUND)
		events_window_end(events);
	else
		events_window_fail(events, err);
}

static void events_report_repair(struct events *events)
{
	for (int state = 0; state < EVENTS_STATES; state++) {
		struct events_watch *watch, *following;
		for (watch = TAILQ_FIRST(&events->in[state]); watch != NULL; watch = following) {
			following = TAILQ_NEXT(watch, alike);
			if (watch->repaired != NULL)
				watch->repaired(watch);
		}
	}
}

/* With another profile, keys have come and gone without events, also if no revision is missing. */
static void events_lose_all(struct events *events)
{
	struct kv_view *view = kv_view_open(replica_kv(events->replica));
	int64_t compacted = kv_view_compacted(view);
	kv_view_close(view);
	for (int state = 0; state < EVENTS_STATES; state++)
		while (!TAILQ_EMPTY(&events->in[state]))
			events_lose(events, TAILQ_FIRST(&events->in[state]), ERR_COMPACTED, compacted);
}

static void events_run(struct reactor_task *task)
{
	struct events *events = (struct events *)task;
	atomic_store(&events->posted, false); /* before the queue is read: a later change wakes the loop again */
	if (atomic_exchange(&events->is_repaired, false))
		events_report_repair(events);
	events_take(events);
	if (atomic_exchange(&events->is_refilled, false))
		events_lose_all(events);
	events_offer_new(events);
	events_read(events);
	if (!STAILQ_EMPTY(&events->turn) || events->window != NULL || !TAILQ_EMPTY(&events->in[EVENTS_BEHIND]))
		events_wake(events);
}

/* ---- watches ---- */

int64_t events_add(struct events *events, struct events_watch *watch, const struct kv_range *range, int64_t revision)
{
	/* Count the watch before reading the revision, so that no change is missed in between. */
	bool is_first = atomic_fetch_add(&events->count, 1) == 0;
	struct kv_view *view = kv_view_open(replica_kv(events->replica));
	int64_t now = kv_view_revision(view);
	kv_view_close(view);
	if (is_first && now > events->revision)
		events->revision = now; /* changes were not copied while there was no watch */
	watch->next_revision = revision > 0 ? revision : now + 1;
	watch->next_event = 0;
	watch->state = watch->next_revision <= events->revision ? EVENTS_BEHIND : EVENTS_CURRENT;
	watch->hits = NULL;
	watch->hit_count = watch->hit_capacity = 0;
	TAILQ_INSERT_TAIL(&events->in[watch->state], watch, alike);
	events_index_add(&events->index, &watch->span, range);
	if (watch->state == EVENTS_BEHIND)
		events_wake(events);
	return now;
}

void events_remove(struct events *events, struct events_watch *watch)
{
	free(watch->hits);
	events_unhit(events, watch);
	events_index_remove(&events->index, &watch->span);
	TAILQ_REMOVE(&events->in[watch->state], watch, alike);
	atomic_fetch_sub(&events->count, 1);
}

void events_resume(struct events *events, struct events_watch *watch)
{
	if (watch->state != EVENTS_BLOCKED)
		return;
	events_move(events, watch, EVENTS_BEHIND);
	events_wake(events);
}

void events_rewind(struct events *events, struct events_watch *watch, int64_t revision)
{
	watch->next_revision = revision;
	watch->next_event = 0;
	events_move(events, watch, EVENTS_BEHIND);
	events_wake(events);
}

int64_t events_revision(const struct events *events)
{
	return events->revision;
}

bool events_is_current(const struct events *events, const struct events_watch *watch)
{
	return watch->state == EVENTS_CURRENT && watch->hit_count == 0 && watch->next_revision <= events->revision + 1;
}

size_t events_count(const struct events *events)
{
	return atomic_load(&events->count);
}

/* ---- life ---- */

struct events *events_new(struct reactor *reactor, struct replica *replica)
{
	struct events *events = memory_new(sizeof *events);
	events->task.run = events_run;
	events->reactor = reactor;
	events->replica = replica;
	for (int state = 0; state < EVENTS_STATES; state++) {
		TAILQ_INIT(&events->in[state]);
		TAILQ_INIT(&events->hit[state]);
	}
	STAILQ_INIT(&events->turn);
	STAILQ_INIT(&events->queue);
	events_index_init(&events->index);
	int failed = pthread_mutex_init(&events->lock, NULL);
	check(failed == 0);
	return events;
}

void events_free(struct events *events)
{
	check(atomic_load(&events->count) == 0);
	if (events->window != NULL)
		events_window_close(events);
	events_free_all(events, &events->turn);
	events_free_all(events, &events->queue);
	events_index_fini(&events->index);
	pthread_mutex_destroy(&events->lock);
	free(events);
}
