/* SPDX-License-Identifier: Apache-2.0 */
/* What a commit does if somebody else has changed the files since its plan. */
#include "tests/unit/store/subtree/tree_world.h"

static enum err requires(struct world *world, int64_t revision) {
	return tree_require_directory(planning(world, "/p/q"), BYTES_LITERAL("/p/q/"), revision);
}

static void what_was_changed_since_the_base_is_refused(void **state)
{
	struct world *world = *state;
	file(world, "/p/q/a", "old");
	int64_t base = file(world, "/p/q/b", "old");
	assert_int_equal(requires(world, base), ERR_OK);
	file(world, "/p/other", "x");
	file(world, "/p/q/.a.swp", "x");
	removes(world, "/p/q/.a.swp");
	assert_int_equal(requires(world, base), ERR_OK);
	removes(world, "/p/q/a");
	assert_int_equal(requires(world, base), ERR_CONFLICT);
	assert_non_null(strstr(world->plan.why, "removed /p/q/a "));
	base = file(world, "/p/q/a", "new");
	removes(world, "/p/q/b");
	assert_int_equal(requires(world, base), ERR_CONFLICT);
	base = file(world, "/p/q/a", "new");
	file(world, "/p/q/c", "new");
	assert_int_equal(requires(world, base), ERR_CONFLICT);
	assert_non_null(strstr(world->plan.why, "changed /p/q/c "));
}

static void a_guard_that_overrides_saves_still_notices_a_chmod(void **state)
{
	struct world *world = *state;
	const struct tree_want want = {.key = BYTES_LITERAL("/p/q/a"), .mode = S_IFREG | 0644};
	const struct tree_apply asked = {.wants = &want, .count = 1};
	int64_t planned_at = makes(world, "/p/q/a", S_IFREG | 0644, "old");
	static const struct {
		uint32_t mode;
		bool overrides_saves;
		enum err err;
	} cases[] = {{0644, false, ERR_CONFLICT}, {0644, true, ERR_OK}, {0600, true, ERR_CONFLICT}};
	for (size_t at = 0; at < sizeof cases / sizeof *cases; at++) {
		makes(world, "/p/q/a", S_IFREG | cases[at].mode, "later");
		assert_int_equal(tree_apply(planning(world, "/p/q"), &asked), ERR_OK);
		world->plan.overrides_saves = cases[at].overrides_saves;
		assert_int_equal(tree_check_shown(&world->plan, planned_at), cases[at].err);
	}
}

static void setting_the_times_of_a_directory_changes_nothing_else(void **state)
{
	struct world *world = *state;
	const struct tree_want want = {
	    .key = BYTES_LITERAL("/p/"), .mode = S_IFDIR | 0777, .attr = &(struct attr){.uid = 9, .mtime_ns = 77}};
	makes(world, "/p/", S_IFDIR | 0700, "");
	applies(world, "/p", (struct tree_apply){.wants = &want, .count = 1, .existing = true}, "%/p/ ");
	assert_true(applied(world));
	const struct attr attr = attr_at(world, "/p/");
	assert_int_equal(attr.mode, S_IFDIR | 0700);
	assert_int_equal(attr.uid, 5);
	assert_int_equal(attr.mtime_ns, 77);
}

static void an_amend_fails_if_a_file_beside_it_is_saved_after_the_plan(void **state)
{
	struct world *world = *state;
	const struct tree_want want = {.key = BYTES_LITERAL("/p/a"), .mode = S_IFREG | 0644, .attr = &(struct attr){0}};
	const struct tree_amend amend = {.wants = &want, .count = 1, .base_revision = file(world, "/p/b", "checked")};
	assert_int_equal(tree_amend(planning(world, "/p"), &amend), ERR_OK);
	file(world, "/p/b", "unchecked");
	assert_false(applied(world));
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
	    CASE(what_was_changed_since_the_base_is_refused),
	    CASE(a_guard_that_overrides_saves_still_notices_a_chmod),
	    CASE(setting_the_times_of_a_directory_changes_nothing_else),
	    CASE(an_amend_fails_if_a_file_beside_it_is_saved_after_the_plan),
	};
	return UNIT_RUN(tests);
}
