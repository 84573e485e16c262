/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/health/digest.h"

#include <string.h>

#include "base/clock.h"
#include "base/proto.h"
#include "replica/node/node.h"
#include "tests/unit/unit.h"

enum { LEARNERS = 250, ROUND_MS = 250 };

static struct digests *digests;
static struct arena arena;
static Peer__Status status;
static uint64_t now_ns;

static struct digest_batch hear(uint64_t member)
{
	const struct digest_status heard = {.member = member, .heard_ns = now_ns, .status = &status};
	return digests_heard(digests, &heard, &arena);
}

static void hear_from(uint64_t first)
{
	for (uint64_t member = first; member <= LEARNERS; member++)
		assert_int_equal(hear(member).count, 0);
}

static struct digest_round next_round(void)
{
	now_ns += ROUND_MS * CLOCK_NS_PER_MS;
	return digests_round(digests, now_ns, &arena);
}

/* The learners 1 to LEARNERS subscribe, and have the whole table. */
static int given_subscribers(void **state)
{
	digests = digests_new();
	peer__status__init(&status);
	status.wants_digests = true;
	hear_from(1);
	return next_round().whole.count != LEARNERS;
}

static int clean_up(void **state)
{
	digests_free(digests);
	arena_fini(&arena);
	arena_init(&arena);
	return 0;
}

static void a_subscriber_gets_fifty_statuses_a_second_and_none_expires(void **state)
{
	size_t entries = 0;
	for (size_t ms = 0; ms < 10000; ms += ROUND_MS) {
		status.applied++;
		hear_from(1);
		const struct digest_round round = next_round();
		assert_int_equal(round.whole.count, 0);
		assert_int_equal(round.news.count, round.news.digest.n_entries != 0 ? LEARNERS : 0);
		for (size_t i = 0; i < round.news.digest.n_entries; i++, entries++) {
			const Peer__DigestEntry *entry = round.news.digest.entries[i];
			assert_int_equal(entry->valid_ms, 5000 + DIGEST_GRACE_MS);
			assert_int_equal(digest_entry_status(entry, &arena)->applied, status.applied);
		}
	}
	assert_int_equal(entries, 500);
}

static void assert_whole_goes_to(uint64_t member)
{
	const struct digest_batch whole = next_round().whole;
	assert_int_equal(whole.count, 1);
	assert_int_equal(whole.to[0], member);
	assert_int_equal(whole.digest.n_entries, LEARNERS);
}

static void the_whole_table_follows_a_loss_a_new_subscription_and_a_restart(void **state)
{
	digests_lost(digests, 5);
	assert_whole_goes_to(5);
	status.wants_digests = false;
	hear(6);
	assert_int_equal(next_round().whole.count, 0);
	status.wants_digests = true;
	hear(6);
	assert_whole_goes_to(6);
	status.started_ns++;
	hear(7);
	assert_whole_goes_to(7);
}

static void silence_and_its_end_are_news_at_once(void **state)
{
	now_ns += REPORT_FRESH_MS * CLOCK_NS_PER_MS;
	hear_from(2);
	struct digest_batch news = next_round().news;
	assert_int_equal(news.count, LEARNERS - 1);
	assert_int_equal(news.digest.n_entries, 1);
	assert_int_equal(news.digest.entries[0]->valid_ms, 0);
	assert_int_equal(next_round().news.count, 0);
	hear(1);
	news = next_round().news;
	assert_int_equal(news.digest.n_entries, 1);
	assert_int_not_equal(news.digest.entries[0]->valid_ms, 0);
}

static void closes_go_at_once_until_their_budget_is_spent(void **state)
{
	static uint64_t files[REPLICA_WRITING_MAX];
	Peer__Writing writing = {.base = PROTO_BASE(peer__writing), .files = files};
	status.writing = &writing;
	status.is_urgent = true;
	assert_int_equal(hear(1).digest.n_entries, 1);
	writing.n_files = REPLICA_WRITING_MAX;
	assert_int_equal(hear(1).count, LEARNERS - 1);
	assert_int_equal(hear(2).count, 0);
	assert_int_equal(next_round().news.digest.n_entries, 2);
	assert_int_equal(hear(2).count, LEARNERS - 1);
}

static void a_learner_cannot_make_its_entry_large_or_name_a_leader(void **state)
{
	static char text[10000];
	memset(text, 'x', sizeof text - 1);
	ProtobufCMessageUnknownField unknown = {.tag = 999, .len = sizeof text, .data = (uint8_t *)text};
	Peer__Vitals vitals = PEER__VITALS__INIT;
	Peer__Census census = PEER__CENSUS__INIT;
	status.base.n_unknown_fields = census.base.n_unknown_fields = vitals.base.n_unknown_fields = 1;
	status.base.unknown_fields = census.base.unknown_fields = vitals.base.unknown_fields = &unknown;
	status.census = &census;
	status.vitals = &vitals;
	status.version = text;
	status.leader = 1;
	hear(LEARNERS + 1);
	const Peer__DigestEntry *entry = next_round().news.digest.entries[0];
	assert_in_range(entry->status.len, 1, 100);
	assert_int_equal(digest_entry_status(entry, &arena)->leader, 0);
}

static void voters_and_removed_members_leave_the_table(void **state)
{
	struct raft_member members[] = {{.id = 1, .voter = true}, {.id = 2}};
	digests_keep(digests, &(struct raft_config){.members = members, .count = 2});
	digests_lost(digests, 2);
	const struct digest_batch whole = next_round().whole;
	assert_int_equal(whole.digest.n_entries, 1);
	assert_int_equal(whole.digest.entries[0]->member, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(a_subscriber_gets_fifty_statuses_a_second_and_none_expires,
	                                    given_subscribers, clean_up),
	    cmocka_unit_test_setup_teardown(the_whole_table_follows_a_loss_a_new_subscription_and_a_restart,
	                                    given_subscribers, clean_up),
	    cmocka_unit_test_setup_teardown(silence_and_its_end_are_news_at_once, given_subscribers, clean_up),
	    cmocka_unit_test_setup_teardown(closes_go_at_once_until_their_budget_is_spent, given_subscribers, clean_up),
	    cmocka_unit_test_setup_teardown(a_learner_cannot_make_its_entry_large_or_name_a_leader, given_subscribers,
	                                    clean_up),
	    cmocka_unit_test_setup_teardown(voters_and_removed_members_leave_the_table, given_subscribers, clean_up),
	};
	return UNIT_RUN(tests);
}
