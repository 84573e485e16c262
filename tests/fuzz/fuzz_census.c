/* SPDX-License-Identifier: Apache-2.0 */
/* The records about observers. Whatever a node accepts, it can pass on, and the next one accepts it, too. */
#include "base/check.h"
#include "replica/census/census.h"
#include "tests/fuzz/rows.h"

static void reports_read(struct bytes input)
{
	struct census *table = census_new(1);
	struct cursor cursor = cursor_over(input);
	struct census_report report;
	const struct census_group *groups;
	size_t summed = 0, passed = 0;
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, CENSUS_BATCH_BYTES_MAX);
	while (census_report_decode(&cursor, &fuzz_arena, &report))
		census_hear(table, &report, 0);
	census_expire(table);
	const struct census_stats stats = census_stats(table);
	census_sum(table, &buffer);
	for (size_t at = census_groups_decode(buffer_bytes(&buffer), &fuzz_arena, &groups); at-- > 0;)
		summed += groups[at].count;
	check(summed == stats.observers - stats.forgotten);
	buffer_clear(&buffer);
	census_take_news(table, &buffer);
	for (cursor = cursor_over(buffer_bytes(&buffer)); census_report_decode(&cursor, &fuzz_arena, &report);)
		passed++;
	check(passed == stats.observers + stats.overflows);
	census_free(table);
}

static void reports_seed(struct random *random, struct buffer *buffer)
{
	for (size_t at = 0; at < 8; at++) {
		struct census_report report = {.key = {"web", "o1", random_below(random, 4)},
		                               .zone = "a",
		                               .sequence = at,
		                               .valid_ms = CENSUS_SILENCE_MS};
		report.silent_ms = (int64_t)random_below(random, UINT64_C(2) * CENSUS_SILENCE_MS);
		report.is_overflow = random_below(random, 8) == 0;
		const struct tls_revocations revocations = {
		    .is_known = true, .count = 1, .cas = {{.count = 1, .issued_s = 1, .digest = random_next(random)}}};
		report.is_relay = random_below(random, 4) == 0;
		report.revocations = report.is_relay ? &revocations : NULL;
		census_report_encode(&report, buffer);
	}
}

static void others_read(struct bytes input)
{
	struct cursor cursor = cursor_over(input);
	struct census_query query;
	struct census_answer answer;
	struct census_page page;
	struct census_group group;
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, CENSUS_BATCH_BYTES_MAX);
	if (!census_query_decode(&cursor, &query) || !census_answer_decode(&cursor, &fuzz_arena, &answer) ||
	    !census_page_decode(&cursor, &page) || !census_group_decode(&cursor, &fuzz_arena, &group))
		return;
	check(group.flagged[CENSUS_GONE] <= group.count);
	census_query_encode(&query, &buffer);
	census_answer_encode(&answer, &buffer);
	cursor = cursor_over(buffer_bytes(&buffer));
	check(census_query_decode(&cursor, &query));
	check(census_answer_decode(&cursor, &fuzz_arena, &answer));
	check(cursor_is_done(&cursor));
}

static void others_seed(struct random *random, struct buffer *buffer)
{
	census_query_encode(&(struct census_query){.rollout = {.id = random_next(random), .path = BYTES_LITERAL("/a")}},
	                    buffer);
	census_answer_encode(&(struct census_answer){.key = {"web", "o1", 1}, .body = BYTES_LITERAL("done")}, buffer);
	census_page_encode(&(struct census_page){.next = random_next(random)}, buffer);
	census_group_encode(&(struct census_group){.profile = "web", .zone = CENSUS_OTHERS, .count = 3}, buffer);
}

const struct fuzz_row fuzz_rows[] = {{reports_read, reports_seed}, {others_read, others_seed}};
const size_t fuzz_row_count = sizeof fuzz_rows / sizeof *fuzz_rows;
