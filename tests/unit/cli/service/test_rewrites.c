/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <string.h>
#include <sys/param.h>

#include "base/proto.h"
#include "cli/service/rewrites.h"

enum { ROUNDS_MAX = 40 };

/* The changes that follow one run. NULL: there is none. */
struct round {
	const char *own, *other, *own_edit;
};

/* A key that begins with + is created, and one that begins with - is deleted. # stands for the run's number, and <
 * for the one before. */
static bool causes_run(struct rewrites *rewrites, const char *keys, int64_t revision, bool is_own)
{
	AUTO_ARENA struct arena arena = {0};
	char *rest = keys != NULL ? arena_format(&arena, "%s", keys) : NULL;
	bool causes = false;
	for (char *key; (key = strsep(&rest, " ")) != NULL;) {
		char *number = strpbrk(key, "#<");
		if (number != NULL)
			*number = (char)('A' + rewrites->run - (*number == '<'));
		Etcfs__Control__Record record = {.key = proto_data(bytes_of_string(strchr(key, '/')))};
		const Etcfs__Control__Event event = {.type = key[0] == '-' ? ETCFS__CONTROL__EVENT_TYPE__delete
		                                                           : ETCFS__CONTROL__EVENT_TYPE__put,
		                                     .record = &record,
		                                     .created = key[0] == '+'};
		causes |= !rewrites_add(rewrites, &event, revision, is_own);
	}
	return causes;
}

/* Repeats two alternating rounds, and returns after how many runs all their changes are ignored. */
static unsigned count_runs(struct rewrites *rewrites, struct round odd, struct round even)
{
	unsigned runs = 0;
	for (bool is_due = true; is_due && runs < ROUNDS_MAX;) {
		const struct round *round = ++runs % 2 != 0 ? &odd : &even;
		rewrites_note_run(rewrites, 0, 0);
		rewrites_note_end(rewrites, 1);
		is_due = causes_run(rewrites, round->own, 1, true);
		is_due |= causes_run(rewrites, round->own_edit, 2, true);
		is_due |= causes_run(rewrites, round->other, 2, false);
	}
	return runs;
}

static void loops_end_and_edits_are_never_ignored(void **state)
{
	static const struct {
		struct round odd, even;
		unsigned runs;
	} rows[] = {
	    {{.own = "/stamp"}, {.own = "/stamp"}, 9},
	    {{.own = "/stamp", .other = "/stamp"}, {.own = "/stamp", .other = "/stamp"}, 9},
	    {{.own = "/stamp.n1", .other = "/stamp.n2"}, {.own = "/stamp.n1", .other = "/stamp.n2"}, 9},
	    {{.own = "/stamp.n1", .other = "/stamp.n2"}, {.own = "/stamp.n1", .other = "/stamp.n3"}, 13},
	    {{.own = "/owner"}, {.other = "/owner"}, 17},
	    {{.own = "+/log#"}, {.own = "+/log# /log#"}, 10},
	    {{.own = "+/log# -/log<"}, {.own = "+/log# -/log<"}, 10},
	    {{.own = "+/a#", .other = "+/b#"}, {.own = "+/a#", .other = "+/c# -/b<"}, 10},
	    {{.own = "+/tmp# -/tmp#"}, {.own = "+/tmp# -/tmp#"}, ROUNDS_MAX}, /* reload_changes.h deals with these */
	    {{.own = "+/a#"}, {.own_edit = "+/a#"}, ROUNDS_MAX},
	    {{.other = "+/a#"}, {.other = "+/a#"}, ROUNDS_MAX},
	    {{.other = "/conf"}, {.other = "/conf"}, ROUNDS_MAX},
	    {{.own = "/conf"}, {.own_edit = "/conf"}, ROUNDS_MAX},
	    {{.own = "/a", .other = "/conf"}, {.own = "/a", .own_edit = "/a", .other = "/conf"}, ROUNDS_MAX},
	};
	for (size_t at = 0; at < sizeof rows / sizeof *rows; at++) {
		struct rewrites rewrites = {0};
		assert_int_equal(count_runs(&rewrites, rows[at].odd, rows[at].even), rows[at].runs);
		assert_true(rows[at].runs == ROUNDS_MAX || rewrites_find(&rewrites) != NULL);
		assert_true(causes_run(&rewrites, "/conf", 2, false));
		assert_true(causes_run(&rewrites, "-/saved +/saved", 2, false));
		assert_true(causes_run(&rewrites, "/stamp", 2, true));
		assert_true(causes_run(&rewrites, "+/new", 2, true));
		rewrites.until_ms = 0;
		assert_true(causes_run(&rewrites, "/stamp.n2", 2, false));
		rewrites_fini(&rewrites);
	}
}

/* A script saves every `period_ms`, whatever the watcher does. The watcher runs half a second after it has heard of a
 * save. Returns whether it has ignored one. */
static bool ignores_a_save(int64_t run_ms, int64_t period_ms)
{
	struct rewrites rewrites = {0};
	bool is_ignored = false;
	int64_t save_ms = period_ms, heard_ms = 0;
	for (unsigned run = 0; run < ROUNDS_MAX; run++) {
		while (save_ms < heard_ms + 500 + (int64_t)rewrites_pause_ms(&rewrites)) {
			is_ignored |= !causes_run(&rewrites, "/conf", save_ms, true);
			if (rewrites_pause_ms(&rewrites) == 0)
				heard_ms = save_ms;
			save_ms += period_ms;
		}
		int64_t end_ms = heard_ms + 500 + (int64_t)rewrites_pause_ms(&rewrites) + run_ms;
		rewrites_note_run(&rewrites, (uint64_t)run_ms, 0);
		rewrites_note_end(&rewrites, end_ms);
		heard_ms = MAX(end_ms, save_ms);
		do {
			is_ignored |= !causes_run(&rewrites, "/conf", save_ms, true);
			save_ms += period_ms;
		} while (save_ms <= end_ms);
	}
	rewrites_fini(&rewrites);
	return is_ignored;
}

static void regular_saves_during_slow_runs_are_never_ignored(void **state)
{
	for (int64_t run_ms = 1000; run_ms <= 60000; run_ms += 700)
		for (int64_t period_ms = 1000; period_ms <= 2 * run_ms; period_ms += 130)
			if (ignores_a_save(run_ms, period_ms))
				fail_msg("runs of %d ms, a save every %d ms", (int)run_ms, (int)period_ms);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(loops_end_and_edits_are_never_ignored),
	                                   cmocka_unit_test(regular_saves_during_slow_runs_are_never_ignored)};
	return UNIT_RUN(tests);
}
