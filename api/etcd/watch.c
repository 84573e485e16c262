/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The service Watch: etcd's api/v3rpc/watch.go. A stream of a client has any number of watches. The events come from
 * api/events/events.h.
 *
 * Better than etcd, and harmless to its clients: prev_kv comes from the change log itself. A watch without a start
 * revision gets no event at or below the revision that `created` reported. The header of events has the revision of the
 * last one. Each request for progress is answered, as soon as all watches of the stream are up to date.
 *
 * A revision can be too large for one turn of the loop. It is still one message, unless the watch takes fragments. Its
 * size comes first in a message, so the revision is read twice: once to measure it, and once to send it in parts, as
 * the client fetches them. The node keeps only one part in memory.
 *
 *     WHOLE ── first piece ──> MEASURING ── last piece, rewind ──> SENDING ── last piece ──> WHOLE
 */
#include <stdlib.h>

#include "api/etcd/op.h"
#include "api/etcd/rows.h"
#include "api/etcd/watch_reader.h"
#include "api/events/events.h"
#include "api/rpc/rpc.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/container.h"
#include "base/map.h"
#include "base/memory.h"
#include "base/proto.h"

enum {
	WATCH_COUNT_MAX = 1000000, /* on a node; each takes about 300 bytes and its key */
	WATCH_EVENT_BYTES = 64,    /* around the keys and values of an event */
	WATCH_ID_NONE = -1,        /* in answers about no watch, or about the whole stream */
};

#define WATCH_IS_EMPTY "mvcc: watcher range is empty"
#define WATCH_IS_DUPLICATE "mvcc: duplicate watch ID provided on the WatchStream"
#define WATCH_IS_COMPACTED "etcdserver: mvcc: required revision has been compacted"
#define WATCH_IS_CUT "etcdserver: changes were compacted while they were being sent; restart the watch"
#define WATCH_ARE_TOO_MANY "etcdserver: too many watches on this member; cancel some, or use another member"

struct watch_stream {
	struct rpc_call *call;
	struct map watches; /* by watch_key() */
	int64_t next_id;
	struct trial *trial;  /* of the watch that is being created; or NULL */
	bool asked;           /* a progress request is unanswered */
	struct tick progress; /* added while asked */
	struct tick notices;  /* added once a watch wants notices */
	bool notifies;
	bool half_closed;                     /* the client sends no more */
	struct arena arena;                   /* of one answer: empty in between, for there may be very many streams */
	struct watch *within;                 /* has sent a part of a message, and not the last; or NULL */
	STAILQ_HEAD(, watch_delayed) delayed; /* until the last part is sent */
};

/* A packed answer that waits. */
struct watch_delayed {
	STAILQ_ENTRY(watch_delayed) next;
	size_t size;
	uint8_t bytes[];
};

struct watch {
	struct events_watch events;
	struct guarded guarded;
	struct watch_stream *stream;
	int64_t id;
	bool no_put, no_delete, fragments, wants_notices;
	bool told;       /* got events since the last notice */
	bool fragmented; /* it got a fragment of a revision, but not the last */
	enum { WATCH_WHOLE, WATCH_MEASURING, WATCH_SENDING } large;
	int64_t large_revision; /* of the pieces, or of the fragments */
	size_t large_bytes;     /* MEASURING: size of the events so far; SENDING: bytes left to send */
	size_t start_size;      /* of a range, for a caller who is judged; 0: a single key, or no judgement */
	uint8_t start[];
};

static uint64_t watch_key(int64_t id)
{
	return (uint64_t)id + 1; /* a map has no key 0, and no watch has WATCH_ID_NONE */
}

static struct watch *watch_find(const struct watch_stream *stream, int64_t id)
{
	return id != WATCH_ID_NONE ? map_find(&stream->watches, watch_key(id)) : NULL;
}

/* ---- answers ---- */

static Etcdserverpb__WatchResponse *watch_answer(struct watch_stream *stream, int64_t id, int64_t revision)
{
	arena_reset(&stream->arena);
	Etcdserverpb__WatchResponse *answer = arena_take(&stream->arena, sizeof *answer);
	etcdserverpb__watch_response__init(answer);
	answer->header = arena_take(&stream->arena, sizeof *answer->header);
	*answer->header = rpc_header_of(stream->call, revision);
	answer->watch_id = id;
	return answer;
}

/* Queues an answer until the current message is complete. */
static void watch_delay(struct watch_stream *stream, const Etcdserverpb__WatchResponse *answer)
{
	size_t size = etcdserverpb__watch_response__get_packed_size(answer);
	struct watch_delayed *delayed = memory_resize(NULL, 1, sizeof *delayed + size);
	delayed->size = etcdserverpb__watch_response__pack(answer, delayed->bytes);
	STAILQ_INSERT_TAIL(&stream->delayed, delayed, next);
}

/* Answers a request of the client. False: the stream is finished. */
static bool watch_reply(struct watch_stream *stream, const Etcdserverpb__WatchResponse *answer)
{
	if (stream->within != NULL)
		watch_delay(stream, answer);
	else if (!rpc_send_asked(stream->call, &answer->base))
		return false;
	arena_fini(&stream->arena);
	return true;
}

/* Finishes a stream whose client creates no more watches, such as one of the JSON gateway, after its last watch. */
static void watch_finish_silent(struct watch_stream *stream)
{
	if (stream->half_closed && stream->watches.count == 0 && stream->trial == NULL && !stream->asked)
		rpc_finish(stream->call, RPC_OK, "");
}

/* False: the stream is finished. */
static bool watch_send_delayed(struct watch_stream *stream)
{
	struct watch_delayed *delayed;
	bool good = true;
	while (good && (delayed = STAILQ_FIRST(&stream->delayed)) != NULL) {
		AUTO_ARENA struct arena arena;
		arena_init(&arena);
		STAILQ_REMOVE_HEAD(&stream->delayed, next);
		const ProtobufCMessage *answer = unpack_message(&etcdserverpb__watch_response__descriptor,
		                                                bytes_of(delayed->bytes, delayed->size), &arena);
		free(delayed);
		good = rpc_send_asked(stream->call, answer);
	}
	return good;
}

static int64_t watch_revision(const struct watch_stream *stream)
{
	const struct events *events = stream->call->service->events;
	return events_count(events) != 0 ? events_revision(events) : rpc_revision(stream->call);
}

/* ---- events ---- */

static struct watch_reader watch_reader(const struct watch *watch)
{
	return watch_reader_open(&(struct watch_filter){.call = watch->stream->call,
	                                                .start = bytes_of(watch->start, watch->start_size),
	                                                .no_put = watch->no_put,
	                                                .no_delete = watch->no_delete,
	                                                .wants_prev = watch->events.wants_prev});
}

static size_t watch_event_bytes(const struct kv_event *event, const struct kv_record *prev)
{
	size_t bytes = event->record.key.size + event->record.value.size;
	return bytes + (prev != NULL ? prev->key.size + prev->value.size : 0);
}

/* Adds the events from `from` on, as many as a message may hold. Returns the index of the first that was not added. */
static size_t watch_gather(const struct watch *watch, const struct events_batch *batch, size_t from,
                           Etcdserverpb__WatchResponse *answer)
{
	struct watch_stream *stream = watch->stream;
	size_t bytes = 0, bytes_max = watch->fragments ? stream->call->service->request_bytes_max : SIZE_MAX, at = from;
	const struct watch_reader reader = watch_reader(watch);
	answer->events = arena_take(&stream->arena, (batch->count - from) * sizeof(Mvccpb__Event *));
	for (; at < batch->count; at++) {
		const struct kv_event *event = batch->hits[at].event;
		if (!watch_reader_wants(&reader, event))
			continue;
		const struct kv_record *prev = watch_reader_prev(&reader, event);
		bytes += WATCH_EVENT_BYTES + watch_event_bytes(event, prev);
		if (answer->n_events != 0 && bytes > bytes_max)
			break;
		answer->events[answer->n_events++] = watch_reader_shape(event, prev, &stream->arena);
	}
	watch_reader_close(&reader);
	return at;
}

/* False: the stream is finished. */
static bool watch_sent(struct watch *watch, enum err err)
{
	watch->told = true;
	if (err == ERR_OK)
		return true;
	rpc_finish(watch->stream->call, RPC_RESOURCE_EXHAUSTED,
	           "etcdserver: the changes in one revision do not fit in a single message; set 'fragment' in the "
	           "watch request");
	return false;
}

/* Sends whole revisions in one message, or a piece of one in fragments. False: the stream is over. */
static bool watch_tell(struct watch *watch, const struct events_batch *batch)
{
	struct watch_stream *stream = watch->stream;
	bool good = true;
	for (size_t at = 0; at < batch->count && good;) {
		Etcdserverpb__WatchResponse *answer = watch_answer(stream, watch->id, batch->revision);
		at = watch_gather(watch, batch, at, answer);
		answer->fragment = at < batch->count || batch->goes_on;
		if (answer->n_events == 0 && (answer->fragment || !watch->fragmented))
			continue;
		if (!answer->fragment && !watch->fragmented) /* the filters may have dropped later events */
			answer->header->revision = answer->events[answer->n_events - 1]->kv->mod_revision;
		watch->fragmented = answer->fragment;
		watch->large_revision = batch->revision;
		good = watch_sent(watch, rpc_send_anyway(stream->call, &answer->base));
	}
	if (good)
		arena_fini(&stream->arena);
	return good;
}

/* ---- a revision that is too large for a turn ---- */

static void watch_resume(struct watch_stream *stream)
{
	uint64_t key;
	void *watch;
	for (size_t at = 0; map_next(&stream->watches, &at, &key, &watch);)
		events_resume(stream->call->service->events, &((struct watch *)watch)->events);
}

/* False: the rest of the batch is not needed. */
static bool watch_measure(struct watch *watch, const struct events_batch *batch)
{
	struct watch_stream *stream = watch->stream;
	Etcdserverpb__WatchResponse events = ETCDSERVERPB__WATCH_RESPONSE__INIT;
	arena_reset(&stream->arena);
	watch_gather(watch, batch, 0, &events);
	watch->large_bytes += etcdserverpb__watch_response__get_packed_size(&events);
	arena_fini(&stream->arena);
	if (batch->goes_on)
		return true;
	watch->large = watch->large_bytes != 0 ? WATCH_SENDING : WATCH_WHOLE;
	if (watch->large == WATCH_WHOLE)
		return true; /* the filters leave nothing */
	events_rewind(stream->call->service->events, &watch->events, watch->large_revision);
	return false;
}

static void watch_read_on(struct watch_stream *stream)
{
	if (stream->within == NULL && stream->trial == NULL)
		rpc_read_on(stream->call);
}

/* The last part was sent: the other watches, answers and requests go on. False: the stream is over. */
static bool watch_end_large(struct watch *watch)
{
	struct watch_stream *stream = watch->stream;
	watch->large = WATCH_WHOLE;
	stream->within = NULL;
	if (!watch_send_delayed(stream))
		return false;
	watch_resume(stream);
	watch_read_on(stream);
	return true;
}

/* False: the stream is finished. */
static bool watch_send_part(struct watch *watch, const struct events_batch *batch)
{
	struct watch_stream *stream = watch->stream;
	Etcdserverpb__WatchResponse events = ETCDSERVERPB__WATCH_RESPONSE__INIT, *answer = &events;
	if (stream->within == NULL) {
		answer = watch_answer(stream, watch->id, watch->large_revision);
		watch->large_bytes += etcdserverpb__watch_response__get_packed_size(answer);
		rpc_hold(stream->call); /* an answer would come between the parts */
		stream->within = watch;
	} else {
		arena_reset(&stream->arena);
	}
	watch_gather(watch, batch, 0, answer);
	size_t size = etcdserverpb__watch_response__get_packed_size(answer);
	struct rpc_part part = {&answer->base, watch->large_bytes, !batch->goes_on};
	if (size > watch->large_bytes || (part.is_last && size != watch->large_bytes)) {
		rpc_finish(stream->call, RPC_UNAVAILABLE, WATCH_IS_CUT);
		return false;
	}
	watch->large_bytes -= size;
	if (!watch_sent(watch, rpc_send_part(stream->call, &part)))
		return false;
	arena_fini(&stream->arena);
	return !part.is_last || watch_end_large(watch);
}

/* From `at` on: the hits of the large revision, or the whole revisions before it. */
static struct events_batch watch_slice(const struct watch *watch, const struct events_batch *batch, size_t at)
{
	struct events_batch slice = {.hits = &batch->hits[at]};
	bool is_large = watch->large != WATCH_WHOLE || watch->fragmented;
	int64_t large = is_large ? watch->large_revision : batch->goes_on ? batch->revision : INT64_MAX;
	bool begins = slice.hits->change->revision == large;
	check(begins || !is_large); /* api/events holds back the last event of a revision until it has read all of it */
	while (at + slice.count < batch->count && (slice.hits[slice.count].change->revision == large) == begins)
		slice.count++;
	slice.revision = slice.hits[slice.count - 1].change->revision;
	slice.goes_on = batch->goes_on && slice.revision == batch->revision;
	return slice;
}

/* False: the rest of the batch is not needed. */
static bool watch_take(struct watch *watch, const struct events_batch *slice)
{
	if (watch->fragments || (watch->large == WATCH_WHOLE && !slice->goes_on))
		return watch_tell(watch, slice);
	if (watch->large == WATCH_SENDING)
		return watch_send_part(watch, slice);
	if (watch->large == WATCH_WHOLE) {
		watch->large = WATCH_MEASURING;
		watch->large_revision = slice->revision;
		watch->large_bytes = 0;
	}
	return watch_measure(watch, slice);
}

static enum err watch_changed(struct events_watch *events, const struct events_batch *batch)
{
	struct watch *watch = (struct watch *)events;
	struct watch_stream *stream = watch->stream;
	struct rpc_call *call = stream->call;
	bool waits = stream->within != NULL && stream->within != watch;
	if (waits || !rpc_has_room(call))
		return ERR_BUSY;
	if (!gate_still_allows(call->service->gate, &watch->guarded))
		return ERR_OK;
	for (size_t at = 0; at < batch->count;) {
		struct events_batch slice = watch_slice(watch, batch, at);
		at += slice.count;
		if (!watch_take(watch, &slice))
			break;
	}
	return ERR_OK;
}

/* ---- progress ---- */

static bool watch_all_current(const struct watch_stream *stream)
{
	uint64_t key;
	void *watch;
	for (size_t at = 0; map_next(&stream->watches, &at, &key, &watch);)
		if (!events_is_current(stream->call->service->events, &((struct watch *)watch)->events))
			return false;
	return true;
}

static void watch_answer_progress(struct watch_stream *stream)
{
	if (!stream->asked || !watch_all_current(stream))
		return;
	stream->asked = false;
	ticks_remove(stream->call->service->ticks, &stream->progress);
	if (watch_reply(stream, watch_answer(stream, WATCH_ID_NONE, watch_revision(stream))))
		watch_finish_silent(stream);
}

/* Checked at every tick, because a watch of a future revision becomes current without a callback. */
static void watch_progress_run(struct tick *tick, uint64_t now_ns)
{
	watch_answer_progress(CONTAINER_OF(tick, struct watch_stream, progress));
}

static void watch_ask_progress(struct watch_stream *stream)
{
	if (!stream->asked)
		ticks_add(stream->call->service->ticks, &stream->progress);
	stream->asked = true;
	watch_answer_progress(stream);
}

static void watch_caught_up(struct events_watch *events)
{
	watch_answer_progress(((struct watch *)events)->stream);
}

/* Sends a progress notice to the watches that want one and got no events since the last time. */
static void watch_notify(struct watch_stream *stream)
{
	uint64_t key;
	void *value;
	for (size_t at = 0; map_next(&stream->watches, &at, &key, &value);) {
		struct watch *watch = value;
		bool due = watch->wants_notices && !watch->told && stream->within == NULL &&
		           events_is_current(stream->call->service->events, &watch->events) &&
		           rpc_has_room(stream->call);
		watch->told = false;
		if (!due)
			continue;
		enum err err =
		    rpc_send_anyway(stream->call, &watch_answer(stream, watch->id, watch_revision(stream))->base);
		check(err == ERR_OK); /* it is small, and there is room */
	}
	arena_fini(&stream->arena);
}

static void watch_notices_begin(struct watch_stream *stream, uint64_t now_ns)
{
	const struct service *service = stream->call->service;
	stream->notifies = true;
	ticks_add_at(service->ticks, &stream->notices, now_ns + service->watch_progress_ms * CLOCK_NS_PER_MS);
}

static void watch_notices_run(struct tick *tick, uint64_t now_ns)
{
	struct watch_stream *stream = CONTAINER_OF(tick, struct watch_stream, notices);
	watch_notices_begin(stream, now_ns);
	watch_notify(stream);
}

/* ---- the end of a watch ---- */

static void watch_forget(struct watch *watch)
{
	gate_unguard(watch->stream->call->service->gate, &watch->guarded);
	map_remove(&watch->stream->watches, watch_key(watch->id));
	free(watch);
}

static void watch_lost(struct events_watch *events, enum err err, int64_t compacted)
{
	struct watch *watch = (struct watch *)events;
	struct watch_stream *stream = watch->stream;
	int64_t id = watch->id;
	bool cut = stream->within == watch;
	watch_forget(watch);
	if (cut) {
		rpc_finish(stream->call, RPC_UNAVAILABLE, WATCH_IS_CUT);
		return;
	}
	if (err != ERR_COMPACTED) {
		rpc_fail(stream->call, err);
		return;
	}
	Etcdserverpb__WatchResponse *answer = watch_answer(stream, id, 0);
	answer->canceled = true;
	answer->compact_revision = compacted;
	if (watch_reply(stream, answer))
		watch_finish_silent(stream);
}

static void watch_end(struct watch *watch, const char *why)
{
	struct watch_stream *stream = watch->stream;
	int64_t id = watch->id;
	events_remove(stream->call->service->events, &watch->events);
	watch_forget(watch);
	Etcdserverpb__WatchResponse *answer = watch_answer(stream, id, watch_revision(stream));
	answer->canceled = true;
	answer->cancel_reason = (char *)why;
	if (!watch_reply(stream, answer))
		return;
	if (stream->asked)
		watch_answer_progress(stream); /* the progress request may have waited for this watch */
	else
		watch_finish_silent(stream);
}

static void watch_cancel(struct watch_stream *stream, const Etcdserverpb__WatchCancelRequest *request)
{
	struct watch *watch = watch_find(stream, request->watch_id);
	if (watch != NULL)
		watch_end(watch, "");
}

/* ---- roles ---- */

/* Better than in etcd, where a watch goes on whatever becomes of its user. */
static bool watch_judge(struct guarded *guarded)
{
	struct watch *watch = CONTAINER_OF(guarded, struct watch, guarded);
	struct rpc_call *call = watch->stream->call;
	const struct kv_range range = events_index_range(&watch->events.span);
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	enum err err = gate_look_again(call);
	if (err == ERR_OK)
		err = gate_ask_for(call, &(struct kv_grant){KV_RIGHT_READ, range.start, range.end});
	if (err == ERR_OK)
		return true;
	if (watch->stream->within == watch) { /* in the middle of a message */
		rpc_fail(call, err);
		return false;
	}
	watch_end(watch, gate_reason(call, err, &arena));
	return false;
}

/* ---- creation ---- */

static bool watch_is_taken(const struct watch_stream *stream, int64_t id)
{
	return id == WATCH_ID_NONE || watch_find(stream, id) != NULL;
}

static struct kv_range watch_range(const Etcdserverpb__WatchCreateRequest *request)
{
	struct kv_range range = {proto_bytes(request->key), proto_bytes(request->range_end)};
	if (range.start.size == 0)
		range.start = bytes_of("", 1); /* the smallest key */
	return range;
}

static bool watch_range_is_empty(const struct kv_range *range)
{
	bool is_open = range->end.size == 1 && range->end.data[0] == 0;
	return range->end.size != 0 && !is_open && bytes_compare(range->start, range->end) >= 0;
}

/* The reason to refuse the watch, or NULL. */
static const char *watch_objection(const struct watch_stream *stream, const Etcdserverpb__WatchCreateRequest *request)
{
	const struct kv_range range = watch_range(request);
	if (request->start_revision < 0)
		return WATCH_IS_COMPACTED;
	if (watch_range_is_empty(&range))
		return WATCH_IS_EMPTY;
	if (request->watch_id != 0 && watch_is_taken(stream, request->watch_id))
		return WATCH_IS_DUPLICATE;
	return events_count(stream->call->service->events) < WATCH_COUNT_MAX ? NULL : WATCH_ARE_TOO_MANY;
}

static void watch_refuse(struct watch_stream *stream, const char *why)
{
	Etcdserverpb__WatchResponse *answer = watch_answer(stream, WATCH_ID_NONE, watch_revision(stream));
	answer->created = answer->canceled = true;
	answer->cancel_reason = (char *)why;
	if (watch_reply(stream, answer))
		watch_finish_silent(stream);
}

static int64_t watch_next_id(struct watch_stream *stream)
{
	while (watch_is_taken(stream, stream->next_id))
		stream->next_id++;
	return stream->next_id++;
}

static struct watch *watch_new(struct watch_stream *stream, const Etcdserverpb__WatchCreateRequest *request)
{
	struct bytes start = watch_range(request).start;
	bool lists = request->range_end.len != 0 && caller_is_judged(stream->call->caller);
	struct watch *watch = memory_new(sizeof *watch + (lists ? start.size : 0));
	*watch = (struct watch){
	    .events = {.changed = watch_changed,
	               .caught_up = watch_caught_up,
	               .lost = watch_lost,
	               .takes_pieces = true,
	               .wants_prev = request->prev_kv},
	    .guarded.judge = watch_judge,
	    .stream = stream,
	    .id = request->watch_id != 0 ? request->watch_id : watch_next_id(stream),
	    .fragments = request->fragment,
	    .wants_notices = request->progress_notify,
	    .start_size = lists ? start.size : 0,
	};
	if (lists)
		memcpy(watch->start, start.data, start.size);
	for (size_t at = 0; at < request->n_filters; at++) {
		watch->no_put |= request->filters[at] == ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NOPUT;
		watch->no_delete |= request->filters[at] == ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NODELETE;
	}
	return watch;
}

static void watch_start(struct watch_stream *stream, const Etcdserverpb__WatchCreateRequest *request)
{
	struct watch *watch = watch_new(stream, request);
	const struct kv_range range = watch_range(request);
	map_set(&stream->watches, watch_key(watch->id), watch);
	gate_guard(stream->call->service->gate, &watch->guarded);
	if (watch->wants_notices && !stream->notifies)
		watch_notices_begin(stream, clock_steady_ns());
	int64_t now = events_add(stream->call->service->events, &watch->events, &range, request->start_revision);
	Etcdserverpb__WatchResponse *answer = watch_answer(stream, watch->id, now);
	answer->created = true;
	watch_reply(stream, answer);
}

/* By the roles. The reason to refuse the watch, in the arena, or NULL. */
static const char *watch_ask(struct rpc_call *call, const struct kv_range *range, struct arena *arena)
{
	enum err err = gate_identify(call);
	if (err == ERR_OK)
		err = gate_ask_for(call, &(struct kv_grant){KV_RIGHT_READ, range->start, range->end});
	return err == ERR_OK ? NULL : gate_reason(call, err, arena);
}

/* Users may have been enabled during the trial. */
static void watch_admit(struct watch_stream *stream, const Etcdserverpb__WatchCreateRequest *request)
{
	const struct kv_range range = watch_range(request);
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	const char *why = watch_ask(stream->call, &range, &arena);
	if (why != NULL)
		watch_refuse(stream, why);
	else
		watch_start(stream, request);
}

/* A client who may not read all of the range is refused. */
static void watch_tried(const struct trial *trial, enum err err, struct bytes refused)
{
	struct rpc_call *call = trial->call;
	struct watch_stream *stream = call->state;
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	stream->trial = NULL;
	watch_read_on(stream);
	if (err == ERR_OK)
		watch_admit(stream, trial->request);
	else if (err == ERR_PERMISSION)
		watch_refuse(stream,
		             refusal_tell(&(struct refusal){.caller = call->caller, .deed = "read", .what = refused},
		                          call->service->refusals, &arena));
	else
		rpc_fail(call, err);
}

/* The stream accepts no message until the watch is created or refused. */
static void watch_try(struct watch_stream *stream, const Etcdserverpb__WatchCreateRequest *request)
{
	const struct kv_range range = watch_range(request);
	struct trial *trial = trial_begin(stream->call, &range);
	uint8_t *packed = arena_take(&trial->arena, etcdserverpb__watch_create_request__get_packed_size(request));
	size_t size = etcdserverpb__watch_create_request__pack(request, packed);
	trial->request =
	    unpack_message(&etcdserverpb__watch_create_request__descriptor, bytes_of(packed, size), &trial->arena);
	trial->done = watch_tried;
	stream->trial = trial;
	rpc_hold(stream->call);
}

static void watch_create(struct watch_stream *stream, const Etcdserverpb__WatchCreateRequest *request)
{
	struct rpc_call *call = stream->call;
	const struct kv_range range = watch_range(request);
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	const char *why = watch_ask(call, &range, &arena);
	if (why == NULL)
		why = watch_objection(stream, request);
	if (why != NULL)
		watch_refuse(stream, why);
	else if (caller_is_judged(call->caller) && !gate_roles_count(call))
		watch_try(stream, request);
	else
		watch_start(stream, request);
}

/* ---- the stream ---- */

static void watch_begin(struct rpc_call *call)
{
	struct watch_stream *stream = memory_new(sizeof *stream);
	*stream =
	    (struct watch_stream){.call = call, .progress.run = watch_progress_run, .notices.run = watch_notices_run};
	arena_init(&stream->arena);
	map_init(&stream->watches);
	STAILQ_INIT(&stream->delayed);
	call->state = stream;
}

static void watch_received(struct rpc_call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__WatchRequest *request = (const Etcdserverpb__WatchRequest *)message;
	struct watch_stream *stream = call->state;
	switch (request->request_union_case) {
	case ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST:
		watch_create(stream, request->create_request);
		return;
	case ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CANCEL_REQUEST:
		watch_cancel(stream, request->cancel_request);
		return;
	case ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_PROGRESS_REQUEST:
		watch_ask_progress(stream);
		return;
	case ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION__NOT_SET:
	case _ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION__CASE_IS_INT_SIZE:
		return; /* from a newer client; etcd ignores it, too */
	}
}

/* As in etcd, the watches continue after the client has closed its side. */
static void watch_half_closed(struct rpc_call *call)
{
	struct watch_stream *stream = call->state;
	stream->half_closed = true;
	watch_finish_silent(stream);
}

static void watch_drained(struct rpc_call *call)
{
	struct watch_stream *stream = call->state;
	if (stream->within != NULL)
		events_resume(call->service->events, &stream->within->events);
	else
		watch_resume(stream);
}

static void watch_ended(struct rpc_call *call)
{
	struct watch_stream *stream = call->state;
	uint64_t key;
	void *watch;
	for (size_t at = 0; map_next(&stream->watches, &at, &key, &watch);) {
		events_remove(call->service->events, &((struct watch *)watch)->events);
		gate_unguard(call->service->gate, &((struct watch *)watch)->guarded);
		free(watch);
	}
	if (stream->trial != NULL)
		trial_abandon(stream->trial);
	if (stream->asked)
		ticks_remove(call->service->ticks, &stream->progress);
	if (stream->notifies)
		ticks_remove(call->service->ticks, &stream->notices);
	struct watch_delayed *delayed;
	while ((delayed = STAILQ_FIRST(&stream->delayed)) != NULL) {
		STAILQ_REMOVE_HEAD(&stream->delayed, next);
		free(delayed);
	}
	map_fini(&stream->watches);
	arena_fini(&stream->arena);
	free(stream);
}

const struct rpc_method rpc_watch_methods[] = {
    {
        .service = &etcdserverpb__watch__descriptor,
        .name = "Watch",
        .kind = RPC_BIDI,
        .gateway = "/v3/watch",
        .endless = true,
        .on_observer = true,
        .needs = RPC_NEEDS_RIGHTS,
        .begin = watch_begin,
        .received = watch_received,
        .half_closed = watch_half_closed,
        .drained = watch_drained,
        .ended = watch_ended,
    },
};
const size_t rpc_watch_count = sizeof rpc_watch_methods / sizeof *rpc_watch_methods;
