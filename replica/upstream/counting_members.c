/* SPDX-License-Identifier: Apache-2.0 */
/* The census between members, and on their disks: see replica/upstream/counting.h. */
#include "replica/upstream/upstream.h"

#include "base/clock.h"
#include "base/crc32c.h"
#include "base/file.h"
#include "base/log.h"
#include "base/proto.h"

enum {
	COUNTING_SUM_MS = 1000,
	/* Between two saves of the table, and between two times that it is sent as a whole: at least a second, and a
	 * millisecond more for so many records. */
	COUNTING_PAUSE_MS = 1000,
	COUNTING_RECORDS_PER_MS = 2,
	COUNTING_REFRESH_MS = 60000, /* and at most so long */
	COUNTING_HEIR_MS = 5000,     /* the longest delay of a replacement */
	COUNTING_FILE_BYTES_MAX = 64 << 20,
	COUNTING_FILE_MODE = 0600,
};

static bool counting_is_heir(struct replica *replica)
{
	return replica->options.replace != NULL && !replica_is_reader(replica, replica->identity.member);
}

struct counting_peers counting_peers(struct replica *replica)
{
	AUTO_ARENA struct arena arena = {0};
	struct counting_peers peers = {.records_min = SIZE_MAX,
	                               .ttl_ms = counting_ttl_ms(replica),
	                               .keeps_missing = replica->options.feed.forget_s == 0};
	struct report *reports;
	size_t count = reports_all(replica->reports, &arena, &reports);
	for (size_t at = 0; at < count && at < LIMIT_MEMBERS; at++) {
		const struct report *one = &reports[at];
		if (one->census.ttl_ms <= 0 || !report_is_fresh(one) || replica_is_reader(replica, one->member))
			continue;
		if (one->census.serves)
			peers.upstreams[peers.upstream_count++] = one->member;
		bool is_voter = replica_is_voter(replica, one->member);
		if (!is_voter && !one->census.is_heir)
			continue;
		peers.voters[peers.voter_count++] = one->member;
		peers.records_min = one->census.records < peers.records_min ? one->census.records : peers.records_min;
		peers.ttl_ms = one->census.ttl_ms < peers.ttl_ms ? one->census.ttl_ms : peers.ttl_ms;
		peers.keeps_missing &= one->census.keeps_missing;
		if (!is_voter)
			continue;
		peers.records_max = one->census.records > peers.records_max ? one->census.records : peers.records_max;
		if (peers.source == 0 || one->member == atomic_load(&replica->shown.leader))
			peers.source = one->member;
	}
	if (replica_is_voter(replica, replica->identity.member))
		peers.source = 0;
	else if (!counting_is_heir(replica))
		peers.keeps_missing = false;
	return peers;
}

static size_t counting_records(struct counting *counting)
{
	counting_lock(counting);
	const struct census_stats stats = census_stats(counting->table);
	counting_unlock(counting);
	return stats.records;
}

bool counting_is_awaited(void *argument, uint64_t member)
{
	struct replica *replica = argument;
	struct counting *counting = &replica->upstream->counting;
	struct report report = {0};
	bool has_reported = reports_find(replica->reports, member, &report);
	int64_t now_ms = counting_lock(counting);
	if (member != counting->heir && now_ms >= counting->heir_until_ms + COUNTING_HEIR_MS) {
		counting->heir = member;
		counting->heir_until_ms = now_ms + COUNTING_HEIR_MS;
	}
	bool may_wait =
	    now_ms < counting->heir_until_ms && report.census.records < census_stats(counting->table).records;
	counting_unlock(counting);
	return may_wait && (!has_reported || report.census.is_heir);
}

Peer__Census *counting_pack(struct replica *replica, struct arena *arena)
{
	Peer__Census *message = arena_take(arena, sizeof *message);
	*message = (Peer__Census){.base = PROTO_BASE(peer__census),
	                          .records = (uint32_t)counting_records(&replica->upstream->counting),
	                          .ttl_ms = counting_ttl_ms(replica),
	                          .keeps_missing = replica->options.feed.forget_s == 0,
	                          .is_heir = counting_is_heir(replica),
	                          .serves = replica->upstream->server != NULL};
	upstream_pack_address(replica, message);
	return message;
}

void counting_describe(struct replica *replica, struct arena *arena, struct replica_status *status)
{
	struct counting *counting = &replica->upstream->counting;
	const struct counting_peers peers = counting_peers(replica);
	status->may_have_observers = replica->upstream->server != NULL || peers.upstream_count != 0 ||
	                             peers.records_max != 0 || counting_records(counting) != 0;
	counting_lock(counting);
	status->group_count = census_groups_decode(buffer_bytes(&counting->groups), arena, &status->groups);
	counting_unlock(counting);
}

/* ---- messages ---- */

void counting_send(struct replica *replica, uint64_t member, enum replica_topic topic, struct bytes body)
{
	enum err err =
	    replica_send_inquiry(replica, &(struct replica_inquiry){.member = member, .topic = topic, .body = body});
	(void)err; /* each kind is repeated */
}

static void counting_merge(struct counting *counting, struct bytes reports, int64_t delay_ms)
{
	AUTO_ARENA struct arena arena = {0};
	struct cursor cursor = cursor_over(reports);
	counting_lock(counting);
	for (struct census_report report; census_report_decode(&cursor, &arena, &report);) {
		report.silent_ms += delay_ms;
		census_merge(counting->table, &report);
	}
	counting_unlock(counting);
}

static void counting_reply(struct replica *replica, const struct replica_inquiry *inquiry)
{
	struct cursor cursor = cursor_over(inquiry->body);
	struct census_query query;
	AUTO_BUFFER struct buffer body;
	buffer_init(&body, REPLICA_INQUIRY_BYTES_MAX);
	if (inquiry->topic == REPLICA_TOPIC_GROUPS) {
		counting_lock(&replica->upstream->counting);
		buffer_put(&body, buffer_bytes(&replica->upstream->counting.groups));
		counting_unlock(&replica->upstream->counting);
	} else if (census_query_decode(&cursor, &query)) {
		counting_write_page(replica, inquiry->member, &query, &body);
	}
	struct replica_inquiry reply = *inquiry;
	reply.is_reply = true;
	reply.body = buffer_bytes(&body);
	enum err err = replica_send_inquiry(replica, &reply);
	(void)err; /* it asks again */
}

static void counting_take_groups(struct counting *counting, struct bytes groups)
{
	counting_lock(counting);
	buffer_clear(&counting->groups);
	buffer_put(&counting->groups, groups);
	counting_unlock(counting);
}

void counting_heard_member(struct replica *replica, const struct replica_inquiry *inquiry)
{
	enum replica_topic topic = inquiry->topic;
	if (!inquiry->is_reply && (topic == REPLICA_TOPIC_GROUPS || topic == REPLICA_TOPIC_PAGE))
		counting_reply(replica, inquiry);
	else if (replica_is_reader(replica, inquiry->member))
		return;
	else if (topic == REPLICA_TOPIC_REPORTS)
		counting_merge(&replica->upstream->counting, inquiry->body, 0);
	else if (topic == REPLICA_TOPIC_GROUPS)
		counting_take_groups(&replica->upstream->counting, inquiry->body);
	else if (topic == REPLICA_TOPIC_PAGE && replica->inquiries.heard != NULL)
		replica->inquiries.heard(replica->inquiries.argument, inquiry);
	else if (topic == REPLICA_TOPIC_QUESTION)
		counting_heard_question(replica, inquiry->body);
	else if (topic == REPLICA_TOPIC_ANSWERS)
		counting_heard_answers(replica, NULL, inquiry->body);
	else if (topic == REPLICA_TOPIC_DISPLACED)
		counting_pass_displaced(replica, inquiry->body);
}

/* ---- the file: the wall clock in milliseconds, the reports with their size, and their checksum ---- */

static const char *counting_path(const struct replica *replica, struct arena *arena)
{
	return arena_format(arena, "%s/census", replica->options.data_directory);
}

static uint64_t counting_wall_ms(void)
{
	return (uint64_t)clock_wall_ns() / CLOCK_NS_PER_MS;
}

void counting_load(struct replica *replica)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes content;
	if (file_read(counting_path(replica, &arena), COUNTING_FILE_BYTES_MAX, &arena, &content) != ERR_OK)
		return;
	struct cursor cursor = cursor_over(content);
	uint64_t saved_ms = cursor_u64(&cursor), now_ms = counting_wall_ms();
	struct bytes reports = cursor_sized(&cursor);
	if (cursor_u32(&cursor) == crc32c(0, reports) && !cursor.bad)
		counting_merge(&replica->upstream->counting, reports,
		               now_ms > saved_ms ? (int64_t)(now_ms - saved_ms) : 0);
	else
		log_warn("census_unreadable",
		         "path=%s reason=\"observers that are gone are known only to the other voters\"",
		         counting_path(replica, &arena));
}

void counting_save(struct replica *replica)
{
	struct counting *counting = &replica->upstream->counting;
	struct census_walk walk;
	AUTO_ARENA struct arena arena = {0};
	AUTO_BUFFER struct buffer content;
	buffer_init(&content, COUNTING_FILE_BYTES_MAX);
	buffer_put_u64(&content, counting_wall_ms());
	size_t start = content.size;
	counting->saved_ms = counting_lock(counting);
	counting->saved_generation = census_stats(counting->table).generation;
	census_walk_begin(counting->table, 0, &walk);
	for (struct census_report report; census_walk_next(&walk, &report);)
		census_report_encode(&report, &content);
	counting_unlock(counting);
	if (counting->saved_generation == 0)
		return;
	uint32_t checksum = crc32c(0, bytes_from(buffer_bytes(&content), start));
	buffer_insert_size(&content, start);
	buffer_put_u32(&content, checksum);
	enum err err = file_replace(counting_path(replica, &arena), buffer_bytes(&content), COUNTING_FILE_MODE);
	(void)err; /* logged; the next save retries */
}

/* ---- the keeper ---- */

static void counting_sum(struct replica *replica, const struct counting_peers *peers)
{
	struct counting *counting = &replica->upstream->counting;
	bool asks = peers->source != 0 && peers->records_max != 0;
	counting->summed_ms = counting_lock(counting);
	census_set_ttl(counting->table, peers->ttl_ms);
	census_set_keeps_missing(counting->table, peers->keeps_missing);
	census_expire(counting->table);
	polls_expire(&counting->polls, counting->summed_ms);
	counting->summed_generation = census_stats(counting->table).generation;
	if (!asks) {
		buffer_clear(&counting->groups);
		census_sum(counting->table, &counting->groups);
	}
	counting_unlock(counting);
	if (asks)
		counting_send(replica, peers->source, REPLICA_TOPIC_GROUPS, BYTES_NONE);
}

/* Tables of the same size may still differ, so each is also sent now and then. A file that is older than the time to
 * live would be of no use after a crash. */
static void counting_preserve(struct replica *replica, const struct counting_peers *peers, int64_t now_ms)
{
	struct counting *counting = &replica->upstream->counting;
	size_t records = counting_records(counting);
	int64_t pause_ms = COUNTING_PAUSE_MS + (int64_t)(records / COUNTING_RECORDS_PER_MS);
	int64_t unsaved_ms = now_ms - counting->saved_ms;
	if (now_ms >= counting->repeated_ms + (peers->records_min < records ? pause_ms : COUNTING_REFRESH_MS)) {
		counting->repeated_ms = counting_lock(counting);
		census_repeat(counting->table);
		counting_unlock(counting);
	}
	bool is_stale = records != 0 && (unsaved_ms >= COUNTING_REFRESH_MS || unsaved_ms >= peers->ttl_ms);
	if (unsaved_ms >= pause_ms && (is_stale || counting->summed_generation != counting->saved_generation))
		counting_save(replica);
}

void counting_review(struct replica *replica)
{
	struct counting *counting = &replica->upstream->counting;
	int64_t now_ms = counting_lock(counting);
	bool has_changed = census_stats(counting->table).generation != counting->summed_generation;
	counting_unlock(counting);
	if (has_changed || now_ms >= counting->summed_ms + COUNTING_SUM_MS) {
		const struct counting_peers peers = counting_peers(replica);
		counting_sum(replica, &peers);
		counting_preserve(replica, &peers, now_ms);
	}
	counting_send_news(replica);
	counting_send_displaced(replica);
	counting_send_answers(replica);
}
