/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/feed/subscriber.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/bug.h"
#include "base/check.h"
#include "base/memory.h"
#include "base/random.h"

enum {
	SILENCE_MS = 1000,      /* two heartbeats are missing: a search begins */
	SILENCE_END_MS = 2000,  /* after so much more, the connection ends even without an offer */
	WAVE_MS = 80,           /* seven waves dial FEED_UPSTREAMS_MAX */
	SEARCH_MS = 600,        /* after it, any offer will do */
	FIRST_SEARCH_MS = 1000, /* the same after a start, but from the first offer: upstreams may be crowded then */
	FIRST_WAVE_MS = 250,
	RETRY_MS = 100,
	RETRY_NETWORK_MS_MAX = 1500,
	RETRY_REFUSED_MS_MAX = 5000, /* each attempt costs the upstream a handshake */
	RETRY_SINK_MS = 1000,
	RETRY_SINK_MS_MAX = 30000, /* each attempt may cost it a snapshot */
	PROBE_MS = 1000,
	PROBE_MS_MAX = 16000,
	BALANCE_MS = 80000,
	BALANCE_ANY_ONE_IN = 16, /* such probes may go to a worse upstream, whose zone or kind may have changed */
	STALE_MS = 5000,
	STALE_CUT_OFF_MS = 2000, /* an election, or a relay's search, is over by then */
	RANK_SPARE = 4,          /* these two are added to the rank */
	RANK_STALE = 8,
};

/*     IDLE ──> DIALLED ──> GREETED ──> OFFERED ──> FOLLOWED,  and from each back to IDLE */
enum candidate_state { CANDIDATE_IDLE, CANDIDATE_DIALLED, CANDIDATE_GREETED, CANDIDATE_OFFERED, CANDIDATE_FOLLOWED };

struct candidate {
	enum candidate_state state;
	bool is_spare, is_disabled;
	bool is_wanted;          /* the search has yet to dial it */
	unsigned rank;           /* of its last offer; 0 is the best, and is assumed before the first */
	uint32_t lot;            /* orders equals */
	unsigned failures;       /* in a row */
	enum feed_reason reason; /* for the end of its last connection */
	uint64_t dialled_ms, retry_ms;
	int64_t offset_ms; /* this clock minus its clock, at the fastest message */
	struct feed_pulse pulse;
	struct feed_peer peer;
};

enum search { SEARCH_NONE, SEARCH_PROBE, SEARCH_URGENT };

struct subscriber {
	struct subscriber_options options;
	struct random random;
	struct candidate *followed; /* NULL: none */
	uint64_t heard_ms, alive_ms, attachments;
	bool is_in_transfer;
	bool drops_pieces; /* of this connection, because the sink is full */
	struct feed_age age;

	enum search search;
	uint64_t search_ms, wave_ms, settle_ms; /* its beginning, its next wave, and when any offer will do */
	size_t wave_size;
	uint64_t probe_ms, balance_ms;
	unsigned probes, sink_failures;

	struct candidate *end;
	struct candidate candidates[];
};

struct subscriber *subscriber_new(const struct subscriber_options *options)
{
	check(options->upstream_count > 0 && options->upstream_count <= FEED_UPSTREAMS_MAX);
	size_t count = options->upstream_count + options->spare_count;
	struct subscriber *subscriber = memory_new(sizeof *subscriber + count * sizeof(struct candidate));
	subscriber->options = *options;
	subscriber->end = subscriber->candidates + count;
	for (size_t spare = options->upstream_count; spare < count; spare++)
		subscriber_disable(subscriber, spare);
	subscriber->age = options->age.age_ms != 0 ? options->age : (struct feed_age){.age_ms = FEED_AGE_UNKNOWN};
	random_init(&subscriber->random, options->seed);
	return subscriber;
}

void subscriber_free(struct subscriber *subscriber)
{
	free(subscriber);
}

/* Exponential backoff with jitter: between the half and the whole. */
static uint64_t subscriber_backoff_ms(struct subscriber *subscriber, uint64_t first_ms, unsigned count, uint64_t ms_max)
{
	uint64_t pause_ms = MIN(first_ms << MIN(count, 16), ms_max);
	return pause_ms - random_below(&subscriber->random, pause_ms / 2);
}

/* ---- candidates ---- */

static unsigned peer_rank(const struct feed_peer *self, const struct feed_peer *upstream)
{
	bool is_far = self->zone[0] != '\0' && strcmp(self->zone, upstream->zone) != 0 && !HAS_BUG(FEED_ZONE_IGNORED);
	return self->subject.is_relay ? 2 * upstream->subject.is_relay + is_far
	                              : 2 * is_far + !upstream->subject.is_relay;
}

static bool candidate_is_stale(const struct candidate *candidate)
{
	const struct feed_uplink *uplink = &candidate->pulse.uplink;
	return uplink->age_ms > (uplink->is_cut_off ? STALE_CUT_OFF_MS : STALE_MS) && !HAS_BUG(FEED_STALE_KEPT);
}

static unsigned candidate_score(const struct candidate *candidate)
{
	return candidate->rank + (candidate_is_stale(candidate) ? RANK_STALE : 0);
}

static bool candidate_is_awaited(const struct candidate *candidate)
{
	return candidate->state == CANDIDATE_DIALLED || candidate->state == CANDIDATE_GREETED;
}

static void candidate_send(struct subscriber *subscriber, const struct candidate *candidate, enum feed_kind kind)
{
	const struct subscriber_options *options = &subscriber->options;
	struct feed_message message = {.kind = kind, .peer = options->self};
	if (subscriber->followed == NULL && subscriber->search == SEARCH_URGENT &&
	    candidate->dialled_ms > subscriber->search_ms)
		message.alone_ms = candidate->dialled_ms - subscriber->search_ms;
	if (kind != FEED_ALIVE)
		message.position = options->sink.position(options->sink.argument);
	options->driver.send(options->driver.argument, candidate - subscriber->candidates, &message);
}

static void candidate_close(struct subscriber *subscriber, struct candidate *candidate, enum feed_reason reason)
{
	const struct subscriber_options *options = &subscriber->options;
	check(candidate->state != CANDIDATE_IDLE);
	bool was_followed = candidate == subscriber->followed;
	candidate->state = CANDIDATE_IDLE;
	if (reason != FEED_REASON_NONE)
		candidate->reason = reason;
	if (was_followed)
		subscriber->followed = NULL;
	options->driver.close(options->driver.argument, candidate - subscriber->candidates, reason);
	if (was_followed && !HAS_BUG(FEED_TRANSFER_KEPT))
		options->sink.detached(options->sink.argument);
}

static void candidate_fail(struct subscriber *subscriber, struct candidate *candidate, enum feed_reason reason,
                           uint64_t now_ms)
{
	bool is_cheap = feed_explain(reason)->severity == FEED_SEVERITY_NETWORK;
	uint64_t ms_max = is_cheap ? RETRY_NETWORK_MS_MAX : RETRY_REFUSED_MS_MAX;
	candidate->retry_ms = now_ms + subscriber_backoff_ms(subscriber, RETRY_MS, candidate->failures++, ms_max);
	candidate->is_wanted = subscriber->search == SEARCH_URGENT;
	candidate_close(subscriber, candidate, reason);
}

/* ---- searches ---- */

static void search_begin(struct subscriber *subscriber, enum search search, uint64_t now_ms)
{
	subscriber->search = search;
	subscriber->search_ms = subscriber->wave_ms = now_ms;
	subscriber->settle_ms = subscriber->attachments == 0 ? UINT64_MAX : now_ms + SEARCH_MS;
	subscriber->wave_size = 1;
	for (struct candidate *at = subscriber->candidates; at < subscriber->end; at++) {
		at->is_wanted = search == SEARCH_URGENT && at->state == CANDIDATE_IDLE && !at->is_disabled;
		at->lot = HAS_BUG(FEED_FIRST_LISTED) ? 0 : (uint32_t)random_next(&subscriber->random);
	}
}

static void probe_schedule(struct subscriber *subscriber, uint64_t now_ms)
{
	subscriber->probe_ms = now_ms + subscriber_backoff_ms(subscriber, PROBE_MS, subscriber->probes++, PROBE_MS_MAX);
}

static void balance_schedule(struct subscriber *subscriber, uint64_t now_ms)
{
	subscriber->balance_ms = now_ms + subscriber_backoff_ms(subscriber, BALANCE_MS, 0, BALANCE_MS);
}

static void search_end(struct subscriber *subscriber, uint64_t now_ms)
{
	subscriber->search = SEARCH_NONE;
	probe_schedule(subscriber, now_ms);
	for (struct candidate *at = subscriber->candidates; at < subscriber->end; at++)
		if (at->state != CANDIDATE_IDLE && at != subscriber->followed)
			candidate_close(subscriber, at, FEED_REASON_NONE);
}

/* It asks those that may be better. Rarely, it also compares loads: with the equals that were gone, and one other. */
static void probe_begin(struct subscriber *subscriber, uint64_t now_ms)
{
	bool balances = now_ms >= subscriber->balance_ms;
	bool takes_any = random_below(&subscriber->random, BALANCE_ANY_ONE_IN) == 0;
	unsigned score = candidate_score(subscriber->followed);
	struct candidate *other = NULL;
	search_begin(subscriber, SEARCH_PROBE, now_ms);
	for (struct candidate *at = subscriber->candidates; at < subscriber->end; at++) {
		if (at == subscriber->followed || at->is_disabled || now_ms < at->retry_ms)
			continue;
		if (at->rank < score)
			at->is_wanted = balances || feed_explain(at->reason)->severity != FEED_SEVERITY_PERMANENT;
		else if (at->rank == score && feed_explain(at->reason)->severity == FEED_SEVERITY_NETWORK)
			at->is_wanted = balances;
		else if (balances && (at->rank == score || takes_any) && (other == NULL || at->lot < other->lot))
			other = at;
	}
	if (other != NULL)
		other->is_wanted = true;
	if (balances)
		balance_schedule(subscriber, now_ms);
}

/* Observers probe at different times, and each sees the loads after the moves before it. So no herd forms. */
static bool probe_accepts(const struct subscriber *subscriber, const struct candidate *offer)
{
	const struct candidate *followed = subscriber->followed;
	check(followed != NULL);
	if (candidate_is_stale(offer) != candidate_is_stale(followed))
		return candidate_is_stale(followed);
	if (subscriber->is_in_transfer)
		return false;
	if (offer->rank != followed->rank)
		return offer->rank < followed->rank;
	uint64_t load = offer->pulse.load;
	return followed->pulse.load > load + load / 8 + 1 && !HAS_BUG(FEED_LOAD_IGNORED);
}

static uint64_t candidate_order(const struct candidate *candidate, unsigned score)
{
	return (uint64_t)score << 33 | (uint64_t)(candidate->reason != FEED_REASON_NONE) << 32 | candidate->lot;
}

/* The best of each kind; NULL: there is none. */
struct survey {
	struct candidate *offer, *awaited, *next;
	uint64_t due_ms; /* of the first timeout or retry */
};

static struct candidate *candidate_earlier(struct candidate *best, struct candidate *other)
{
	bool are_offers = other->state == CANDIDATE_OFFERED;
	if (best == NULL)
		return other;
	uint64_t order = candidate_order(best, are_offers ? candidate_score(best) : best->rank);
	return candidate_order(other, are_offers ? candidate_score(other) : other->rank) < order ? other : best;
}

static struct survey search_survey(struct subscriber *subscriber, uint64_t now_ms)
{
	struct survey survey = {.due_ms = UINT64_MAX};
	for (struct candidate *at = subscriber->candidates; at < subscriber->end; at++) {
		if (at->state == CANDIDATE_OFFERED) {
			survey.offer = candidate_earlier(survey.offer, at);
		} else if (candidate_is_awaited(at)) {
			survey.awaited = candidate_earlier(survey.awaited, at);
			survey.due_ms = MIN(survey.due_ms, at->dialled_ms + FEED_GREETING_MS);
		} else if (at->is_wanted && now_ms >= at->retry_ms) {
			survey.next = candidate_earlier(survey.next, at);
		} else if (at->is_wanted) {
			survey.due_ms = MIN(survey.due_ms, at->retry_ms);
		}
	}
	return survey;
}

static bool survey_may_improve(const struct survey *survey, const struct candidate *candidate)
{
	return candidate != NULL && (survey->offer == NULL || candidate->rank < candidate_score(survey->offer));
}

static void search_prune(struct subscriber *subscriber, uint64_t now_ms)
{
	bool is_probe = subscriber->search == SEARCH_PROBE;
	for (struct candidate *at = subscriber->candidates; at < subscriber->end; at++) {
		if (candidate_is_awaited(at) && now_ms >= at->dialled_ms + FEED_GREETING_MS)
			candidate_fail(subscriber, at, FEED_REASON_SILENT, now_ms);
		else if (at->state == CANDIDATE_OFFERED && is_probe && !probe_accepts(subscriber, at))
			candidate_close(subscriber, at, FEED_REASON_NONE);
	}
}

/* A wave leaves at its time, or at once if all before it have answered. */
static struct survey search_dial(struct subscriber *subscriber, uint64_t now_ms)
{
	const struct subscriber_driver *driver = &subscriber->options.driver;
	struct survey survey = search_survey(subscriber, now_ms);
	if (!survey_may_improve(&survey, survey.next) || (survey.awaited != NULL && now_ms < subscriber->wave_ms))
		return survey;
	if (survey.awaited != NULL)
		subscriber->wave_size = MIN(2 * subscriber->wave_size, FEED_UPSTREAMS_MAX);
	uint64_t pause_ms = subscriber->attachments == 0 ? FIRST_WAVE_MS : WAVE_MS;
	subscriber->wave_ms = now_ms + (HAS_BUG(FEED_DIALS_IN_TURN) ? FEED_GREETING_MS : pause_ms);
	for (size_t count = 0; count < subscriber->wave_size && survey_may_improve(&survey, survey.next); count++) {
		survey.next->state = CANDIDATE_DIALLED;
		survey.next->is_wanted = false;
		survey.next->dialled_ms = now_ms;
		driver->dial(driver->argument, survey.next - subscriber->candidates);
		survey = search_survey(subscriber, now_ms);
	}
	return survey;
}

static void search_accept(struct subscriber *subscriber, struct candidate *offer, uint64_t now_ms)
{
	const struct subscriber_options *options = &subscriber->options;
	if (subscriber->followed != NULL)
		candidate_close(subscriber, subscriber->followed,
		                subscriber->search == SEARCH_URGENT ? FEED_REASON_SILENT : FEED_REASON_NONE);
	offer->state = CANDIDATE_FOLLOWED;
	subscriber->followed = offer;
	subscriber->heard_ms = subscriber->alive_ms = now_ms;
	subscriber->is_in_transfer = subscriber->drops_pieces = false;
	subscriber->attachments++;
	subscriber->probes = 0;
	balance_schedule(subscriber, now_ms);
	search_end(subscriber, now_ms);
	candidate_send(subscriber, offer, FEED_FOLLOW);
	options->driver.attached(options->driver.argument, offer - subscriber->candidates);
	options->sink.attached(options->sink.argument, &offer->peer);
}

static uint64_t search_step(struct subscriber *subscriber, uint64_t now_ms)
{
	search_prune(subscriber, now_ms);
	struct survey survey = search_dial(subscriber, now_ms);
	bool dials_more = survey_may_improve(&survey, survey.next);
	bool may_improve = dials_more || survey_may_improve(&survey, survey.awaited);
	if (survey.offer != NULL && (!may_improve || now_ms >= subscriber->settle_ms))
		search_accept(subscriber, survey.offer, now_ms);
	else if (subscriber->search == SEARCH_PROBE && !may_improve)
		search_end(subscriber, now_ms);
	if (subscriber->search == SEARCH_NONE)
		return UINT64_MAX;
	uint64_t due_ms = dials_more ? MIN(survey.due_ms, subscriber->wave_ms) : survey.due_ms;
	return survey.offer != NULL ? MIN(due_ms, subscriber->settle_ms) : due_ms;
}

/* Probes and signs of life have no timer: heartbeats cause enough steps. */
uint64_t subscriber_step(struct subscriber *subscriber, uint64_t now_ms)
{
	bool is_lost = subscriber->followed == NULL || now_ms >= subscriber->heard_ms + SILENCE_MS;
	bool is_urgent = subscriber->search == SEARCH_URGENT;
	if (is_lost && !is_urgent)
		search_begin(subscriber, SEARCH_URGENT, now_ms);
	else if (!is_lost && is_urgent)
		search_end(subscriber, now_ms);
	else if (is_lost && subscriber->followed != NULL && now_ms >= subscriber->search_ms + SILENCE_END_MS)
		candidate_fail(subscriber, subscriber->followed, FEED_REASON_SILENT, now_ms);
	else if (!is_lost && subscriber->search == SEARCH_NONE && now_ms >= subscriber->probe_ms)
		probe_begin(subscriber, now_ms);

	uint64_t due_ms = subscriber->search != SEARCH_NONE ? search_step(subscriber, now_ms) : UINT64_MAX;
	if (subscriber->followed == NULL)
		return due_ms;
	if (now_ms >= subscriber->alive_ms + FEED_ALIVE_MS) {
		subscriber->alive_ms = now_ms;
		subscriber->followed->failures = 0;
		candidate_send(subscriber, subscriber->followed, FEED_ALIVE);
	}
	if (subscriber->search == SEARCH_URGENT)
		return MIN(due_ms, subscriber->search_ms + SILENCE_END_MS);
	return MIN(due_ms, subscriber->heard_ms + SILENCE_MS);
}

/* ---- events ---- */

void subscriber_connected(struct subscriber *subscriber, size_t upstream, const struct feed_peer *proven)
{
	struct candidate *candidate = &subscriber->candidates[upstream];
	check(candidate->state == CANDIDATE_DIALLED);
	candidate->state = CANDIDATE_GREETED;
	candidate->peer = *proven;
	candidate_send(subscriber, candidate, FEED_HELLO);
}

void subscriber_heard(struct subscriber *subscriber, size_t upstream, uint64_t now_ms)
{
	if (&subscriber->candidates[upstream] == subscriber->followed)
		subscriber->heard_ms = now_ms;
}

static void subscriber_take_offer(struct subscriber *subscriber, struct candidate *candidate,
                                  const struct feed_message *offer, uint64_t now_ms)
{
	candidate->state = CANDIDATE_OFFERED;
	candidate->reason = FEED_REASON_NONE;
	feed_message_introduce(offer, &candidate->peer);
	candidate->rank = peer_rank(&subscriber->options.self, &candidate->peer) + candidate->is_spare * RANK_SPARE;
	candidate->pulse = offer->pulse;
	candidate->offset_ms = (int64_t)now_ms - (int64_t)offer->pulse.clock_ms;
	subscriber->settle_ms = MIN(subscriber->settle_ms, now_ms + FIRST_SEARCH_MS);
}

/* A heartbeat may have waited in buffers, so its age counts from when it was sent. The offset may grow by a millisecond
 * with each one, which is more than clocks drift. */
static void subscriber_take_heartbeat(struct subscriber *subscriber, const struct feed_pulse *pulse, uint64_t now_ms)
{
	struct candidate *followed = subscriber->followed;
	bool was_stale = candidate_is_stale(followed);
	int64_t offset_ms = (int64_t)now_ms - (int64_t)pulse->clock_ms;
	followed->offset_ms = HAS_BUG(FEED_AGE_FROM_ARRIVAL) ? offset_ms : MIN(followed->offset_ms + 1, offset_ms);
	followed->pulse = *pulse;
	uint64_t age_ms = feed_age_at((struct feed_age){pulse->stream_age_ms, 0}, offset_ms - followed->offset_ms);
	if (age_ms < feed_age_at(subscriber->age, now_ms) && !subscriber->drops_pieces)
		subscriber->age = (struct feed_age){age_ms, now_ms};
	if (!was_stale && candidate_is_stale(followed)) {
		subscriber->probes = 0;
		search_end(subscriber, now_ms);
	}
}

static void subscriber_close_all(struct subscriber *subscriber, enum feed_reason reason, uint64_t retry_ms)
{
	subscriber->search = SEARCH_NONE;
	for (struct candidate *at = subscriber->candidates; at < subscriber->end; at++) {
		at->reason = FEED_REASON_NONE;
		at->retry_ms = retry_ms;
		if (at->state != CANDIDATE_IDLE)
			candidate_close(subscriber, at, at == subscriber->followed ? reason : FEED_REASON_NONE);
	}
}

static void subscriber_take_piece(struct subscriber *subscriber, const struct feed_message *piece, uint64_t now_ms)
{
	const struct feed_sink *sink = &subscriber->options.sink;
	subscriber->is_in_transfer = !piece->is_last;
	if (subscriber->drops_pieces)
		return;
	enum err err = sink->take(sink->argument, piece->body);
	if (err == ERR_NO_SPACE) {
		subscriber->drops_pieces = true;
	} else if (err != ERR_OK) {
		uint64_t pause_ms =
		    subscriber_backoff_ms(subscriber, RETRY_SINK_MS, subscriber->sink_failures++, RETRY_SINK_MS_MAX);
		subscriber_close_all(subscriber, FEED_REASON_SINK, now_ms + pause_ms);
	} else if (piece->is_last) {
		subscriber->sink_failures = 0;
	}
}

void subscriber_receive(struct subscriber *subscriber, size_t upstream, const struct feed_message *message,
                        uint64_t now_ms)
{
	struct candidate *candidate = &subscriber->candidates[upstream];
	const struct feed_sink *sink = &subscriber->options.sink;
	struct feed_notice notice = feed_message_notice(message);
	bool is_followed = candidate->state == CANDIDATE_FOLLOWED;
	if (message->kind == FEED_REFUSAL)
		candidate_fail(subscriber, candidate, message->reason, now_ms);
	else if (message->kind == FEED_OFFER && candidate->state == CANDIDATE_GREETED)
		subscriber_take_offer(subscriber, candidate, message, now_ms);
	else if (message->kind == FEED_HEARTBEAT && is_followed)
		subscriber_take_heartbeat(subscriber, &message->pulse, now_ms);
	else if (message->kind == FEED_PIECE && is_followed)
		subscriber_take_piece(subscriber, message, now_ms);
	else if (message->kind == FEED_NOTICE && is_followed)
		sink->heard(sink->argument, &notice);
	else if (message->kind != FEED_UNKNOWN)
		candidate_fail(subscriber, candidate, FEED_REASON_PROTOCOL, now_ms);
}

void subscriber_closed(struct subscriber *subscriber, size_t upstream, enum feed_reason reason, uint64_t now_ms)
{
	candidate_fail(subscriber, &subscriber->candidates[upstream], reason, now_ms);
}

void subscriber_set_subject(struct subscriber *subscriber, const struct feed_subject *subject, uint64_t now_ms)
{
	if (feed_subject_equal(subject, &subscriber->options.self.subject))
		return;
	subscriber->options.self.subject = *subject;
	for (struct candidate *at = subscriber->candidates; at < subscriber->end; at++)
		at->rank = at->is_spare * RANK_SPARE;
	subscriber_close_all(subscriber, FEED_REASON_NEW_SUBJECT, now_ms);
}

void subscriber_restart(struct subscriber *subscriber, uint64_t id, uint64_t now_ms)
{
	subscriber->options.self.id = id;
	subscriber_close_all(subscriber, FEED_REASON_NONE, now_ms);
}

void subscriber_enable(struct subscriber *subscriber, size_t spare)
{
	subscriber->candidates[spare].is_disabled = false;
	subscriber->candidates[spare].is_wanted = subscriber->search == SEARCH_URGENT;
}

void subscriber_disable(struct subscriber *subscriber, size_t spare)
{
	struct candidate *candidate = &subscriber->candidates[spare];
	if (candidate->state != CANDIDATE_IDLE)
		candidate_close(subscriber, candidate, FEED_REASON_NONE);
	*candidate = (struct candidate){.is_spare = true, .is_disabled = true, .rank = RANK_SPARE};
}

struct subscriber_view subscriber_view(const struct subscriber *subscriber)
{
	struct subscriber_view view = {
	    .status.attachments = subscriber->attachments, .uplink.is_cut_off = true, .age = subscriber->age};
	const struct candidate *followed = subscriber->followed;
	view.status.id = subscriber->options.self.id;
	if (followed != NULL) {
		view.is_stale = candidate_is_stale(followed);
		view.status.is_attached = true;
		view.status.is_responding = subscriber->search != SEARCH_URGENT;
		view.status.upstream = followed->peer;
		view.status.upstream_revision = followed->pulse.revision;
		view.uplink = followed->pulse.uplink;
		view.uplink.is_cut_off |= subscriber->search == SEARCH_URGENT || subscriber->drops_pieces;
		return view;
	}
	const struct feed_explanation *worst = feed_explain(FEED_REASON_NONE);
	for (const struct candidate *at = subscriber->candidates; at < subscriber->end; at++)
		if (feed_explain(at->reason)->severity > worst->severity)
			worst = feed_explain(at->reason);
	view.status.reason = worst->reason;
	view.status.remedy = worst->remedy;
	return view;
}
