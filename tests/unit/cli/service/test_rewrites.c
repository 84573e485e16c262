/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <string.h>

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
		rewrites_note_run(rewrites, 0);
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
	    {{.own = "/stamp"}, {.own = "/stamp"}, 5},
	    {{.own = "/stamp", .other = "/stamp"}, {.own = "/stamp", .other = "/stamp"}, 5},
	    {{.own = "/stamp.n1", .other = "/stamp.n2"}, {.own = "/stamp.n1", .other = "/stamp.n2"}, 9},
	    {{.own = "/stamp.n1", .other = "/stamp.n2"}, {.own = "/stamp.n1", .other = "/stamp.n3"}, 13},
	    {{.own = "/owner"}, {.other = "/owner"}, 9},
	    {{.own = "+/log#"}, {.own = "+/log# /log#"}, 6},
	    {{.own = "+/log# -/log<"}, {.own = "+/log# -/log<"}, 6},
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

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(loops_end_and_edits_are_never_ignored)};
	return UNIT_RUN(tests);
}
