/* SPDX-License-Identifier: Apache-2.0 */
/* Cases that are hard to make with real daemons. tests/mount/health/ provokes each finding. */
#include "replica/finding.h"

#include <string.h>

#include "base/clock.h"
#include "replica/health/health.h"
#include "tests/unit/unit.h"

enum { MEMBERS = 5, NOW_S = 1800000000, DAY_S = 24 * 60 * 60 };

/* n1 is asked. */
struct site {
	struct replica_member_status members[MEMBERS];
	struct replica_status status;
};

static void site_init(struct site *site, size_t voters)
{
	static const char *const names[MEMBERS] = {"n1", "n2", "n3", "n4", "n10"};
	for (size_t at = 0; at < MEMBERS; at++)
		site->members[at] = (struct replica_member_status){.id = at + 1,
		                                                   .name = names[at],
		                                                   .version = "0.3.0",
		                                                   .knows = 10,
		                                                   .self = at == 0,
		                                                   .reachable = true,
		                                                   .is_voter = at < voters,
		                                                   .vitals = {.is_known = true, .backup_s = NOW_S}};
	site->status = (struct replica_status){.name = "n1",
	                                       .has_quorum = true,
	                                       .now_ns = NOW_S * (int64_t)CLOCK_NS_PER_S,
	                                       .members = site->members,
	                                       .member_count = MEMBERS};
}

/* "WARN lag n2, WARN lag n3" */
static void assert_findings(const struct site *site, const char *expected)
{
	AUTO_ARENA struct arena arena = {0};
	const struct findings findings = findings_of(&site->status, &arena);
	const char *all = "";
	for (const struct finding *at = findings.all; at < findings.all + findings.count; at++) {
		all =
		    arena_format(&arena, "%s%s%s %s%s%s", all, all[0] != '\0' ? ", " : "",
		                 finding_level_name(at->level), at->name, at->member[0] != '\0' ? " " : "", at->member);
		assert_non_null(at->remedy);
	}
	assert_string_equal(all, expected);
	const char *verdict = finding_level_name(findings.level);
	assert_true(findings.count == 0 ? findings.level == FINDING_OK : strncmp(all, verdict, strlen(verdict)) == 0);
}

static void five_voters_are_at_risk_only_without_two(void **state)
{
	struct site site;
	site_init(&site, 5);
	assert_findings(&site, "");
	site.members[4].reachable = false;
	assert_findings(&site, "WARN voter_down n10");
	site.members[1].vitals.health = HEALTH_DISK_FULL;
	assert_findings(&site, "ERROR member_unhealthy n2, WARN voter_down n10, WARN quorum_at_risk");
}

static void a_single_node_lacks_no_voters(void **state)
{
	struct site site;
	site_init(&site, 1);
	assert_findings(&site, "WARN few_voters");
	site.status.member_count = 1;
	assert_findings(&site, "");
}

static void the_lack_of_a_quorum_is_said_once(void **state)
{
	struct site site;
	site_init(&site, 5);
	site.members[1].vitals.health = HEALTH_NO_LEADER;
	assert_findings(&site, "ERROR member_unhealthy n2");
	site.status.vitals.health = site.members[0].vitals.health = HEALTH_UNANSWERED;
	assert_findings(&site, "ERROR no_quorum");
}

static void a_member_without_a_vote_causes_no_error(void **state)
{
	struct site site;
	site_init(&site, 3);
	site.members[3].reads_only = true;
	site.members[3].vitals = (struct replica_vitals){
	    .is_known = true, .health = UINT32_MAX, .certificate_expiry_s = 1, .quota_bytes = 1};
	site.status.used_bytes = 1000;
	assert_findings(&site, "WARN member_unhealthy n4, WARN certificate_expiry n4");
}

static void of_a_silent_member_only_certificate_and_backup_count(void **state)
{
	struct site site;
	site_init(&site, 3);
	site.members[2].reachable = false;
	site.members[2].vitals.held_files = 1;
	site.members[2].vitals.certificate_expiry_s = NOW_S;
	assert_findings(&site, "ERROR certificate_expiry n3, WARN voter_down n3, WARN quorum_at_risk");
}

static void without_a_voter_nothing_is_known_of_other_learners(void **state)
{
	struct site site;
	site_init(&site, 2);
	site.status.has_quorum = site.members[0].is_voter = site.members[2].reachable = false;
	assert_findings(&site, "ERROR no_quorum, WARN member_down n3");
	site.members[1].reachable = false;
	assert_findings(&site, "ERROR no_quorum, WARN voter_down n2");
}

static bool remedy_has(const struct site *site, const char *name, const char *words)
{
	AUTO_ARENA struct arena arena = {0};
	const struct findings findings = findings_of(&site->status, &arena);
	for (const struct finding *at = findings.all; at < findings.all + findings.count; at++)
		if (strcmp(at->name, name) == 0)
			return strstr(at->remedy, words) != NULL;
	return false;
}

static void the_remedy_for_a_silent_voter_can_work(void **state)
{
	struct site site;
	site_init(&site, 3);
	site.members[1].reachable = false;
	assert_true(remedy_has(&site, "voter_down", "replace it"));
	site.members[2].is_voter = site.status.has_quorum = false;
	assert_true(remedy_has(&site, "voter_down", "without a quorum"));
	site.members[1].vitals.certificate_expiry_s = NOW_S;
	assert_true(remedy_has(&site, "voter_down", "renew"));
	site.members[1].remedy = "give that node a new certificate";
	assert_true(remedy_has(&site, "voter_down", "a new certificate"));
}

static void a_slow_message_is_no_wrong_clock(void **state)
{
	struct site site;
	site_init(&site, 3);
	site.members[1].clock_ahead_ms = -4000;
	assert_findings(&site, "");
	site.members[1].vitals.clock_behind_ms = 3900;
	assert_findings(&site, "WARN clock_skew n2");
	site.members[1].clock_ahead_ms = -999;
	assert_findings(&site, "");
}

static void the_clock_that_differs_from_most_is_wrong(void **state)
{
	struct site site;
	site_init(&site, 3);
	for (size_t at = 1; at < MEMBERS; at++)
		site.members[at].clock_ahead_ms = 7000;
	assert_findings(&site, "WARN clock_skew n1");
}

static void older_programs_are_named_in_the_order_of_people(void **state)
{
	struct site site;
	site_init(&site, 3);
	site.members[4].version = "0.2.10";
	site.members[3].knows = 9;
	assert_findings(&site, "WARN versions n4, WARN versions n10");
}

static void a_working_schedule_may_be_slower_than_weekly(void **state)
{
	struct site site;
	site_init(&site, 3);
	site.status.now_ns += (int64_t)9 * DAY_S * (int64_t)CLOCK_NS_PER_S;
	assert_findings(&site, "WARN backup_old");
	site.members[4].vitals.backup_s = NOW_S + 99 * DAY_S;
	assert_findings(&site, "WARN backup_old");
	site.members[1].vitals.makes_backups = true;
	assert_findings(&site, "");
	site.members[1].vitals.backup_fails = true;
	assert_findings(&site, "WARN backup_failing n2, WARN backup_old");
}

static void a_quota_that_is_exceeded_is_an_error_before_any_alarm(void **state)
{
	struct site site;
	site_init(&site, 3);
	site.members[1].vitals.quota_bytes = 1000;
	site.status.used_bytes = 999;
	assert_findings(&site, "WARN quota");
	site.status.used_bytes = 1150;
	assert_findings(&site, "ERROR quota");
}

static void a_reader_that_is_cut_off_tells_its_own_quota(void **state)
{
	AUTO_ARENA struct arena arena = {0};
	struct site site;
	site_init(&site, 0);
	site.status.member_count = 2;
	site.status.quota_bytes = site.members[0].vitals.quota_bytes = 1000;
	site.members[0].reads_only = site.members[1].is_voter = true;
	assert_int_equal(findings_of(&site.status, &arena).quota_bytes, 0);
	site.members[1].reachable = false;
	assert_int_equal(findings_of(&site.status, &arena).quota_bytes, 1000);
}

static void site_keep_a_year(struct site *site)
{
	site_init(site, 3);
	for (size_t at = 0; at < MEMBERS; at++) {
		site->members[at].vitals.history_ms = UINT64_C(365) * DAY_S * CLOCK_MS_PER_S;
		site->members[at].vitals.history_bytes = 1000;
	}
}

static void a_member_that_would_erase_history_is_named(void **state)
{
	struct site site;
	site_keep_a_year(&site);
	site.members[1].vitals.history_ms--;
	site.members[3].vitals.history_bytes--;
	assert_findings(&site, "WARN history_settings n2, WARN history_settings n4");
	site.members[1].vitals = (struct replica_vitals){.is_known = true}; /* an older program */
	site.members[3].reads_only = true;
	assert_findings(&site, "");
	site.members[0].vitals.history_revisions = 10;
	site.members[2].vitals.history_revisions = 20;
	assert_findings(&site, "WARN history_settings n1");
}

static void a_history_is_short_only_if_a_limit_has_cut_it(void **state)
{
	struct site site;
	site_keep_a_year(&site);
	site.status.history.since_ns = (NOW_S - 91 * DAY_S) * (int64_t)CLOCK_NS_PER_S;
	assert_findings(&site, "");
	site.members[1].vitals.history_is_full = true;
	assert_findings(&site, "WARN history_short");
	site.status.history.since_ns -= DAY_S * (int64_t)CLOCK_NS_PER_S;
	assert_findings(&site, "");
	site.members[2].vitals.history_exceeds_quota = true;
	assert_findings(&site, "WARN history_short");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(five_voters_are_at_risk_only_without_two),
	    cmocka_unit_test(a_single_node_lacks_no_voters),
	    cmocka_unit_test(the_lack_of_a_quorum_is_said_once),
	    cmocka_unit_test(a_member_without_a_vote_causes_no_error),
	    cmocka_unit_test(of_a_silent_member_only_certificate_and_backup_count),
	    cmocka_unit_test(without_a_voter_nothing_is_known_of_other_learners),
	    cmocka_unit_test(the_remedy_for_a_silent_voter_can_work),
	    cmocka_unit_test(a_slow_message_is_no_wrong_clock),
	    cmocka_unit_test(the_clock_that_differs_from_most_is_wrong),
	    cmocka_unit_test(older_programs_are_named_in_the_order_of_people),
	    cmocka_unit_test(a_working_schedule_may_be_slower_than_weekly),
	    cmocka_unit_test(a_quota_that_is_exceeded_is_an_error_before_any_alarm),
	    cmocka_unit_test(a_member_that_would_erase_history_is_named),
	    cmocka_unit_test(a_history_is_short_only_if_a_limit_has_cut_it),
	    cmocka_unit_test(a_reader_that_is_cut_off_tells_its_own_quota),
	};
	return UNIT_RUN(tests);
}
