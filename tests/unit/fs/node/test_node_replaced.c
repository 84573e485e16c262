/* SPDX-License-Identifier: Apache-2.0 */
/* A snapshot replaces the state: the table of nodes knows the old state, and gets the new one without the changes in
 * between. */
#include "fs/node/node.h"

#include "tests/unit/store/fixture.h"

struct world {
	struct fixture fixture;
	struct node_table *table;
	struct kv_view *before;
	struct node *root;
	uint64_t gone; /* id of the last node that was deleted */
	int64_t size;  /* size of its content in bytes; -1: unknown */
};

static struct world world;

static void stage_dropped(struct stage *stage)
{
}

static int setup(void **state)
{
	world = (struct world){0};
	fixture_open(&world.fixture);
	world.table = node_table_new("", stage_dropped, NULL);
	world.root = node_find(world.table, NODE_ID_ROOT);
	return 0;
}

static int teardown(void **state)
{
	node_unpin(world.table, world.root);
	node_table_free(world.table);
	fixture_close(&world.fixture);
	return 0;
}

/* ---- steps ---- */

static void put(const char *key, const char *value)
{
	assert_int_equal(fixture_put(&world.fixture, key, value), ERR_OK);
}

#define MOVED(from, to) assert_int_equal(FIXTURE_OPS(&world.fixture, MOVE(from, to)), ERR_OK)

static struct node *see(struct node *parent, const char *segment, bool is_directory, uint64_t id)
{
	struct node_place place = {.parent = parent,
	                           .segment = bytes_of_string(segment),
	                           .is_directory = is_directory,
	                           .record_id = id,
	                           .revision = 1};
	return node_bind_anyway(world.table, &place);
}

static struct node *see_file(struct node *parent, const char *key)
{
	struct kv_record record = fixture_get(&world.fixture, key);
	return see(parent, strrchr(key, '/') + 1, false, record.id);
}

/* A file that is, or was, open. */
static struct node *see_open(struct node *parent, const char *key)
{
	struct node *node = see_file(parent, key);
	node_offer_stage(world.table, node, (struct stage *)&world);
	return node;
}

static void node_was_deleted(void *argument, struct node *node, const struct kv_record *prev)
{
	world.gone = node_record_id(world.table, node);
	world.size = prev ? (int64_t)prev->value.size : -1;
}

static void fall_behind(void)
{
	world.before = kv_view_open(world.fixture.kv);
	node_table_followed(world.table, kv_view_revision(world.before));
}

static void catch_up(void)
{
	struct node_states states = {.before = world.before, .now = kv_view_open(world.fixture.kv)};
	node_follow_replaced(world.table, &states, node_was_deleted, NULL);
	assert_int_equal(node_table_revision(world.table), kv_view_revision(states.now));
	kv_view_close(states.before);
	kv_view_close(states.now);
}

static void assert_at(struct node *node, const char *expected)
{
	struct bytes key;
	int64_t revision;
	assert_int_equal(node_key(world.table, node, &world.fixture.arena, &key, &revision), ERR_OK);
	assert_bytes(key, expected);
	node_unpin(world.table, node);
}

static void assert_gone(struct node *node)
{
	assert_int_equal(node_look(world.table, node, &world.fixture.arena).state, NODE_GONE);
	node_unpin(world.table, node);
}

/* ---- cases ---- */

static void nodes_get_the_revision_of_newer_contents(void **state)
{
	put("/f", "old");
	struct node *node = see_file(world.root, "/f");
	fall_behind();
	put("/f", "new");
	catch_up();
	assert_int_equal(node_look(world.table, node, &world.fixture.arena).revision, fixture_revision(&world.fixture));
	assert_at(node, "/f");
}

static void a_deleted_open_file_keeps_its_content(void **state)
{
	put("/f", "12345");
	struct node *node = see_open(world.root, "/f");
	uint64_t id = node_id(node);
	fall_behind();
	assert_int_equal(fixture_delete(&world.fixture, "/f"), ERR_OK);
	put("/f", "another");
	catch_up();
	assert_int_equal(world.gone, id);
	assert_int_equal(world.size, 5);
	assert_gone(node);
}

static void open_files_that_changed_places_are_followed(void **state)
{
	put("/a", "a");
	put("/b", "b");
	struct node *a = see_open(world.root, "/a"), *b = see_open(world.root, "/b");
	fall_behind();
	assert_int_equal(FIXTURE_OPS(&world.fixture, EXCHANGE("/a", "/b")), ERR_OK);
	put("/b", "a in b");
	catch_up();
	assert_int_equal(node_look(world.table, a, &world.fixture.arena).revision, fixture_revision(&world.fixture));
	assert_at(a, "/b");
	assert_at(b, "/a");
	assert_int_equal(world.gone, 0);
}

static void a_moved_file_is_followed_although_it_was_never_opened(void **state)
{
	put("/f", "1");
	struct node *node = see_file(world.root, "/f");
	fall_behind();
	MOVED("/f", "/g");
	catch_up();
	assert_at(node, "/g");
}

/* With the files in them, open or not; also when one directory is now in the other. */
static void directories_are_followed(void **state)
{
	put("/a/f", "f");
	put("/b/in/g", "g");
	uint64_t ids[] = {fixture_directory(&world.fixture, "/a/").id, fixture_directory(&world.fixture, "/b/").id,
	                  fixture_directory(&world.fixture, "/b/in/").id};
	struct node *a = see(world.root, "a", true, ids[0]), *b = see(world.root, "b", true, ids[1]);
	struct node *in = see(b, "in", true, ids[2]), *f = see_file(a, "/a/f"), *g = see_file(in, "/b/in/g");
	fall_behind();
	MOVED("/b/", "/long/way/");
	MOVED("/a/", "/b/");
	MOVED("/long/way/in/", "/b/in/");
	put("/a/f", "another");
	catch_up();
	assert_at(a, "/b/");
	assert_at(f, "/b/f");
	assert_at(in, "/b/in/");
	assert_at(g, "/b/in/g");
	assert_gone(b); /* deleted, because its last entry was moved away */
}

static void an_open_file_in_a_deleted_directory_keeps_its_content(void **state)
{
	put("/d/f", "123");
	struct node *d = see(world.root, "d", true, fixture_directory(&world.fixture, "/d/").id);
	struct node *f = see_open(d, "/d/f");
	fall_behind();
	assert_int_equal(fixture_delete(&world.fixture, "/d/f"), ERR_OK);
	catch_up();
	assert_int_equal(world.size, 3);
	assert_gone(f);
	assert_gone(d);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(nodes_get_the_revision_of_newer_contents),
	    CASE(a_deleted_open_file_keeps_its_content),
	    CASE(open_files_that_changed_places_are_followed),
	    CASE(a_moved_file_is_followed_although_it_was_never_opened),
	    CASE(directories_are_followed),
	    CASE(an_open_file_in_a_deleted_directory_keeps_its_content),
	};
	return UNIT_RUN(tests);
}
