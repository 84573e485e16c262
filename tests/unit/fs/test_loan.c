/* SPDX-License-Identifier: Apache-2.0 */
/* The orders of lookups, opens and changes that a test with a kernel meets only by chance. */
#include "fs/op/loan.h"

#include "fs/op/entry.h"
#include "tests/unit/fs/stage_fixture.h"

static unsigned recalls;

void __wrap_reply_forget_attr(struct fs *fs, const struct node *node);
void __wrap_reply_forget_attr(struct fs *fs, const struct node *node)
{
	recalls++;
}

/* A lookup of /f that has read the store, and has not been answered yet. */
struct lookup {
	struct kv_view *view;
	struct call_found found;
};

static struct lookup lookup_begin(struct world *world)
{
	struct lookup lookup = {.view = fs_view(world->fs)};
	struct node *root = node_find(world->fs->nodes, NODE_ID_ROOT);
	assert_int_equal(entry_find(world->fs, lookup.view, root, "f", &world->arena, &lookup.found), VERDICT_GO);
	node_unpin(world->fs->nodes, root);
	node_count_lookup(world->fs->nodes, lookup.found.node);
	return lookup;
}

static bool lookup_lends(struct world *world, struct lookup lookup)
{
	recalls = 0;
	bool lends = loan_give(world->fs, lookup.view, &lookup.found);
	kv_view_close(lookup.view);
	node_unpin(world->fs->nodes, lookup.found.node);
	return lends;
}

static void a_lookup_recalls_attributes_that_have_changed(void **state)
{
	client_puts(*state, "old");
	assert_true(lookup_lends(*state, lookup_begin(*state)));
	assert_true(lookup_lends(*state, lookup_begin(*state)));
	assert_int_equal(recalls, 0);
	client_puts(*state, "new");
	assert_false(lookup_lends(*state, lookup_begin(*state)));
	assert_int_equal(recalls, 1);
	assert_true(lookup_lends(*state, lookup_begin(*state)));
	assert_int_equal(recalls, 0);
}

static void a_lookup_that_a_change_has_overtaken_lends_nothing(void **state)
{
	client_puts(*state, "old");
	struct lookup slow = lookup_begin(*state);
	client_puts(*state, "new");
	assert_false(lookup_lends(*state, slow));
}

static void an_open_file_has_no_loan(void **state)
{
	struct world *world = *state;
	client_puts(world, "old");
	assert_true(lookup_lends(world, lookup_begin(world)));
	struct handle *handle = opened(world);
	loan_recall(world->fs, handle->node);
	assert_int_equal(recalls, 1);
	assert_false(lookup_lends(world, lookup_begin(world)));
	loan_recall(world->fs, handle->node);
	assert_int_equal(recalls, 0);
	handle_free(world->fs, handle);
	assert_true(lookup_lends(world, lookup_begin(world)));
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(a_lookup_recalls_attributes_that_have_changed),
	    CASE(a_lookup_that_a_change_has_overtaken_lends_nothing),
	    CASE(an_open_file_has_no_loan),
	};
	return UNIT_RUN(tests);
}
