/* SPDX-License-Identifier: Apache-2.0 */
/* The table of causes, and its copy in the manual. */
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "sync/policy/cause.h"

static void details_are_filled_in_as_text(void **state)
{
	AUTO_ARENA struct arena arena = {0};
	assert_string_equal(cause_with(&arena, CAUSE_RELOAD_POSTPONED, "{failure} %s", "}{").text,
	                    "the {failure} %s is postponed until you fix the local files: }{");
}

static void each_code_names_one_cause(void **state)
{
	for (enum cause_code code = CAUSE_NONE; code < CAUSES; code++) {
		const char *text = cause_rows[code].code;
		assert_int_equal(cause_find(text), code);
		assert_int_equal(strspn(text, "abcdefghijklmnopqrstuvwxyz-"), strlen(text));
	}
	assert_int_equal(cause_find("from-a-later-release"), CAUSE_NONE);
}

static void a_machine_that_cannot_publish_is_never_told_to_push(void **state)
{
	for (enum cause_code code = CAUSE_NONE + 1; code < CAUSES; code++) {
		const char *advice = cause_advice(code, CAUSE_ROLE_RECEIVES);
		if (strcasestr(advice, "push") != NULL && strstr(advice, "on a machine that publishes") == NULL)
			fail_msg("%s needs without_push: %s", cause_rows[code].code, advice);
		assert_false(cause_offers(code, CAUSE_ROLE_RECEIVES, OVERRIDE_PUSH));
	}
}

static void no_push_is_offered_for_a_failed_check_or_test(void **state)
{
	for (enum cause_code code = CAUSE_NONE + 1; code < CAUSE_BAD_ENTRY; code++)
		if (cause_rows[code].class == CLASS_CHECK || cause_rows[code].class == CLASS_TEST)
			assert_false(cause_offers(code, CAUSE_ROLE_PUBLISHES, OVERRIDE_PUSH));
	assert_true(cause_offers(CAUSE_CONFLICT, CAUSE_ROLE_PUBLISHES, OVERRIDE_PUSH));
}

static const char *tick(enum cause_code code, enum cause_override override)
{
	return cause_yields_to(code, override) ? "✓ " : "";
}

static void the_manual_has_each_row_and_no_other(void **state)
{
	static const char *const ends[] = {[ENDS_BY_ITSELF] = "time",
	                                   [ENDS_WHEN_FIXED] = "fix",
	                                   [ENDS_WHEN_EQUAL] = "equal",
	                                   [ENDS_WHEN_UNDONE] = "undo",
	                                   [ENDS_BY_CHOICE] = "choice"};
	AUTO_ARENA struct arena arena = {0};
	struct bytes content;
	size_t rows = 0, missing = 0;
	const char *path = arena_format(&arena, "%s/docs/sync-holds.md", getenv("SRCDIR") ?: ".");
	assert_int_equal(file_read(path, 1 << 20, &arena, &content), ERR_OK);
	const char *page = arena_dup_string(&arena, content), *waits = strstr(page, "\n## Waiting\n");
	for (enum cause_code code = CAUSE_NONE + 1; code < CAUSES; code++) {
		const struct cause_row *row = &cause_rows[code];
		const char *line =
		    arena_format(&arena, "\n| `%s` | %s | %s| %s| %s|\n", row->code, ends[row->end],
		                 tick(code, OVERRIDE_PUSH), tick(code, OVERRIDE_PULL), tick(code, OVERRIDE_REVOCATION));
		const char *found = strstr(page, line);
		if (found == NULL || (found > waits) != (row->class == CLASS_WAIT)) {
			print_error("%s lacks this row, or has it in the wrong section:%s", path, line);
			missing++;
		}
	}
	for (const char *rest = page; (rest = strstr(rest + 1, "\n| `")) != NULL;)
		rows++;
	assert_int_equal(missing, 0);
	assert_int_equal(rows, CAUSES - 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(details_are_filled_in_as_text),
	    cmocka_unit_test(each_code_names_one_cause),
	    cmocka_unit_test(a_machine_that_cannot_publish_is_never_told_to_push),
	    cmocka_unit_test(no_push_is_offered_for_a_failed_check_or_test),
	    cmocka_unit_test(the_manual_has_each_row_and_no_other),
	};
	return UNIT_RUN(tests);
}
