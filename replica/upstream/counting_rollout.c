/* SPDX-License-Identifier: Apache-2.0 */
/* Pages of observers, and the questions and answers of rollouts: see replica/upstream/counting.h. */
#include "replica/upstream/upstream.h"

#include <fnmatch.h>

#include "base/check.h"
#include "base/random.h"
#include "store/object/profile.h"

enum {
	COUNTING_ANSWERS_MS = 20,    /* answers that come sooner after a batch wait for the next one */
	COUNTING_LOOK_SLOWDOWN = 20, /* 10,000 observers are then asked every 10 s, which is as often as they report */
};

/* ---- answers ---- */

static void answers_send(struct replica *replica, uint64_t collector, struct bytes answers)
{
	struct report report;
	if (replica_is_observer(replica))
		feed_client_notify(replica->upstream->client,
		                   &(struct feed_notice){.topic = FEED_TOPIC_ROLLOUT, .body = answers});
	else if (replica_is_voter(replica, collector) && reports_find(replica->reports, collector, &report) &&
	         report.census.ttl_ms > 0)
		counting_send(replica, collector, REPLICA_TOPIC_ANSWERS, answers);
}

void counting_send_answers(struct replica *replica)
{
	struct counting *counting = &replica->upstream->counting;
	int64_t now_ms = counting_lock(counting);
	AUTO_BUFFER struct buffer answers = counting->answers;
	uint64_t collector = counting->collector;
	buffer_init(&counting->answers, CENSUS_BATCH_BYTES_MAX);
	if (answers.size != 0)
		counting->answered_ms = now_ms;
	counting_unlock(counting);
	if (answers.size != 0)
		answers_send(replica, collector, buffer_bytes(&answers));
}

/* The mutex is held. */
static void answer_keep(struct counting *counting, const struct census_answer *answer)
{
	polls_put(&counting->polls, census_hash(counting->table, &answer->key), answer);
}

/* Only the feed's server adds answers, so there is still room when it has the mutex again. */
static void answer_pass(struct replica *replica, const struct census_answer *answer)
{
	struct counting *counting = &replica->upstream->counting;
	bool collects = !replica_is_observer(replica) && answer->collector == replica->identity.member;
	counting_lock(counting);
	bool counts = census_spend_answer(counting->table, &answer->key);
	bool fits = counting->answers.size < CENSUS_BATCH_BYTES && counting->collector == answer->collector;
	if (counts && collects)
		answer_keep(counting, answer);
	counting_unlock(counting);
	if (!counts || collects)
		return;
	if (!fits)
		counting_send_answers(replica);
	counting_lock(counting);
	counting->collector = answer->collector;
	census_answer_encode(answer, &counting->answers);
	counting_unlock(counting);
}

void counting_heard_answers(struct replica *replica, const struct feed_peer *sender, struct bytes answers)
{
	AUTO_ARENA struct arena arena = {0};
	struct counting *counting = &replica->upstream->counting;
	struct cursor cursor = cursor_over(answers);
	struct map covered = {0};
	for (struct census_answer answer; census_answer_decode(&cursor, &arena, &answer);) {
		if (sender == NULL) {
			counting_lock(counting);
			answer_keep(counting, &answer);
			counting_unlock(counting);
		} else if (counting_vouch(replica, sender, &covered, &answer.key)) {
			answer_pass(replica, &answer);
		}
	}
	map_fini(&covered);
	int64_t now_ms = counting_lock(counting);
	bool is_due = now_ms >= counting->answered_ms + COUNTING_ANSWERS_MS;
	counting_unlock(counting);
	if (is_due)
		counting_send_answers(replica);
}

void replica_answer(struct replica *replica, const struct census_question *question, struct bytes body)
{
	check(replica_is_observer(replica));
	check(body.size <= CENSUS_ANSWER_BYTES_MAX);
	AUTO_BUFFER struct buffer record;
	buffer_init(&record, CENSUS_RECORD_BYTES_MAX);
	census_answer_encode(
	    &(struct census_answer){.question = question->id, .collector = question->collector, .body = body}, &record);
	answers_send(replica, question->collector, buffer_bytes(&record));
}

/* ---- questions ---- */

void counting_heard_question(struct replica *replica, struct bytes question)
{
	struct cursor cursor = cursor_over(question);
	struct census_question asked;
	if (!census_question_decode(&cursor, &asked))
		return;
	if (replica_is_observer(replica) && replica->inquiries.heard != NULL)
		replica->inquiries.heard(replica->inquiries.argument,
		                         &(struct replica_inquiry){.topic = REPLICA_TOPIC_QUESTION, .body = question});
	if (replica->upstream->server == NULL)
		return;
	counting_lock(&replica->upstream->counting);
	census_grant_answer(replica->upstream->counting.table);
	counting_unlock(&replica->upstream->counting);
	counting_send_answers(replica);
	feed_server_notify(replica->upstream->server, &(struct feed_notice){FEED_TOPIC_ROLLOUT, asked.path, question});
}

static void question_send(struct replica *replica, const struct counting_peers *peers,
                          const struct census_question *question)
{
	AUTO_BUFFER struct buffer record;
	buffer_init(&record, CENSUS_RECORD_BYTES_MAX);
	census_question_encode(question, &record);
	for (size_t at = 0; at < peers->upstream_count; at++)
		counting_send(replica, peers->upstreams[at], REPLICA_TOPIC_QUESTION, buffer_bytes(&record));
	counting_heard_question(replica, buffer_bytes(&record));
}

/* ---- pages ---- */

#define LISTING_FAILURES (CENSUS_BIT(CENSUS_HELD) | CENSUS_BIT(CENSUS_CHECK_FAILED) | CENSUS_BIT(CENSUS_RELOAD_FAILED))

/* No observer has reached this revision, so each answers with the last reports of its followers, and does not ask them.
 * etcfs notify repeats this for as long as a hold lasts. So it gets only the observers that have failures or are gone,
 * and a large fleet is asked much less often than for a rollout. */
static bool question_only_looks(const struct census_question *question)
{
	return question->revision == INT64_MAX;
}

struct listing {
	struct census *table;
	struct bytes forget; /* as in the query */
	struct poll *poll;   /* NULL: it lists all observers */
	struct map profiles; /* those that have the path */
	bool only_looks;     /* see question_only_looks() */
	bool has_failures;   /* a listed observer has one of LISTING_FAILURES */
	struct census_page head;
	struct buffer reports;
};

static uint64_t listing_hash(const struct listing *listing, const char *profile)
{
	return census_hash(listing->table, &(struct census_key){profile, "", 0});
}

/* False: this node cannot tell yet. */
static bool listing_choose(struct listing *listing, struct replica *replica, const struct census_question *rollout)
{
	AUTO_ARENA struct arena arena = {0};
	struct profile *all = NULL;
	size_t count = 0;
	struct kv_view *view = kv_view_open(replica_kv(replica));
	bool is_known = (listing->only_looks || kv_view_revision(view) >= rollout->revision) &&
	                profile_list(view, &arena, &all, &count) == ERR_OK;
	for (size_t at = 0; at < count; at++)
		if (profile_overlaps(&all[at], rollout->path))
			map_set(&listing->profiles, listing_hash(listing, all[at].name), listing);
	kv_view_close(view);
	return is_known;
}

/* A name may contain characters that are special in a pattern. */
static bool listing_matches(const struct listing *listing, const struct census_report *report)
{
	AUTO_ARENA struct arena arena = {0};
	const char *pattern = arena_dup_string(&arena, listing->forget);
	const char *name = arena_format(&arena, "%s/%s", report->key.profile, report->key.name);
	if (strcmp(pattern, name) == 0)
		return true;
	if (strchr(pattern, '@') != NULL)
		name = arena_format(&arena, "%s@%s", name, report->address);
	return fnmatch(pattern, name, 0) == 0;
}

static bool listing_wants(const struct listing *listing, const struct census_report *report)
{
	const struct census_key *key = &report->key;
	if (report->is_forgotten)
		return false;
	if (listing->forget.size != 0)
		return listing_matches(listing, report);
	if (listing->only_looks && (report->flags & (LISTING_FAILURES | CENSUS_BIT(CENSUS_GONE))) == 0)
		return false;
	return listing->poll == NULL || map_find(&listing->profiles, listing_hash(listing, key->profile)) != NULL;
}

/* Only the tags leave this node: with a whole id, a machine of the same profile could speak for its owner. */
static void listing_fill(struct listing *listing, uint64_t after)
{
	struct census_walk walk;
	if (!census_walk_begin(listing->table, after, &walk)) {
		listing->head.is_partial = true;
		return;
	}
	for (struct census_report report; listing->head.next == 0 && census_walk_next(&walk, &report);) {
		if (!listing_wants(listing, &report))
			continue;
		if (listing->forget.size != 0)
			census_forget(listing->table, &report.key);
		if (listing->poll != NULL)
			report.answer = poll_answer(listing->poll, census_hash(listing->table, &report.key));
		listing->has_failures |= (report.flags & LISTING_FAILURES) != 0;
		report.key.id = (uint64_t)census_tag(report.key.id) << 32;
		census_report_encode(&report, &listing->reports);
		listing->head.next = listing->reports.size >= CENSUS_BATCH_BYTES ? walk.place : 0;
	}
}

/* Whether the observers are to be asked again now. */
static bool listing_take_turn(const struct listing *listing, size_t observers, int64_t now_ms)
{
	if (!listing->only_looks)
		return poll_take_turn(listing->poll, observers, now_ms);
	return (listing->has_failures || listing->head.next != 0) &&
	       poll_take_turn(listing->poll, observers * COUNTING_LOOK_SLOWDOWN, now_ms);
}

void counting_write_page(struct replica *replica, uint64_t asker, const struct census_query *query, struct buffer *page)
{
	struct counting *counting = &replica->upstream->counting;
	const struct counting_peers peers = counting_peers(replica);
	struct census_question question = query->rollout;
	struct listing listing = {
	    .table = counting->table, .forget = query->forget, .only_looks = question_only_looks(&question)};
	uint64_t fresh = random_from_system();
	buffer_init(&listing.reports, CENSUS_BATCH_BYTES_MAX);
	question.collector = replica->identity.member;
	question.is_of_reader = replica_is_reader(replica, asker);
	bool is_ready = replica_is_voter(replica, question.collector) &&
	                (query->forget.size == 0 || !question.is_of_reader) &&
	                (question.id == 0 || listing_choose(&listing, replica, &question));

	int64_t now_ms = counting_lock(counting);
	const struct census_stats stats = census_stats(counting->table);
	if (is_ready && question.id != 0)
		is_ready = (listing.poll = polls_open(&counting->polls, asker, &question, fresh, now_ms)) != NULL;
	listing.head.is_partial = !is_ready || stats.records < peers.records_max;
	if (is_ready)
		listing_fill(&listing, query->after);
	bool asks = listing.poll != NULL && query->after == 0 && listing_take_turn(&listing, stats.observers, now_ms);
	question.id = asks ? listing.poll->question : 0;
	counting_unlock(counting);

	if (query->forget.size != 0)
		counting_send_news(replica);
	if (asks)
		question_send(replica, &peers, &question);
	census_page_encode(&listing.head, page);
	buffer_put(page, buffer_bytes(&listing.reports));
	buffer_fini(&listing.reports);
	map_fini(&listing.profiles);
}

enum err replica_list_observers(struct replica *replica, uint64_t ticket, const struct census_query *query)
{
	struct replica_inquiry inquiry = {
	    .member = counting_peers(replica).source, .ticket = ticket, .topic = REPLICA_TOPIC_PAGE};
	AUTO_BUFFER struct buffer body;
	buffer_init(&body, REPLICA_INQUIRY_BYTES_MAX);
	inquiry.is_reply = inquiry.member == 0;
	if (inquiry.is_reply)
		counting_write_page(replica, replica->identity.member, query, &body);
	else
		census_query_encode(query, &body);
	inquiry.body = buffer_bytes(&body);
	if (!inquiry.is_reply)
		return replica_send_inquiry(replica, &inquiry);
	replica->inquiries.heard(replica->inquiries.argument, &inquiry);
	return ERR_OK;
}
