/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/upstream/counting.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "replica/upstream/upstream.h"
#include "store/object/profile.h"

enum {
	COUNTING_TTL_S = 3600,
	COUNTING_BATCHES_MAX = 8, /* at once, so that a whole table does not hold other messages up */
	COUNTING_NEWS_MAX = 512,  /* about a batch: so many do not wait for the next round */
	COUNTING_COMPLAINT_MS = 60000,
};

_Static_assert((int)CENSUS_BATCH_BYTES_MAX <= (int)REPLICA_INQUIRY_BYTES_MAX &&
                   (int)CENSUS_BATCH_BYTES_MAX <= (int)FEED_NOTICE_BYTES_MAX,
               "a batch fits a message");

void counting_init(struct counting *counting)
{
	pthread_mutex_init(&counting->mutex, NULL);
	counting->table = census_new(random_from_system());
	buffer_init(&counting->groups, REPLICA_INQUIRY_BYTES_MAX);
	buffer_init(&counting->answers, CENSUS_BATCH_BYTES_MAX);
}

void counting_fini(struct counting *counting)
{
	buffer_fini(&counting->answers);
	buffer_fini(&counting->groups);
	polls_fini(&counting->polls);
	census_free(counting->table);
	pthread_mutex_destroy(&counting->mutex);
}

int64_t counting_lock(struct counting *counting)
{
	pthread_mutex_lock(&counting->mutex);
	int64_t now_ms = (int64_t)clock_steady_ms();
	census_set_time(counting->table, now_ms);
	return now_ms;
}

void counting_unlock(struct counting *counting)
{
	pthread_mutex_unlock(&counting->mutex);
}

int64_t counting_ttl_ms(const struct replica *replica)
{
	uint64_t ttl_s = replica->options.feed.forget_s != 0 ? replica->options.feed.forget_s : COUNTING_TTL_S;
	return ttl_s < CENSUS_SPAN_MS_MAX / CLOCK_MS_PER_S ? (int64_t)(ttl_s * CLOCK_MS_PER_S) : CENSUS_SPAN_MS_MAX;
}

struct tls_revocations counting_compare_crls(struct replica *replica, int64_t revision,
                                             const struct tls_revocations *of_members)
{
	counting_lock(&replica->upstream->counting);
	const struct tls_revocations of_relays =
	    census_compare_crls(replica->upstream->counting.table, revision, of_members);
	counting_unlock(&replica->upstream->counting);
	return of_relays;
}

/* ---- an upstream ---- */

/* The next report of each observer makes up for a batch that is lost. */
bool counting_send_batch(struct replica *replica, struct bytes batch)
{
	if (replica_is_observer(replica))
		return feed_client_notify(replica->upstream->client,
		                          &(struct feed_notice){.topic = FEED_TOPIC_CENSUS, .body = batch});
	const struct counting_peers peers = counting_peers(replica);
	for (size_t at = 0; at < peers.voter_count; at++)
		counting_send(replica, peers.voters[at], REPLICA_TOPIC_REPORTS, batch);
	return true;
}

void counting_send_news(struct replica *replica)
{
	AUTO_BUFFER struct buffer batch;
	buffer_init(&batch, CENSUS_BATCH_BYTES_MAX);
	for (size_t count = 0; count < COUNTING_BATCHES_MAX; count++) {
		buffer_clear(&batch);
		counting_lock(&replica->upstream->counting);
		bool has_news = census_take_news(replica->upstream->counting.table, &batch);
		counting_unlock(&replica->upstream->counting);
		if (!has_news || !counting_send_batch(replica, buffer_bytes(&batch)))
			return;
	}
}

void counting_pass_displaced(struct replica *replica, struct bytes runs)
{
	if (replica->upstream->server != NULL)
		feed_server_notify(replica->upstream->server,
		                   &(struct feed_notice){.topic = FEED_TOPIC_DISPLACED, .body = runs});
}

/* Each voter gets all reports, and finds these runs itself. A learner knows only its own observers. */
void counting_send_displaced(struct replica *replica)
{
	AUTO_ARENA struct arena arena = {0};
	uint64_t runs[CENSUS_DISPLACED_MAX];
	counting_lock(&replica->upstream->counting);
	size_t count = census_take_displaced(replica->upstream->counting.table, runs);
	counting_unlock(&replica->upstream->counting);
	if (count == 0)
		return;
	struct bytes body = feed_runs_encode(runs, count, &arena);
	counting_pass_displaced(replica, body);
	if (replica_is_observer(replica))
		return;
	const struct counting_peers peers = counting_peers(replica);
	for (size_t at = 0; at < peers.upstream_count; at++)
		if (!replica_is_voter(replica, peers.upstreams[at]))
			counting_send(replica, peers.upstreams[at], REPLICA_TOPIC_DISPLACED, body);
}

static struct census_key counting_key(const struct feed_peer *observer)
{
	return (struct census_key){observer->subject.profile, observer->name, observer->id};
}

static bool counting_covers(struct replica *replica, const char *relay, const char *other)
{
	AUTO_ARENA struct arena arena = {0};
	struct profile wide, narrow;
	struct kv_view *view = kv_view_open(replica_kv(replica));
	bool covers = profile_find(view, relay, &arena, &wide) == ERR_OK &&
	              profile_find(view, other, &arena, &narrow) == ERR_OK && profile_covers(&wide, &narrow);
	kv_view_close(view);
	return covers;
}

bool counting_vouch(struct replica *replica, const struct feed_peer *sender, struct map *covered,
                    struct census_key *key)
{
	if (key->profile[0] == '\0') {
		*key = counting_key(sender);
		return true;
	}
	uint64_t hash = census_hash(replica->upstream->counting.table, &(struct census_key){key->profile, "", 0});
	if (sender->subject.is_relay && map_find(covered, hash) == NULL &&
	    counting_covers(replica, sender->subject.profile, key->profile))
		map_set(covered, hash, replica);
	return map_find(covered, hash) != NULL;
}

/* These facts come from the connection, not from the report. */
static void counting_stamp(const struct replica *replica, const struct feed_peer *sender, struct census_report *report)
{
	report->zone = name_is_plain(sender->zone) ? sender->zone : "";
	report->address = sender->address;
	report->upstream = replica->options.name;
	report->is_relay = sender->subject.is_relay;
	report->is_overflow = false;
	if (report->certificate.serial[0] == '\0') /* otherwise it may be newer than the connection's */
		report->certificate = sender->certificate;
	report->silent_ms = 0;
	report->valid_ms = CENSUS_SILENCE_MS;
}

/* True: send the news now. A rollout must not miss a new observer. */
static bool counting_hear(struct counting *counting, const struct census_report *report, uintptr_t link)
{
	int64_t now_ms = counting_lock(counting);
	uint64_t generation = census_stats(counting->table).generation;
	bool complains = census_hear(counting->table, report, link) == CENSUS_REFUSED &&
	                 (counting->complained_ms == 0 || now_ms >= counting->complained_ms + COUNTING_COMPLAINT_MS);
	const struct census_stats stats = census_stats(counting->table);
	if (complains)
		counting->complained_ms = now_ms;
	counting_unlock(counting);
	if (complains)
		log_warn("observers_uncounted", "profile=%s limit=%d remedy=\"see etcfs health on a member\"",
		         report->key.profile, CENSUS_OBSERVERS_MAX);
	return stats.generation != generation || stats.news == COUNTING_NEWS_MAX;
}

/* The relay has the id only if the observer has dialled it, and so trusts it. */
static bool counting_believes_refusal(struct counting *counting, const struct feed_peer *sender,
                                      const struct census_report *report)
{
	if (!sender->subject.is_relay || report->is_overflow || report->flags != CENSUS_BIT(CENSUS_NO_PROFILE))
		return false;
	counting_lock(counting);
	bool is_known = census_has(counting->table, &report->key);
	counting_unlock(counting);
	return is_known;
}

void counting_heard_below(struct replica *replica, const struct feed_peer *sender, struct bytes reports)
{
	AUTO_ARENA struct arena arena = {0};
	struct cursor cursor = cursor_over(reports);
	struct map covered = {0};
	bool is_urgent = false;
	for (struct census_report report; census_report_decode(&cursor, &arena, &report);) {
		bool is_own = report.key.profile[0] == '\0';
		report.is_forgotten = false; /* only members forget, unless the observer signs off */
		if (is_own)
			counting_stamp(replica, sender, &report);
		if (counting_vouch(replica, sender, &covered, &report.key) ||
		    counting_believes_refusal(&replica->upstream->counting, sender, &report))
			is_urgent |=
			    counting_hear(&replica->upstream->counting, &report, is_own ? (uintptr_t)sender : 0);
		if (!sender->subject.is_relay)
			break;
	}
	map_fini(&covered);
	if (is_urgent)
		counting_send_news(replica);
}

void counting_left(struct replica *replica, const struct feed_peer *observer)
{
	const struct census_key key = counting_key(observer);
	counting_lock(&replica->upstream->counting);
	census_leave(replica->upstream->counting.table, &key, (uintptr_t)observer);
	counting_unlock(&replica->upstream->counting);
}

/* Each such report has a run of its own, so its time orders it among those of the observer. */
void counting_refused(struct replica *replica, const struct feed_peer *observer, enum feed_reason reason,
                      uint64_t alone_ms)
{
	static const unsigned flags[FEED_REASONS] = {
	    [FEED_REASON_NO_PROFILE] = CENSUS_BIT(CENSUS_NO_PROFILE),
	    [FEED_REASON_NOT_RELAYED] = CENSUS_BIT(CENSUS_NO_PROFILE),
	    [FEED_REASON_AHEAD] = CENSUS_BIT(CENSUS_AHEAD),
	    [FEED_REASON_NEW_CLUSTER] = CENSUS_BIT(CENSUS_AHEAD),
	    [FEED_REASON_TOO_DEEP] = CENSUS_BIT(CENSUS_UNSERVED),
	    [FEED_REASON_FULL] = CENSUS_BIT(CENSUS_UNSERVED),
	    [FEED_REASON_DISK] = CENSUS_BIT(CENSUS_UNSERVED),
	};
	struct census_report report = {.key = counting_key(observer),
	                               .run = random_from_system(),
	                               .flags = flags[reason],
	                               .age_ms = alone_ms < CENSUS_SPAN_MS_MAX ? (int64_t)alone_ms : CENSUS_SPAN_MS_MAX,
	                               .up_ms = CENSUS_SPAN_MS_MAX};
	counting_stamp(replica, observer, &report);
	report.valid_ms = CENSUS_REPORT_MS; /* it dials twice in that time */
	if (report.flags != 0 && counting_hear(&replica->upstream->counting, &report, 0))
		counting_send_news(replica);
}

/* ---- a relay ---- */

void counting_attached(struct replica *replica)
{
	struct counting *counting = &replica->upstream->counting;
	counting_lock(counting);
	census_repeat(counting->table);
	counting_unlock(counting);
	counting_send_news(replica);
}

void counting_tick(struct replica *replica)
{
	struct counting *counting = &replica->upstream->counting;
	if (replica->upstream->server == NULL)
		return;
	counting_lock(counting);
	census_set_ttl(counting->table, counting_ttl_ms(replica));
	census_expire(counting->table);
	counting_unlock(counting);
	counting_send_news(replica);
	counting_send_displaced(replica);
	counting_send_answers(replica);
}
