/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/reads/holding.h"

#include "tests/unit/unit.h"

enum {
	TIMEOUT_MS = 1000,
	USE_MS = 200,
	PAUSE_MS = 101,
	FAR_MS = 60,
	ROUND_TRIP_MAX_MS = 100,
	NONCE = 77,
	INDEX = 10,
	REST_MS = 5000
};

static struct holding *holding;
static struct arena arena;
static uint64_t now_ms;

static int setup(void **state)
{
	holding = holding_new(TIMEOUT_MS, NONCE);
	arena_init(&arena);
	now_ms = 5000;
	return 0;
}

static int teardown(void **state)
{
	holding_free(holding);
	arena_fini(&arena);
	return 0;
}

static uint64_t find(const char *directory)
{
	return holding_find(holding, bytes_of_string(directory), INDEX, now_ms);
}

static void grant(struct read_leases request)
{
	for (size_t i = 0; i < request.count; i++)
		request.leases[i].index = INDEX;
	holding_granted(holding, &request, now_ms);
}

/* Reads the directory without a lease, and gets all that is asked for after this time. Returns their number. */
static size_t miss(const char *directory, uint64_t answer_ms)
{
	assert_int_equal(find(directory), 0);
	assert_true(holding_wants(holding));
	struct read_leases request = holding_ask(holding, now_ms, &arena);
	assert_false(holding_wants(holding));
	now_ms += answer_ms;
	grant(request);
	return request.count;
}

static void a_lease_counts_from_its_request_and_needs_its_index(void **state)
{
	uint64_t until_ms = now_ms + USE_MS;
	assert_false(holding_wants(holding));
	assert_int_equal(miss("/a/", 5), 1);
	assert_int_equal(holding_find(holding, BYTES_LITERAL("/a/"), INDEX - 1, now_ms), 0);
	now_ms = until_ms - 1;
	assert_int_equal(find("/a/"), until_ms);
	now_ms++;
	assert_int_equal(find("/a/"), 0);
}

static void a_refused_directory_is_asked_for_only_now_and_then(void **state)
{
	assert_int_equal(find("/a/"), 0);
	assert_int_equal(holding_ask(holding, now_ms, &arena).count, 1);
	now_ms += PAUSE_MS - 1;
	assert_int_equal(find("/a/"), 0);
	assert_false(holding_wants(holding));
	now_ms++;
	assert_int_equal(miss("/a/", 0), 1);
}

static void after_a_rest_one_request_serves_the_whole_path(void **state)
{
	assert_int_equal(miss("/", 0), 1);
	assert_int_equal(miss("/a/", 0), 1);
	assert_int_equal(miss("/a/b/", 0), 1);
	for (int i = 0; i < 5; i++) {
		now_ms += REST_MS;
		assert_int_equal(miss("/", 0), 3);
		assert_int_not_equal(find("/a/"), 0);
		assert_int_not_equal(find("/a/b/"), 0);
	}
}

static void a_directory_that_is_not_read_any_more_is_left_out(void **state)
{
	assert_int_equal(miss("/service/", 0), 1);
	now_ms += REST_MS;
	assert_int_equal(miss("/nginx/", 0), 2);
	now_ms += REST_MS;
	assert_int_equal(miss("/nginx/", 0), 1);
}

static void recalls_in_a_row_do_not_make_a_directory_unused(void **state)
{
	assert_int_equal(miss("/tree/", 0), 1);
	for (int i = 0; i < 2 * HOLDING_UNUSED_MAX; i++) {
		holding_give_up(holding);
		assert_int_equal(miss("/.git/", 1), 2);
	}
}

static void a_grant_that_a_recall_has_overtaken_does_not_count(void **state)
{
	assert_int_equal(miss("/a/", 0), 1);
	assert_int_equal(find("/b/"), 0);
	struct read_leases request = holding_ask(holding, now_ms, &arena);
	struct read_lease_ask returned = holding_give_up(holding);
	assert_int_equal(returned.nonce, NONCE);
	assert_int_equal(returned.number, request.ask.number);
	grant(request);
	assert_int_equal(find("/a/"), 0);
	assert_int_equal(miss("/b/", 0), 2);
	assert_int_not_equal(find("/b/"), 0);
}

static void a_grant_for_an_earlier_start_does_not_count(void **state)
{
	assert_int_equal(find("/a/"), 0);
	struct read_leases request = holding_ask(holding, now_ms, &arena);
	request.ask.nonce++;
	grant(request);
	assert_int_equal(find("/a/"), 0);
}

static void a_member_that_is_too_far_away_asks_for_nothing_until_it_is_near(void **state)
{
	for (int i = 0; i < HOLDING_SLOW_MAX; i++, now_ms += REST_MS)
		assert_int_equal(miss("/a/", ROUND_TRIP_MAX_MS + 1), 1);
	for (int i = HOLDING_SLOW_MAX; i < HOLDING_LACK_ANSWERS; i++, now_ms += REST_MS) {
		assert_int_equal(holding_lack(holding, now_ms), 0);
		assert_int_equal(miss("/a/", ROUND_TRIP_MAX_MS + 1), 0);
	}
	assert_int_equal(holding_lack(holding, now_ms), ROUND_TRIP_MAX_MS + 1);
	assert_int_equal(holding_lack(holding, now_ms + (uint64_t)HOLDING_LACK_REPORT_TIMEOUTS * TIMEOUT_MS), 0);
	assert_int_equal(miss("/a/", ROUND_TRIP_MAX_MS), 0);
	assert_int_equal(holding_lack(holding, now_ms), 0);
	now_ms += REST_MS;
	assert_int_equal(miss("/a/", ROUND_TRIP_MAX_MS), 1);
}

static void withheld_leases_are_reported_only_after_longer_than_one_bar(void **state)
{
	for (int i = 0; i <= HOLDING_LACK_WITHHELD_TIMEOUTS; i++, now_ms += TIMEOUT_MS) {
		assert_int_equal(holding_lack(holding, now_ms), 0);
		assert_int_equal(find("/a/"), 0);
		struct read_leases answer = holding_ask(holding, now_ms, &arena);
		answer.is_withheld = true;
		answer.count = 0;
		grant(answer);
	}
	assert_int_equal(holding_lack(holding, now_ms), 1);
}

/* Reads below the root for longer than one bar. Every lease is refused. */
static void read_below_busy_root(uint64_t answer_ms)
{
	for (int i = 0; i <= HOLDING_LACK_WITHHELD_TIMEOUTS; i++, now_ms += TIMEOUT_MS) {
		assert_int_equal(find("/"), 0);
		struct read_leases answer = holding_ask(holding, now_ms, &arena);
		answer.count = 0;
		now_ms += answer_ms;
		grant(answer);
	}
}

static void a_root_without_leases_is_reported_only_by_a_distant_member(void **state)
{
	read_below_busy_root(1);
	assert_int_equal(holding_lack(holding, now_ms), 0);
	read_below_busy_root(FAR_MS);
	assert_int_equal(holding_lack(holding, now_ms), FAR_MS);
	assert_int_equal(miss("/", FAR_MS), 1);
	assert_int_equal(holding_lack(holding, now_ms), 0);
}

/* False: the node does not ask. */
static bool probe(uint64_t answer_ms, bool is_granted)
{
	now_ms += TIMEOUT_MS;
	holding_probe(holding, now_ms);
	if (!holding_wants(holding))
		return false;
	struct read_leases answer = holding_ask(holding, now_ms, &arena);
	answer.count = is_granted ? answer.count : 0;
	now_ms += answer_ms;
	grant(answer);
	return true;
}

static void a_report_ends_with_its_cause_even_if_nothing_is_read(void **state)
{
	const uint64_t causes_ms[] = {ROUND_TRIP_MAX_MS + 1, FAR_MS};
	for (size_t cause = 0; cause < 2; cause++) {
		read_below_busy_root(causes_ms[cause]);
		for (int i = 0; i < 2 * HOLDING_UNUSED_MAX; i++)
			assert_true(probe(causes_ms[cause], false));
		assert_int_equal(holding_lack(holding, now_ms), causes_ms[cause]);
		assert_true(probe(FAR_MS, true));
		assert_int_equal(holding_lack(holding, now_ms), 0);
		assert_false(probe(FAR_MS, true));
	}
}

static void probes_do_not_prolong_a_report(void **state)
{
	read_below_busy_root(FAR_MS);
	for (int i = 0; probe(FAR_MS, false); i++)
		assert_true(i < HOLDING_LACK_REPORT_TIMEOUTS);
	assert_int_equal(holding_lack(holding, now_ms), 0);
}

static void a_lease_that_is_used_in_its_second_half_is_renewed_once(void **state)
{
	assert_int_equal(miss("/a/", 0), 1);
	now_ms += REST_MS;
	assert_int_equal(miss("/a/", 0), 1);
	now_ms += USE_MS / 2 - 1;
	assert_int_not_equal(find("/a/"), 0);
	assert_false(holding_wants(holding));
	now_ms++;
	for (int i = 0; i < 2; i++) {
		assert_int_not_equal(find("/a/"), 0);
		assert_int_equal(holding_take_renewal(holding), i == 0);
	}
	grant(holding_ask(holding, now_ms, &arena));
	assert_int_equal(find("/a/"), now_ms + USE_MS);
}

static void only_a_distant_member_gets_a_subtree_and_only_until_it_has_the_directories(void **state)
{
	assert_int_equal(miss("/", FAR_MS), 1);
	assert_int_equal(find("/a/"), 0);
	grant(holding_ask(holding, now_ms, &arena)); /* so the member is near from now on */
	assert_int_not_equal(find("/a/b/c/file"), 0);
	assert_int_equal(find("/b/"), 0);
	now_ms += REST_MS;
	assert_int_equal(miss("/", 0), 4);
	assert_int_not_equal(find("/a/b/c/"), 0);
	assert_int_equal(find("/a/b/"), 0);
	assert_int_equal(miss("/c/", 0), 2);
	assert_int_equal(find("/c/d/"), 0);
}

static void a_walk_that_has_paused_gets_its_subtree_again(void **state)
{
	assert_int_equal(miss("/", FAR_MS), 1);
	assert_int_not_equal(miss("/a/", FAR_MS), 0);
	now_ms += USE_MS;
	assert_int_not_equal(miss("/a/b/", FAR_MS), 0);
	assert_int_not_equal(find("/a/c/"), 0);
}

static void an_excluded_file_is_not_covered_until_that_lease_has_expired(void **state)
{
	struct bytes key = BYTES_LITERAL("/a/busy");
	assert_int_equal(find("/a/"), 0);
	struct read_leases answer = holding_ask(holding, now_ms, &arena);
	answer.excluded = &key;
	answer.excluded_count = 1;
	holding_exclude(holding, &answer, now_ms);
	grant(answer);
	now_ms += USE_MS - 1;
	assert_int_not_equal(find("/a/quiet"), 0);
	grant(holding_ask(holding, now_ms, &arena));
	assert_int_equal(find("/a/busy"), 0);
	now_ms++;
	assert_int_not_equal(find("/a/busy"), 0);
}

static void a_node_that_stops_asks_for_nothing(void **state)
{
	assert_int_equal(find("/a/"), 0);
	holding_close(holding);
	assert_int_equal(holding_ask(holding, now_ms, &arena).count, 0);
	assert_int_equal(find("/b/"), 0);
	assert_false(holding_wants(holding));
}

static void requests_are_bounded_and_make_room_for_new_directories(void **state)
{
	for (int i = 0; i < HOLDING_DIRECTORIES_MAX; i++)
		assert_int_equal(find(arena_format(&arena, "/%05d/", i)), 0);
	for (int i = 0; i < 2 * HOLDING_UNUSED_MAX && find("/new/") == 0; i++) {
		now_ms += REST_MS;
		assert_in_range(miss("/new/", 0), 0, READ_LEASE_ASK_MAX);
	}
	assert_int_not_equal(find("/new/"), 0);
	for (int i = 0; i < READ_LEASE_ASK_MAX; i++)
		assert_int_equal(find(arena_format(&arena, "%0*d/", READ_LEASE_KEY_BYTES_MAX - 1, i)), 0);
	assert_int_equal(holding_ask(holding, now_ms, &arena).count,
	                 READ_LEASE_ASK_BYTES_MAX / READ_LEASE_KEY_BYTES_MAX);
}

static void a_suspended_lease_is_used_again_after_the_last_change_and_only_for_later_states(void **state)
{
	struct bytes key = BYTES_LITERAL("/a/file");
	const struct suspension suspension = {&key, 1};
	holding_suspend(holding, &suspension);
	holding_suspend(holding, &suspension);
	miss("/a/", 1);
	miss("/b/", 1);
	assert_int_equal(find("/a/"), 0); /* although the grant came during the suspension */
	assert_int_not_equal(find("/b/"), 0);
	holding_resume(holding, &suspension, INDEX);
	assert_int_equal(find("/a/"), 0);
	holding_resume(holding, &suspension, INDEX + 1);
	assert_int_equal(find("/a/"), 0);
	assert_int_not_equal(holding_find(holding, key, INDEX + 1, now_ms), 0);
}

static void a_change_in_doubt_ends_the_leases_that_it_spares(void **state)
{
	struct bytes key = BYTES_LITERAL("/a/file");
	const struct suspension suspension = {&key, 1};
	find("/a/");
	const struct read_leases request = holding_ask(holding, now_ms, &arena);
	holding_suspend(holding, &suspension);
	holding_resume(holding, &suspension, HOLDING_IN_DOUBT);
	grant(request);
	assert_int_equal(miss("/a/", 1), 1);
	assert_int_not_equal(find("/a/"), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(a_lease_counts_from_its_request_and_needs_its_index),
	    TEST(a_refused_directory_is_asked_for_only_now_and_then),
	    TEST(after_a_rest_one_request_serves_the_whole_path),
	    TEST(a_directory_that_is_not_read_any_more_is_left_out),
	    TEST(recalls_in_a_row_do_not_make_a_directory_unused),
	    TEST(a_grant_that_a_recall_has_overtaken_does_not_count),
	    TEST(a_grant_for_an_earlier_start_does_not_count),
	    TEST(a_member_that_is_too_far_away_asks_for_nothing_until_it_is_near),
	    TEST(a_node_that_stops_asks_for_nothing),
	    TEST(requests_are_bounded_and_make_room_for_new_directories),
	    TEST(withheld_leases_are_reported_only_after_longer_than_one_bar),
	    TEST(a_root_without_leases_is_reported_only_by_a_distant_member),
	    TEST(a_report_ends_with_its_cause_even_if_nothing_is_read),
	    TEST(probes_do_not_prolong_a_report),
	    TEST(a_lease_that_is_used_in_its_second_half_is_renewed_once),
	    TEST(only_a_distant_member_gets_a_subtree_and_only_until_it_has_the_directories),
	    TEST(a_walk_that_has_paused_gets_its_subtree_again),
	    TEST(an_excluded_file_is_not_covered_until_that_lease_has_expired),
	    TEST(a_suspended_lease_is_used_again_after_the_last_change_and_only_for_later_states),
	    TEST(a_change_in_doubt_ends_the_leases_that_it_spares),
	};
	return UNIT_RUN(tests);
}
