/* SPDX-License-Identifier: Apache-2.0 */
/* Messages that no honest daemon sends. tests/mount/observers/ has the rest. */
#include "replica/upstream/upstream.h"

#include "tests/unit/unit.h"

enum { READER = 1, WRITER, QUESTION };

/* Returns how many of a report, a list of groups and an answer have counted. */
static int believed_of(uint64_t member)
{
	static struct upstream upstream;
	static struct replica replica = {.upstream = &upstream};
	struct counting *counting = &upstream.counting;
	const struct census_key key = {"web", "o1", 1};
	AUTO_BUFFER struct buffer report;
	AUTO_BUFFER struct buffer answer;
	buffer_init(&report, CENSUS_RECORD_BYTES_MAX);
	buffer_init(&answer, CENSUS_RECORD_BYTES_MAX);
	census_report_encode(&(struct census_report){.key = key}, &report);
	census_answer_encode(&(struct census_answer){QUESTION, 0, key, BYTES_LITERAL("done")}, &answer);
	replica.readers = readers_new();
	readers_name(replica.readers, &(struct kv_member){.id = READER, .reads_only = true}, 1);
	counting_init(counting);
	const struct poll *poll = polls_open(&counting->polls, WRITER, &(struct census_question){.id = 1}, QUESTION, 1);

	const struct replica_inquiry told[] = {
	    {.member = member, .topic = REPLICA_TOPIC_REPORTS, .body = buffer_bytes(&report)},
	    {.member = member, .topic = REPLICA_TOPIC_GROUPS, .is_reply = true, .body = BYTES_LITERAL("groups")},
	    {.member = member, .topic = REPLICA_TOPIC_ANSWERS, .body = buffer_bytes(&answer)},
	};
	for (size_t at = 0; at < sizeof told / sizeof *told; at++)
		counting_heard_member(&replica, &told[at]);

	int count =
	    (census_stats(counting->table).observers != 0) + (counting->groups.size != 0) + (poll->answers.count != 0);
	counting_fini(counting);
	readers_free(replica.readers);
	return count;
}

static void nothing_that_a_reader_tells_counts(void **state)
{
	assert_int_equal(believed_of(WRITER), 3);
	assert_int_equal(believed_of(READER), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(nothing_that_a_reader_tells_counts)};
	return UNIT_RUN(tests);
}
