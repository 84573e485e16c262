/* SPDX-License-Identifier: Apache-2.0 */
/* The pure judgements of a local change: earlier versions, the output of reloads, and revocations. */
#include "tests/unit/unit.h"

#include <limits.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "sync/policy/access.h"
#include "sync/policy/accident.h"
#include "sync/policy/earlier.h"
#include "sync/policy/generated.h"
#include "sync/policy/outcome.h"

#define SECOND ((int64_t)CLOCK_NS_PER_S)

static void save(struct name *name, enum side side, unsigned content)
{
	struct version version = {.mode = S_IFREG | 0644, .owner = "root:root"};
	version_set_content(&version, bytes_of(&content, sizeof content));
	name->facts.before = name->at[SIDE_LOCAL];
	name->facts.has_changed[side] = !version_equal(&name->at[side], &version);
	name->at[side] = version;
}

static void sync_from(struct name *name, enum side side, unsigned content)
{
	save(name, side, content);
	outcome_done(name, side);
}

static void a_return_is_judged_by_who_replaced_the_version_and_who_watched(void **state)
{
	static const struct {
		enum access access;
		enum side replaced_by;
		bool was_unwatched, is_backdated;
		enum cause_code mark;
	} cases[] = {
	    {ACCESS_NONE, SIDE_CLUSTER, false, true, CAUSE_NONE},
	    {ACCESS_NONE, SIDE_CLUSTER, true, false, CAUSE_REVERTED},
	    {ACCESS_NONE, SIDE_LOCAL, true, false, CAUSE_NONE},
	    {ACCESS_NONE, SIDE_LOCAL, true, true, CAUSE_RESTORED},
	    {ACCESS_KEYS, SIDE_LOCAL, false, true, CAUSE_NONE},
	    {ACCESS_KEYS, SIDE_LOCAL, true, false, CAUSE_REVERTED},
	    {ACCESS_KEYS, SIDE_CLUSTER, false, true, CAUSE_REVERTED},
	    {ACCESS_KEYS, SIDE_CLUSTER, true, true, CAUSE_RESTORED},
	};
	for (size_t at = 0; at < sizeof cases / sizeof *cases; at++) {
		AUTO_ARENA struct arena arena = {0};
		struct names names = {.arena = &arena};
		struct name *name = names_get(&names, "");
		sync_from(name, SIDE_LOCAL, 1);
		sync_from(name, cases[at].replaced_by, 2);
		save(name, SIDE_LOCAL, 1);
		name->facts.access = cases[at].access;
		name->facts.is_backdated = cases[at].is_backdated;
		accident_mark(&names, &(struct circumstances){.was_unwatched = cases[at].was_unwatched});
		assert_int_equal(name->saved.mark, cases[at].mark);
		names_fini(&names);
	}
}

static void an_unknown_writer_during_a_boot_is_held_unless_it_may_revoke(void **state)
{
	static const struct {
		enum boot_writer writer;
		enum access access;
		bool is_accounts, is_new, is_held;
	} cases[] = {
	    {BOOT_WRITER_NONE, ACCESS_NONE, false, false, false},
	    {BOOT_WRITER_SCRIPT, ACCESS_KEYS, false, false, true},
	    {BOOT_WRITER_SCRIPT, ACCESS_NONE, true, false, true},
	    {BOOT_WRITER_UNKNOWN, ACCESS_NONE, false, false, true},
	    {BOOT_WRITER_UNKNOWN, ACCESS_KEYS, false, false, false},
	    {BOOT_WRITER_UNKNOWN, ACCESS_SUDOERS, false, true, true},
	    {BOOT_WRITER_UNKNOWN, ACCESS_NONE, true, false, false},
	    {BOOT_WRITER_UNKNOWN, ACCESS_NONE, true, true, true},
	};
	for (size_t at = 0; at < sizeof cases / sizeof *cases; at++) {
		AUTO_ARENA struct arena arena = {0};
		struct names names = {.arena = &arena};
		struct name *name = names_get(&names, "");
		if (!cases[at].is_new)
			sync_from(name, SIDE_LOCAL, 1);
		save(name, SIDE_LOCAL, 2);
		name->facts.access = cases[at].access;
		name->facts.boot_writer = cases[at].writer;
		accident_mark(&names, &(struct circumstances){.is_accounts = cases[at].is_accounts});
		assert_int_equal(name->saved.mark, cases[at].is_held ? CAUSE_BOOT_SCRIPT : CAUSE_NONE);
		names_fini(&names);
	}
}

static void no_other_accident_hides_restored_access(void **state)
{
	static const struct circumstances others[] = {
	    {.has_rebooted = true}, {.full_until_ns = INT64_MAX}, {.manager = MANAGER_DPKG}, {.manager = MANAGER_RPM}};
	for (size_t at = 0; at < sizeof others / sizeof *others; at++) {
		AUTO_ARENA struct arena arena = {0};
		struct names names = {.arena = &arena};
		struct name *name = names_get(&names, "");
		struct circumstances circumstances = others[at];
		sync_from(name, SIDE_LOCAL, 1);
		sync_from(name, SIDE_CLUSTER, 2);
		save(name, SIDE_LOCAL, 1);
		name->facts.access = ACCESS_SUDOERS;
		name->facts.is_backdated = circumstances.was_unwatched = true;
		accident_mark(&names, &circumstances);
		assert_int_equal(name->saved.mark, CAUSE_RESTORED);
		names_fini(&names);
	}
}

static void lose(struct name *name)
{
	name->at[SIDE_LOCAL] = (struct version){0};
	name->facts.has_changed[SIDE_LOCAL] = true;
}

static void the_output_of_a_reload_does_not_hide_the_deletion_of_all_files(void **state)
{
	for (int is_during_reload = 0; is_during_reload <= 1; is_during_reload++) {
		AUTO_ARENA struct arena arena = {0};
		struct names names = {.arena = &arena};
		struct name *one = names_get(&names, "/one"), *two = names_get(&names, "/two");
		struct name *new = names_get(&names, "/new");
		sync_from(one, SIDE_LOCAL, 1);
		sync_from(two, SIDE_LOCAL, 2);
		lose(one);
		lose(two);
		save(new, SIDE_LOCAL, 3);
		new->facts.ctime_ns = is_during_reload ? 15 * SECOND : 30 * SECOND;
		generated_note(&names, &(struct reload_run){.began_ns = 10 * SECOND, .ended_ns = 20 * SECOND},
		               30 * SECOND);
		file_rules.mark_removal(&names, SIDE_LOCAL);
		assert_int_equal(one->saved.mark, is_during_reload ? CAUSE_REMOVED_HERE : CAUSE_NONE);
		names_fini(&names);
	}
}

static void the_deletion_of_all_files_includes_one_that_may_have_been_published(void **state)
{
	AUTO_ARENA struct arena arena = {0};
	struct names names = {.arena = &arena};
	struct name *old = names_get(&names, "/old"), *sent = names_get(&names, "/sent");
	sync_from(old, SIDE_LOCAL, 1);
	save(sent, SIDE_LOCAL, 2);
	sent->saved.publishing.is_open = true;
	lose(old);
	lose(sent);
	file_rules.mark_removal(&names, SIDE_LOCAL);
	assert_int_equal(old->saved.mark, CAUSE_REMOVED_HERE);
	assert_int_equal(sent->saved.mark, CAUSE_REMOVED_HERE);
	names_fini(&names);
}

static void only_the_newest_versions_are_remembered(void **state)
{
	AUTO_ARENA struct arena arena = {0};
	struct names names = {.arena = &arena};
	struct name *name = names_get(&names, "");
	for (unsigned content = 0; content <= EARLIER_MAX + 1; content++)
		sync_from(name, SIDE_CLUSTER, content);
	save(name, SIDE_LOCAL, 0);
	assert_int_equal(earlier_find(name), EARLIER_NONE);
	save(name, SIDE_LOCAL, 1);
	assert_int_equal(earlier_find(name), EARLIER_FOREIGN);
	names_fini(&names);
}

/* Each reload takes a second, and the file changes so long after its start. 0: it is never held. */
static unsigned reloads_until_held(int64_t delay_ns, struct reload_run run)
{
	AUTO_ARENA struct arena arena = {0};
	struct names names = {.arena = &arena};
	struct name *name = names_get(&names, "");
	unsigned count = 0;
	while (name->saved.mark == CAUSE_NONE && count++ < 50) {
		run.began_ns = 10 * SECOND * count;
		run.ended_ns = run.began_ns + SECOND;
		name->saved.is_reloaded = true;
		name->facts.ctime_ns = run.began_ns + delay_ns;
		save(name, SIDE_LOCAL, count);
		generated_note(&names, &run, run.ended_ns + delay_ns);
	}
	names_fini(&names);
	return name->saved.mark == CAUSE_GENERATED ? count : 0;
}

static void a_file_is_held_only_if_a_reload_after_a_pause_rewrites_it(void **state)
{
	const struct reload_run quiet = {.was_quiet = true}, busy = {0};
	assert_int_equal(reloads_until_held(SECOND / 2, quiet), 3);
	assert_int_equal(reloads_until_held(3 * SECOND / 2, quiet), 10);
	assert_int_equal(reloads_until_held(3 * SECOND, quiet), 0);
	assert_int_equal(reloads_until_held(SECOND / 2, busy), 0);
}

/* Each run leaves a file of a new name. Returns how many of them were free to be published before one was held. */
static unsigned publish_series(struct names *names, unsigned first, int64_t delay_ns)
{
	unsigned published = 0;
	for (unsigned count = first; count < first + 20; count++) {
		const struct reload_run run = {10 * SECOND * count, 10 * SECOND * count + SECOND, .was_quiet = true};
		FOR_EACH_NAME(name, names) {
			name->saved.is_reloaded = true;
			name->facts.has_changed[SIDE_LOCAL] = false;
		}
		struct name *new = names_get(names, arena_format(names->arena, "/%03u", count));
		new->facts.ctime_ns = run.began_ns + delay_ns;
		save(new, SIDE_LOCAL, count);
		generated_note(names, &run, run.ended_ns + 2 * SECOND);
		if (new->saved.mark == CAUSE_GENERATED)
			return published;
		published += !generated_is_suspect(new);
		FOR_EACH_NAME(name, names)
			assert_true(name->saved.mark == CAUSE_GENERATED || generated_is_suspect(name) ||
			            name->facts.ctime_ns < 10 * SECOND * (first + published));
	}
	return UINT_MAX;
}

static void a_series_of_new_files_is_held(void **state)
{
	static const struct {
		int64_t delay_ns;
		unsigned at_first, later;
	} rows[] = {{SECOND / 2, 0, 0}, {3 * SECOND / 2, 7, 0}, {5 * SECOND / 2, UINT_MAX, UINT_MAX}};
	for (size_t at = 0; at < sizeof rows / sizeof *rows; at++) {
		AUTO_ARENA struct arena arena = {0};
		struct names names = {.arena = &arena};
		assert_int_equal(publish_series(&names, 1, rows[at].delay_ns), rows[at].at_first);
		assert_int_equal(publish_series(&names, 100, rows[at].delay_ns), rows[at].later);
		names_fini(&names);
	}
}

static struct name *create_during(struct names *names, const char *text, const struct reload_run *run)
{
	struct name *name = names_get(names, text);
	name->facts.ctime_ns = run->began_ns;
	save(name, SIDE_LOCAL, 1);
	generated_note(names, run, run->ended_ns);
	name->facts.has_changed[SIDE_LOCAL] = false;
	return name;
}

static void a_new_file_does_not_wait_forever_for_one_that_is_never_published(void **state)
{
	AUTO_ARENA struct arena arena = {0};
	struct names names = {.arena = &arena};
	const struct reload_run run = {.began_ns = 10 * SECOND, .ended_ns = 11 * SECOND};
	struct name *edit = create_during(&names, "/edit", &run);
	edit->saved.is_reloaded = true;
	struct name *key = create_during(&names, "/key", &run);
	assert_false(generated_needs_reload(&names, 20 * SECOND));
	outcome_stop(edit, cause_of(CAUSE_MAYBE_GENERATED));
	assert_true(generated_needs_reload(&names, 20 * SECOND));
	key->saved.is_reloaded = true;
	assert_false(generated_needs_reload(&names, 20 * SECOND));
	generated_note(&names, &run, 20 * SECOND);
	assert_false(generated_is_suspect(edit));
	names_fini(&names);
}

static void a_postponed_experiment_holds_its_file_for_one_round(void **state)
{
	AUTO_ARENA struct arena arena = {0};
	struct names names = {.arena = &arena};
	const struct reload_run run = {.began_ns = 10 * SECOND, .ended_ns = 11 * SECOND};
	struct name *edit = create_during(&names, "/edit", &run);
	outcome_stop(edit, cause_of(CAUSE_MAYBE_GENERATED));
	generated_hold(&names, cause_with(&arena, CAUSE_RELOAD_POSTPONED, "reload", "the check failed"));
	assert_true(name_is_held(edit));
	generated_note(&names, &run, 20 * SECOND);
	assert_false(name_is_held(edit));
	assert_true(generated_is_suspect(edit));
	names_fini(&names);
}

static void a_revocation_only_drops_lines(void **state)
{
	static const char *const revoking[] = {"", "anna\n", "bert", "# anna\n\n bert\r\n"};
	static const char *const others[] = {
	    "anna\nbert\n# note\n", "ann", "carl\n", "bert\nanna\n", "anna\n#include x\n", "anna\n#1000 ALL=ALL\n"};
	for (size_t at = 0; at < sizeof revoking / sizeof *revoking; at++)
		assert_true(access_only_drops_lines(BYTES_LITERAL("anna\nbert\n"), bytes_of_string(revoking[at])));
	for (size_t at = 0; at < sizeof others / sizeof *others; at++)
		assert_false(access_only_drops_lines(BYTES_LITERAL("anna\nbert\n"), bytes_of_string(others[at])));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_return_is_judged_by_who_replaced_the_version_and_who_watched),
	    cmocka_unit_test(an_unknown_writer_during_a_boot_is_held_unless_it_may_revoke),
	    cmocka_unit_test(no_other_accident_hides_restored_access),
	    cmocka_unit_test(the_output_of_a_reload_does_not_hide_the_deletion_of_all_files),
	    cmocka_unit_test(the_deletion_of_all_files_includes_one_that_may_have_been_published),
	    cmocka_unit_test(only_the_newest_versions_are_remembered),
	    cmocka_unit_test(a_file_is_held_only_if_a_reload_after_a_pause_rewrites_it),
	    cmocka_unit_test(a_series_of_new_files_is_held),
	    cmocka_unit_test(a_new_file_does_not_wait_forever_for_one_that_is_never_published),
	    cmocka_unit_test(a_postponed_experiment_holds_its_file_for_one_round),
	    cmocka_unit_test(a_revocation_only_drops_lines),
	};
	return UNIT_RUN(tests);
}
