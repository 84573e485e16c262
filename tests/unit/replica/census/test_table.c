/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/census/census.h"

#include <string.h>

#include "tests/unit/unit.h"

enum { TTL_MS = 60000, LINK = 1, OTHER_LINK = 2 };

static struct arena arena;

static struct census *table_new(uint64_t seed)
{
	struct census *table = census_new(seed);
	census_set_ttl(table, TTL_MS);
	return table;
}

static void table_free(struct census *table)
{
	census_free(table);
	arena_fini(&arena);
	arena_init(&arena);
}

static struct census_report report_of(const char *profile, size_t number)
{
	return (struct census_report){.key = {profile, arena_format(&arena, "o%zu", number), 7},
	                              .zone = "",
	                              .address = "10.0.0.1",
	                              .upstream = "n1",
	                              .run = 1,
	                              .sequence = 1,
	                              .valid_ms = CENSUS_SILENCE_MS};
}

static enum census_outcome hear(struct census *table, struct census_report report)
{
	return census_hear(table, &report, LINK);
}

static size_t groups_at(struct census *table, int64_t now_ms, const struct census_group **ret_groups)
{
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, CENSUS_BATCH_BYTES);
	census_set_time(table, now_ms);
	census_expire(table);
	census_sum(table, &buffer);
	return census_groups_decode(buffer_bytes(&buffer), &arena, ret_groups);
}

/* "web 3-1+ ": three, of which one is gone, and more that are not counted. */
static const char *sums_at(struct census *table, int64_t now_ms)
{
	const struct census_group *group;
	const char *all = "";
	for (size_t left = groups_at(table, now_ms, &group); left-- > 0; group++)
		all = arena_format(&arena, "%s%s %u-%u%s ", all, group->profile, group->count,
		                   group->flagged[CENSUS_GONE], group->overflows ? "+" : "");
	return all;
}

static size_t pass_news(struct census *from, struct census *to)
{
	size_t count = 0;
	AUTO_BUFFER struct buffer batch;
	buffer_init(&batch, CENSUS_BATCH_BYTES_MAX);
	for (; census_take_news(from, &batch); buffer_clear(&batch)) {
		struct cursor cursor = cursor_over(buffer_bytes(&batch));
		for (struct census_report report; census_report_decode(&cursor, &arena, &report); count++)
			census_merge(to, &report);
	}
	return count;
}

static void a_silent_observer_is_gone_and_then_forgotten(void **state)
{
	struct census *table = table_new(1);
	struct census_report report = report_of("web", 1);
	hear(table, report);
	assert_string_equal(sums_at(table, CENSUS_SILENCE_MS - 1), "web 1-0 ");
	assert_string_equal(sums_at(table, CENSUS_SILENCE_MS), "web 1-1 ");
	assert_string_equal(sums_at(table, CENSUS_SILENCE_MS + TTL_MS - 1), "web 1-1 ");
	assert_string_equal(sums_at(table, CENSUS_SILENCE_MS + TTL_MS), "");
	report.silent_ms = CENSUS_SILENCE_MS + TTL_MS;
	assert_int_equal(census_merge(table, &report), CENSUS_IGNORED);
	table_free(table);
}

static void the_late_word_of_a_former_upstream_does_not_count(void **state)
{
	struct census *former = table_new(1), *table = table_new(2);
	struct census_report report = report_of("web", 1);
	hear(former, report);
	report.sequence++;
	hear(table, report);
	census_leave(former, &report.key, LINK);
	census_leave(table, &report.key, OTHER_LINK);
	assert_int_equal(pass_news(former, table), 1);
	assert_string_equal(sums_at(former, CENSUS_MOVE_MS), "web 1-1 ");
	assert_string_equal(sums_at(table, CENSUS_MOVE_MS), "web 1-0 ");
	census_free(former);
	table_free(table);
}

static void a_restart_begins_a_new_sequence(void **state)
{
	struct census *table = table_new(1);
	struct census_report old = report_of("web", 1), restarted = old;
	old.sequence = 99;
	old.silent_ms = CENSUS_SILENCE_MS;
	restarted.run++;
	hear(table, old);
	assert_int_equal(hear(table, restarted), CENSUS_UPDATED);
	assert_int_equal(hear(table, old), CENSUS_IGNORED);
	table_free(table);
}

static void only_a_later_start_at_the_same_address_replaces_a_machine(void **state)
{
	struct census *table = table_new(1);
	struct census_report report = report_of("web", 1), elsewhere = report, beside = report;
	hear(table, report);
	census_set_time(table, CENSUS_SILENCE_MS);
	elsewhere.key.id = 8;
	elsewhere.address = "10.0.0.2";
	beside.key.id = 9;
	beside.up_ms = CENSUS_SILENCE_MS + 1;
	hear(table, elsewhere);
	hear(table, beside);
	assert_string_equal(sums_at(table, CENSUS_SILENCE_MS), "web 3-1 ");
	report.key.id = 10;
	hear(table, report);
	assert_string_equal(sums_at(table, CENSUS_SILENCE_MS), "web 3-0 ");
	table_free(table);
}

static void the_restart_of_a_namesake_replaces_no_machine(void **state)
{
	struct census *table = table_new(1);
	struct census_report report = report_of("web", 1), beside = report;
	hear(table, report);
	census_set_time(table, 1000);
	beside.key.id++;
	hear(table, beside);
	census_set_time(table, 2000);
	census_leave(table, &report.key, LINK);
	census_set_time(table, CENSUS_REPORT_MS);
	beside.run++;
	hear(table, beside);
	assert_string_equal(sums_at(table, CENSUS_REPORT_MS), "web 2-1 ");
	table_free(table);
}

static void only_ephemeral_observers_expire(void **state)
{
	struct census *table = table_new(1), *successor = table_new(2);
	struct census_report survivor = report_of("web", 0), temporary = report_of("web", 9);
	int64_t late_ms = CENSUS_SILENCE_MS + TTL_MS;
	census_set_keeps_missing(table, true);
	census_set_keeps_missing(successor, true);
	for (size_t at = 0; at < 3; at++)
		hear(table, report_of("web", at));
	temporary.flags = CENSUS_EPHEMERAL;
	hear(table, temporary);
	census_set_time(table, late_ms);
	survivor.sequence++;
	hear(table, survivor);
	assert_string_equal(sums_at(table, late_ms), "web 3-2 ");
	pass_news(table, successor);
	assert_string_equal(sums_at(successor, 0), "web 3-2 ");
	hear(table, temporary);
	assert_string_equal(sums_at(table, late_ms), "web 4-2 ");
	hear(table, report_of("web", 3));
	assert_string_equal(sums_at(table, late_ms), "web 5-2 ");
	census_set_keeps_missing(successor, false);
	assert_string_equal(sums_at(successor, 0), "web 1-0 ");
	census_free(successor);
	table_free(table);
}

enum { FLEET = 10, STEP_MS = 2 * (CENSUS_SILENCE_MS + TTL_MS) };

/* At that step, the observers from `first` up to `end` report. */
static const char *fleet_at(struct census *table, int64_t step, size_t first, size_t end)
{
	census_set_keeps_missing(table, true);
	census_set_time(table, step * STEP_MS);
	for (size_t at = first; at < end; at++) {
		struct census_report report = report_of("web", at);
		report.sequence = (uint64_t)step + 1;
		hear(table, report);
	}
	return sums_at(table, step * STEP_MS);
}

static void a_lost_observer_counts_until_it_is_forgotten(void **state)
{
	struct census *table = table_new(1), *successor = table_new(2);
	const struct census_report lost = report_of("web", 0);
	fleet_at(table, 0, 0, FLEET);
	assert_string_equal(fleet_at(table, 100000, 1, FLEET), "web 10-1 ");
	assert_string_equal(fleet_at(table, 100001, 1, FLEET + 1), "web 11-1 "); /* a new machine replaces nobody */
	census_set_keeps_missing(successor, true);
	pass_news(table, successor);
	assert_string_equal(sums_at(successor, 0), "web 11-1 ");
	census_forget(table, &lost.key);
	pass_news(table, successor);
	assert_string_equal(sums_at(successor, 0), "web 10-0 ");
	census_free(successor);
	table_free(table);
}

static void only_forgotten_observers_make_room(void **state)
{
	struct census *table = table_new(1);
	const struct census_report retired = report_of("web", 1), added = report_of("web", CENSUS_OBSERVERS_MAX);
	fleet_at(table, 0, 0, CENSUS_OBSERVERS_MAX);
	fleet_at(table, 1, 2, CENSUS_OBSERVERS_MAX);
	assert_int_equal(hear(table, added), CENSUS_REFUSED);
	census_forget(table, &retired.key);
	assert_int_equal(hear(table, added), CENSUS_ADDED);
	assert_string_equal(sums_at(table, STEP_MS), "web 32768-1+ ");
	table_free(table);
}

static void a_voter_that_was_away_does_not_bring_back_the_forgotten(void **state)
{
	struct census *table = table_new(1);
	struct census_report report = report_of("web", 1);
	census_set_keeps_missing(table, true);
	hear(table, report);
	census_set_time(table, CENSUS_SILENCE_MS);
	census_forget(table, &report.key);
	report.silent_ms = INT64_C(10) * TTL_MS;
	assert_string_equal(sums_at(table, report.silent_ms), "");
	assert_int_equal(census_merge(table, &report), CENSUS_IGNORED);
	table_free(table);
}

static void a_refused_ephemeral_observer_still_expires(void **state)
{
	struct census *table = table_new(1);
	struct census_report report = report_of("web", 1), refusal = report;
	census_set_keeps_missing(table, true);
	report.flags = CENSUS_EPHEMERAL;
	hear(table, report);
	refusal.run++;
	refusal.up_ms = CENSUS_SPAN_MS_MAX;
	refusal.flags = CENSUS_BIT(CENSUS_NO_PROFILE);
	assert_int_equal(hear(table, refusal), CENSUS_UPDATED);
	assert_string_equal(sums_at(table, CENSUS_SILENCE_MS + TTL_MS), "");
	table_free(table);
}

static void a_sign_off_lasts_until_the_next_start(void **state)
{
	struct census *relay = table_new(1), *table = table_new(2);
	struct census_report report = report_of("web", 1), leaving = report;
	hear(table, report);
	leaving.run++;
	leaving.flags = CENSUS_EPHEMERAL | CENSUS_SIGNED_OFF;
	hear(relay, leaving);
	pass_news(relay, table);
	report.silent_ms = 1;
	assert_int_equal(hear(table, report), CENSUS_IGNORED);
	assert_string_equal(sums_at(table, 10), "");
	hear(table, report);
	assert_string_equal(sums_at(table, 10), "web 1-0 ");
	census_free(relay);
	table_free(table);
}

static void of_two_running_clones_the_earlier_one_is_told(void **state)
{
	struct census *table = table_new(1), *voter = table_new(2);
	struct census_report first = report_of("web", 1), second = first;
	const struct census_group *group;
	uint64_t runs[CENSUS_DISPLACED_MAX];
	hear(table, first);
	census_set_time(table, 1000);
	second.run++;
	hear(table, second);
	pass_news(table, voter);
	assert_true(census_take_displaced(table, runs) == 1 && runs[0] == first.run);
	assert_true(groups_at(table, CENSUS_REPORT_MS, &group) == 1 && group->flagged[CENSUS_CLONED] == 0);
	first.up_ms = CENSUS_REPORT_MS;
	assert_int_equal(hear(table, first), CENSUS_IGNORED);
	assert_true(census_take_displaced(table, runs) == 1 && runs[0] == first.run);
	pass_news(table, voter);
	assert_true(groups_at(voter, 0, &group) == 1 && group->flagged[CENSUS_CLONED] == 1);
	census_free(voter);
	table_free(table);
}

static void a_restart_at_another_address_is_no_clone(void **state)
{
	struct census *table = table_new(1);
	struct census_report report = report_of("web", 1), restarted = report;
	const struct census_group *group;
	uint64_t runs[CENSUS_DISPLACED_MAX];
	hear(table, report);
	census_leave(table, &report.key, LINK);
	census_set_time(table, 1000);
	restarted.run++;
	restarted.address = "10.0.0.2";
	hear(table, restarted);
	assert_int_equal(census_take_displaced(table, runs), 0);
	report.up_ms = 900; /* its last report arrives late */
	assert_int_equal(hear(table, report), CENSUS_IGNORED);
	assert_true(groups_at(table, 1000, &group) == 1 && group->count == 1 && group->flagged[CENSUS_CLONED] == 0);
	table_free(table);
}

static void a_talkative_observer_causes_no_more_messages(void **state)
{
	struct census *table = table_new(1), *voter = table_new(2);
	struct census_report report = report_of("web", 1);
	size_t answers = 0;
	for (; report.sequence < 1000; report.sequence++) {
		hear(table, report);
		census_grant_answer(table);
	}
	for (size_t at = 0; at < 1000; at++)
		answers += census_spend_answer(table, &report.key);
	assert_int_equal(answers, CENSUS_CREDIT_MAX);
	assert_int_equal(pass_news(table, voter), 1);
	assert_int_equal(pass_news(voter, table), 0);
	census_free(voter);
	table_free(table);
}

static void a_full_table_refuses_only_the_largest_profile(void **state)
{
	struct census *table = table_new(1), *voter = table_new(2);
	for (size_t at = 0; at < CENSUS_OBSERVERS_MAX; at++)
		assert_int_equal(hear(table, report_of("web", at)), CENSUS_ADDED);
	assert_string_equal(sums_at(table, 0), "web 32768-0 ");
	for (size_t at = 0; at < 10000; at++)
		assert_int_equal(hear(table, report_of("db", at)), CENSUS_ADDED);
	assert_string_equal(sums_at(table, 0), "db 10000-0 web 22768-0+ ");
	for (size_t at = 0; at < CENSUS_OBSERVERS_MAX; at++)
		assert_int_equal(hear(table, report_of("web", CENSUS_OBSERVERS_MAX + at)), CENSUS_REFUSED);
	pass_news(table, voter);
	assert_string_equal(sums_at(voter, 0), "db 10000-0 web 22768-0+ ");
	assert_string_equal(sums_at(voter, CENSUS_SILENCE_MS + TTL_MS), "");
	census_free(voter);
	table_free(table);
}

static void many_zones_and_profiles_share_groups(void **state)
{
	struct census *table = table_new(1);
	const struct census_group *groups;
	size_t sum = 0;
	for (size_t at = 0; at < 1000; at++) {
		struct census_report report = report_of(at < 3 ? "web" : "bad", at);
		report.zone = report.key.name;
		hear(table, report);
	}
	size_t count = groups_at(table, 0, &groups);
	assert_string_equal(groups[count - 4].zone, CENSUS_OTHERS);
	assert_string_equal(groups[count - 1].zone, "o2");
	for (size_t at = 0; at < 1000; at++)
		hear(table, report_of(arena_format(&arena, "%064zu", at), 0));
	for (count = groups_at(table, 0, &groups); count-- > 0;)
		sum += groups[count].count;
	assert_int_equal(sum, 2000);
	table_free(table);
}

static void a_walk_continues_only_in_its_own_table(void **state)
{
	struct census *table = table_new(1), *other = table_new(2);
	struct census_walk walk;
	struct census_report report = {0};
	hear(table, report_of("web", 1));
	hear(table, report_of("web", 2));
	assert_true(census_walk_begin(table, 0, &walk) && census_walk_next(&walk, &report));
	assert_false(census_walk_begin(other, walk.place, &walk));
	assert_true(census_walk_begin(table, walk.place, &walk) && census_walk_next(&walk, &report));
	assert_string_equal(report.key.name, "o2");
	census_free(other);
	table_free(table);
}

static void a_group_of_an_older_member_lacks_the_last_counts(void **state)
{
	AUTO_ARENA struct arena own = {0};
	struct census_group group;
	struct cursor cursor = cursor_over(BYTES_LITERAL("\24\3web\0\2\0\0\0\0\0\0\0\0\0\0\0\0\0\2"));
	assert_true(census_group_decode(&cursor, &own, &group));
	assert_int_equal(group.flagged[CENSUS_UNSERVED], 2);
	assert_int_equal(group.flagged[CENSUS_SYNC_BEHIND], 0);
}

static struct tls_revocations lists_of(struct tls_ca_revocations ca)
{
	return (struct tls_revocations){.is_known = true, .count = 1, .cas = {ca}};
}

/* Whether a voter flags a relay that has these lists, after its report has passed through another node. */
static bool relay_is_flagged(const struct tls_revocations *own, const struct tls_revocations *of_members)
{
	struct census *table = table_new(1);
	struct census_report report = report_of("site", 1);
	const struct census_group *group;
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, CENSUS_RECORD_BYTES_MAX);
	report.is_relay = true;
	report.revision = 1;
	report.revocations = own;
	census_report_encode(&report, &buffer);
	struct cursor cursor = cursor_over(buffer_bytes(&buffer));
	assert_true(census_report_decode(&cursor, &arena, &report));
	hear(table, report);
	census_compare_crls(table, 0, of_members);
	assert_int_equal(groups_at(table, 0, &group), 1);
	bool is_flagged = group->flagged[CENSUS_CRL_MISSING] != 0;
	census_set_time(table, CENSUS_SILENCE_MS);
	assert_int_equal(census_compare_crls(table, 0, of_members).count, 0); /* a relay that is gone is no reference */
	table_free(table);
	return is_flagged;
}

static void a_relay_needs_the_revocations_of_the_latest_list(void **state)
{
	const struct tls_ca_revocations latest = {.ca = 1, .count = 2, .issued_s = 100, .digest = 22};
	const struct {
		const char *what;
		struct tls_ca_revocations own;
		bool is_flagged;
	} rows[] = {
	    {"no list", {.ca = 1}, true},
	    {"an older list", {.ca = 1, .count = 1, .issued_s = 50, .digest = 11}, true},
	    {"an older list of the same length", {.ca = 1, .count = 2, .issued_s = 50, .digest = 33}, true},
	    {"a shorter list from the same second", {.ca = 1, .count = 1, .issued_s = 100, .digest = 33}, true},
	    {"the same entries before a reissue", {.ca = 1, .count = 2, .issued_s = 50, .digest = 22}, false},
	    {"a newer list without expired entries", {.ca = 1, .count = 1, .issued_s = 200, .digest = 11}, false},
	    {"another CA", {.ca = 2}, false},
	    {"the same CA for clients only", {.is_for_clients = true, .ca = 1}, false},
	};
	struct tls_revocations of_members = lists_of(latest);
	for (size_t at = 0; at < sizeof rows / sizeof *rows; at++) {
		const struct tls_revocations own = lists_of(rows[at].own);
		if (relay_is_flagged(&own, &of_members) != rows[at].is_flagged)
			fail_msg("%s", rows[at].what);
	}
	assert_true(relay_is_flagged(NULL, &of_members)); /* as with 0.3.0 */
	of_members.cas[0].is_for_clients = true;
	assert_false(relay_is_flagged(NULL, &of_members));
	of_members = lists_of((struct tls_ca_revocations){.ca = 1, .issued_s = 100}); /* an empty list */
	assert_false(relay_is_flagged(NULL, &of_members));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_group_of_an_older_member_lacks_the_last_counts),
	    cmocka_unit_test(a_silent_observer_is_gone_and_then_forgotten),
	    cmocka_unit_test(the_late_word_of_a_former_upstream_does_not_count),
	    cmocka_unit_test(a_restart_begins_a_new_sequence),
	    cmocka_unit_test(only_a_later_start_at_the_same_address_replaces_a_machine),
	    cmocka_unit_test(the_restart_of_a_namesake_replaces_no_machine),
	    cmocka_unit_test(only_ephemeral_observers_expire),
	    cmocka_unit_test(a_lost_observer_counts_until_it_is_forgotten),
	    cmocka_unit_test(only_forgotten_observers_make_room),
	    cmocka_unit_test(a_voter_that_was_away_does_not_bring_back_the_forgotten),
	    cmocka_unit_test(a_refused_ephemeral_observer_still_expires),
	    cmocka_unit_test(a_sign_off_lasts_until_the_next_start),
	    cmocka_unit_test(of_two_running_clones_the_earlier_one_is_told),
	    cmocka_unit_test(a_restart_at_another_address_is_no_clone),
	    cmocka_unit_test(a_talkative_observer_causes_no_more_messages),
	    cmocka_unit_test(a_full_table_refuses_only_the_largest_profile),
	    cmocka_unit_test(many_zones_and_profiles_share_groups),
	    cmocka_unit_test(a_walk_continues_only_in_its_own_table),
	    cmocka_unit_test(a_relay_needs_the_revocations_of_the_latest_list),
	};
	return UNIT_RUN(tests);
}
