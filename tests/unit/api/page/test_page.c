/* SPDX-License-Identifier: Apache-2.0 */
#include "api/page/page.h"

#include <stdlib.h>
#include <string.h>

#include "api/page/html.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/memory.h"
#include "tests/unit/unit.h"

#define NOW_NS (1798380000 * CLOCK_NS_PER_S)

struct world {
	struct arena arena;
	struct replica_member_status members[LIMIT_MEMBERS];
	struct finding all[LIMIT_MEMBERS];
	struct replica_status status;
	struct findings findings;
	struct hour hour;
};

static int world_begin(void **state)
{
	struct world *world = *state = memory_new(sizeof *world);
	for (size_t at = 0; at < LIMIT_MEMBERS; at++) {
		world->members[at] = (struct replica_member_status){.name = arena_format(&world->arena, "n%zu", at + 1),
		                                                    .role = "follower",
		                                                    .version = "0.3.0",
		                                                    .reachable = true,
		                                                    .caught_up = true,
		                                                    .heard_ns = NOW_NS};
		world->all[at] = (struct finding){.level = FINDING_WARN, .text = "it is so", .remedy = "do this"};
	}
	world->status =
	    (struct replica_status){.name = "n1", .now_ns = NOW_NS, .members = world->members, .member_count = 3};
	world->findings = (struct findings){.summary = "3 of 3 voters answer", .all = world->all};
	return 0;
}

static int world_end(void **state)
{
	struct world *world = *state;
	arena_fini(&world->arena);
	free(world);
	return 0;
}

static const char *page_of(struct world *world)
{
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, PAGE_BYTES_MAX);
	assert_int_equal(page_write(&world->status, &world->findings, &world->hour, &buffer), ERR_OK);
	return arena_dup_string(&world->arena, buffer_bytes(&buffer));
}

/* The text behind the part, which must be there. */
static const char *after(const char *text, const char *part)
{
	const char *found = strstr(text, part);
	if (found == NULL)
		fail_msg("there is no %s in %s", part, text);
	return found != NULL ? found + strlen(part) : "";
}

static size_t count_of(const char *text, const char *part)
{
	size_t count = 0;
	for (; (text = strstr(text, part)) != NULL; text++)
		count++;
	return count;
}

static const char *graph_of(struct world *world, const char *id)
{
	const char *start = after(page_of(world), arena_format(&world->arena, "<figure id='%s'", id));
	return arena_dup_string(&world->arena, bytes_of(start, (size_t)(after(start, "</figure>") - start)));
}

static void sample(struct world *world, uint64_t second, struct hour_sample values)
{
	values.time_ns = (1 + second) * CLOCK_NS_PER_S;
	hour_add(&world->hour, &values);
}

static void the_verdict_and_each_finding_have_their_level_in_words(void **state)
{
	struct world *world = *state;
	after(page_of(world), "<h1>OK</h1><p>3 of 3 voters answer</p>");
	assert_null(strstr(page_of(world), "id='findings'"));
	world->findings.level = world->all[0].level = FINDING_ERROR;
	world->findings.count = 2;
	const char *rest = after(after(page_of(world), "<title>ERROR"), "<h1>ERROR</h1>");
	after(after(rest, " ERROR</span><p>it is so</p><p>What to do: do this</p>"), " WARN</span>");
}

static void foreign_texts_stay_text(void **state)
{
	struct world *world = *state;
	const char *odd = "<script>'\"&%s\xff\xe2\x80\xae\xe2\x80\xac\nü";
	world->status.name = world->members[1].name = world->members[1].version = odd;
	world->findings.summary = world->all[0].text = world->all[0].remedy = odd;
	world->findings.count = 1;
	const char *page = page_of(world);
	assert_null(strstr(page, "<script"));
	assert_int_equal(count_of(page, "&#60;script&#62;&#39;&#34;&#38;%s\\xff\\xe2\\x80\\xae\\xe2\\x80\\xac\\nü<"),
	                 7);
}

static void nothing_of_the_status_that_names_files_is_shown(void **state)
{
	struct world *world = *state;
	world->status.warnings = "/secret";
	world->status.backups = &(struct replica_backups){.directory = "/secret", .reason = "/secret"};
	world->members[0].client_urls = "unix:///secret";
	assert_null(strstr(page_of(world), "secret"));
}

static void the_largest_cluster_with_the_longest_texts_fits(void **state)
{
	struct world *world = *state;
	char *text = memset(arena_zero(&world->arena, 10001, 1), '"', 10000);
	for (size_t at = 0; at < LIMIT_MEMBERS; at++)
		world->members[at].name = world->members[at].version = world->all[at].text = world->all[at].remedy =
		    text;
	world->status.member_count = world->findings.count = LIMIT_MEMBERS;
	const char *page = page_of(world);
	assert_int_equal(count_of(page, "…</bdi>"), 2 * LIMIT_MEMBERS);
	assert_int_equal(count_of(page, "What to do:"), PAGE_FINDINGS_MAX);
	after(page, arena_format(&world->arena, "and %d more", LIMIT_MEMBERS - PAGE_FINDINGS_MAX));
}

static void a_page_that_does_not_fit_is_an_error(void **state)
{
	struct world *world = *state;
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, strlen(page_of(world)) - 1000); /* without its head, the rest would fit */
	world->status.name = memset(arena_zero(&world->arena, 1001, 1), '"', 1000);
	assert_int_equal(page_write(&world->status, &world->findings, &world->hour, &buffer), ERR_TOO_LARGE);
}

static void voters_come_first_and_then_members_in_trouble(void **state)
{
	struct world *world = *state;
	world->status.member_count = 12;
	world->members[11].is_voter = true;
	world->members[10] =
	    (struct replica_member_status){.id = 0xab, .name = "", .role = "unreachable", .version = ""};
	world->members[4].reachable = world->members[4].caught_up = false;
	world->members[4].heard_ns = NOW_NS - 200 * CLOCK_NS_PER_S;
	world->members[4].lag = 412;
	world->members[1].reads_only = true;
	const char *rest = after(after(page_of(world), "10 of 12 reachable"), ">n12<");
	rest = after(after(rest, ">ab<"), "unreachable</td><td>learner</td><td class='lag'>–<");
	rest = after(after(rest, ">n5<"), "unreachable for 3 min</td><td>learner</td><td class='lag'>412<");
	after(after(after(rest, ">n2<"), " reachable</td><td>read-only<"), ">n10<");
}

static void each_member_has_its_sync_state(void **state)
{
	struct world *world = *state;
	world->status.member_count = 4;
	world->members[0].vitals = (struct replica_vitals){.synced_paths = 1};
	world->members[1].vitals = (struct replica_vitals){.synced_paths = 1, .held_files = 2, .paused_paths = 1};
	world->members[3].vitals = world->members[0].vitals;
	world->members[3].reachable = false;
	const char *rest = after(after(page_of(world), "'sync'>in sync<"), " files on hold, paused<");
	assert_int_equal(count_of(rest, "'sync'>–<"), 2);
}

static void the_last_backup_and_the_next_expiry_are_shown(void **state)
{
	struct world *world = *state;
	int64_t now_s = NOW_NS / CLOCK_NS_PER_S;
	assert_int_equal(count_of(after(page_of(world), "Last backup</h2><p>none reported"), "certificate"), 0);
	world->findings.backup_s = now_s - 600;
	world->findings.first_expiry_s = now_s + INT64_C(20) * 24 * 3600;
	world->findings.first_to_expire = "<n2>";
	after(after(page_of(world), "<p>10 min ago<"), "n2&#62;</bdi>: expires in 20 days (");
	world->findings.first_expiry_s = now_s - 600;
	after(page_of(world), ": expired 10 min ago (");
}

static void the_quota_is_a_share_or_no_limit(void **state)
{
	struct world *world = *state;
	world->status.used_bytes = 1536 << 10;
	after(page_of(world), "1.5 MiB used, no limit");
	world->findings.quota_bytes = 2 << 20;
	after(after(page_of(world), "1.5 MiB of 2 MiB used (75 %)"), "width='75.0%'");
}

static void bars_have_their_place_and_a_round_scale(void **state)
{
	struct world *world = *state;
	sample(world, 0, (struct hour_sample){.sees_cluster = true});
	sample(world, 30, (struct hour_sample){.sees_cluster = true, .revision = 300, .latency = {2, 9000000}});
	sample(world, 60,
	       (struct hour_sample){.sees_cluster = true, .revision = 301, .latency = {3, 10500000}, .lag = 30000});
	const char *saves = graph_of(world, "saves"), *latency = graph_of(world, "latency");
	after(after(after(saves, "<b>301</b> in total"), ">200</text>"), ">400</text>");
	after(saves, "x='96.90%' y='22.0' width='1.20%' height='66.0' rx='1'><title>1 min ago: 300<");
	after(saves, "x='98.57%' y='86.0' width='1.20%' height='2.0' rx='1'><title>this minute, so far: 1<");
	after(after(after(latency, "<b>3.5 ms</b>"), ">6 ms</text>"), "1 min ago: 4.5 ms<");
	after(after(graph_of(world, "lag"), "<b>30 k</b> at most"), ">40 k</text>");
	assert_int_equal(count_of(graph_of(world, "lag"), "class='bar"), 1);
}

static void minutes_without_a_measurement_are_hatched(void **state)
{
	struct world *world = *state;
	after(after(graph_of(world, "saves"), "unknown"), "class='gap' x='0.00%' width='100.00%'");
	sample(world, 0, (struct hour_sample){.sees_cluster = true});
	sample(world, 300, (struct hour_sample){0});
	after(after(graph_of(world, "lag"), "class='gap' x='91.67%' width='8.33%'"),
	      "class='gap' x='0.00%' width='90.00%'");
	after(after(graph_of(world, "latency"), "no saves here"), "class='gap' x='91.67%' width='6.67%'");
}

static void numbers_are_short_and_have_a_unit(void **state)
{
	struct world *world = *state;
	struct html html = {.arena = &world->arena};
	assert_string_equal(html_count(&html, 9999), "9999");
	assert_string_equal(html_count(&html, 999999), "1 M");
	assert_string_equal(html_count(&html, 1e15), "1000000 G");
	assert_string_equal(html_duration(&html, 950), "950 µs");
	assert_string_equal(html_duration(&html, 12345678), "12.3 s");
	assert_string_equal(html_size(&html, 1010), "1010 B");
	assert_string_equal(html_age(&html, -5), "0 s"); /* the clock was set back */
	assert_string_equal(html_age(&html, 119), "119 s");
	assert_string_equal(html_age(&html, 300000), "3 days");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, world_begin, world_end)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(the_verdict_and_each_finding_have_their_level_in_words),
	    TEST(foreign_texts_stay_text),
	    TEST(nothing_of_the_status_that_names_files_is_shown),
	    TEST(the_largest_cluster_with_the_longest_texts_fits),
	    TEST(a_page_that_does_not_fit_is_an_error),
	    TEST(voters_come_first_and_then_members_in_trouble),
	    TEST(each_member_has_its_sync_state),
	    TEST(the_last_backup_and_the_next_expiry_are_shown),
	    TEST(the_quota_is_a_share_or_no_limit),
	    TEST(bars_have_their_place_and_a_round_scale),
	    TEST(minutes_without_a_measurement_are_hatched),
	    TEST(numbers_are_short_and_have_a_unit),
	};
	return UNIT_RUN(tests);
}
