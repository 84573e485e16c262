/* SPDX-License-Identifier: Apache-2.0 */
/* The next mount gets the state of the old one: nodes and their places, staged content, and the positions of readers
 * and directory listings. */
#include "fs/restart/takeover.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/limits.h"
#include "fs/fs.h"
#include "fs/stage/handle.h"
#include "fs/stage/stage.h"
#include "fs/restart/sections.h"
#include "tests/support/solo.h"
#include "tests/unit/unit.h"

enum { ID_DIRECTORY = 5001, ID_FILE, ID_GONE, ID_STAGED, REVISION = 10, SAVED_BYTES_MAX = 1 << 20 };

struct world {
	char directory[40], data[64];
	struct replica *replica;
	struct fs *old, *new;
	struct arena arena;
	struct buffer saved;
};

static struct fs *open_fs(struct world *world, const char *name)
{
	char mount[80];
	struct fs *fs;
	snprintf(mount, sizeof mount, "%s/%s", world->directory, name);
	assert_int_equal(mkdir(mount, 0700), 0);
	struct fs_options options = {.mount_point = mount, .file_bytes_max = LIMIT_VALUE_BYTES_DEFAULT};
	assert_int_equal(fs_open(&options, world->replica, &fs), ERR_OK);
	return fs;
}

static int setup(void **state)
{
	struct world *world = calloc(1, sizeof *world);
	snprintf(world->directory, sizeof world->directory, "/tmp/etcfs-takeover.XXXXXX");
	assert_non_null(mkdtemp(world->directory));
	snprintf(world->data, sizeof world->data, "%s/data", world->directory);
	assert_int_equal(mkdir(world->data, 0700), 0);
	struct replica_options options = {.name = "solo",
	                                  .data_directory = world->data,
	                                  .value_bytes_max = LIMIT_VALUE_BYTES_DEFAULT,
	                                  .memory_bytes = 8 << 20};
	assert_int_equal(replica_open(&options, &world->replica), ERR_OK);
	world->old = open_fs(world, "old");
	world->new = open_fs(world, "new");
	arena_init(&world->arena);
	buffer_init(&world->saved, SAVED_BYTES_MAX);
	*state = world;
	return 0;
}

static int teardown(void **state)
{
	struct world *world = *state;
	fs_close(world->old);
	fs_close(world->new);
	replica_close(world->replica);
	assert_int_equal(file_remove_tree(world->directory), ERR_OK);
	arena_fini(&world->arena);
	buffer_fini(&world->saved);
	free(world);
	return 0;
}

/* ---- steps ---- */

static struct node *see(struct fs *fs, struct node *parent, const char *segment, bool is_directory, uint64_t id)
{
	struct node_place place = {
	    .parent = parent, .segment = bytes_of_string(segment), .is_directory = is_directory, .record_id = id};
	return node_bind_anyway(fs->nodes, &place);
}

static void assert_key(struct world *world, uint64_t id, const char *expected)
{
	struct node *node = node_find(world->new->nodes, id);
	struct bytes key;
	int64_t revision;
	assert_non_null(node);
	assert_int_equal(node_key(world->new->nodes, node, &world->arena, &key, &revision), ERR_OK);
	assert_true(bytes_equal(key, bytes_of_string(expected)));
	node_unpin(world->new->nodes, node);
}

static enum err load(struct fs *fs, struct bytes saved)
{
	struct cursor cursor = cursor_over(saved);
	struct node **nodes = NULL;
	size_t count = 0;
	enum err err = node_table_load(fs->nodes, &cursor, &nodes, &count);
	if (err == ERR_OK)
		err = stage_load_all(fs, &cursor);
	if (err == ERR_OK)
		err = handle_load_all(fs, &cursor);
	if (err == ERR_OK)
		err = stage_load_doubts(fs, &cursor);
	for (size_t i = 0; i < count; i++)
		node_unpin(fs->nodes, nodes[i]);
	free(nodes);
	return err;
}

static void save(struct world *world)
{
	node_table_save(world->old->nodes, &world->saved);
	stage_save_all(world->old, &world->saved);
	handle_save_all(world->old, &world->saved);
	stage_save_doubts(world->old, &world->saved);
}

static void take_over(struct world *world)
{
	save(world);
	assert_int_equal(load(world->new, buffer_bytes(&world->saved)), ERR_OK);
}

/* ---- cases ---- */

static void nodes_keep_their_places_and_lookup_counts(void **state)
{
	struct world *world = *state;
	struct node_table *nodes = world->old->nodes;
	struct node *root = node_find(nodes, NODE_ID_ROOT);
	struct node *directory = see(world->old, root, "d", true, ID_DIRECTORY);
	struct node *file = see(world->old, directory, "f", false, ID_FILE);
	struct node *gone = see(world->old, directory, "g", false, ID_GONE);
	for (int times = 0; times < 3; times++)
		node_count_lookup(nodes, file);
	node_count_lookup(nodes, gone);
	node_mark_gone(nodes, gone);
	node_unpin(nodes, gone);
	node_unpin(nodes, file);
	node_unpin(nodes, directory);
	node_unpin(nodes, root);
	take_over(world);
	assert_key(world, ID_DIRECTORY, "/d/");
	assert_key(world, ID_FILE, "/d/f");
	gone = node_find(world->new->nodes, ID_GONE);
	assert_int_equal(node_look(world->new->nodes, gone, &world->arena).state, NODE_GONE);
	node_unpin(world->new->nodes, gone);
	node_forget(world->new->nodes, ID_FILE, 2);
	assert_key(world, ID_FILE, "/d/f");
	node_forget(world->new->nodes, ID_FILE, 1);
	assert_null(node_find(world->new->nodes, ID_FILE));
	assert_null(node_find(world->new->nodes, ID_DIRECTORY));
}

static struct handle *open_staged(struct world *world, const char *text)
{
	struct node *root = node_find(world->old->nodes, NODE_ID_ROOT), *node;
	struct node_place place = {.parent = root, .segment = BYTES_LITERAL("s"), .record_id = ID_STAGED};
	assert_int_equal(node_stage(world->old->nodes, &place, &node), ERR_OK);
	struct handle *handle = handle_new_file(world->old, node, O_WRONLY | O_APPEND);
	stage_create(handle->stage, &(struct attr){.mode = S_IFREG | 0640, .uid = 7}, 1, 0);
	struct stage_write write = {.data = bytes_of_string(text), .append = true, .writer = 1};
	assert_int_equal(stage_write(handle->stage, &write, NULL), STAGE_DONE);
	node_unpin(world->old->nodes, node);
	node_unpin(world->old->nodes, root);
	return handle;
}

static struct handle *taken(struct world *world, const struct handle *handle)
{
	struct fuse_file_info info = {.fh = handle->number};
	struct handle *found = handle_of(world->new, &info);
	assert_non_null(found);
	assert_int_equal(found->kind, handle->kind);
	return found;
}

static void unsaved_data_is_taken_over(void **state)
{
	struct world *world = *state;
	struct handle *old = open_staged(world, "half a file");
	old->stage->unsaved.doubt = (struct doubt){.mount = 1, .op = 2, .revision = 3};
	old->stage->unsaved.cut_off = true;
	old->stage->replacing = old->number;
	authors_set(&old->stage->authors, (struct author){.handle = old->number, .writes = true, .lost = true});
	take_over(world);
	struct handle *new = taken(world, old);
	struct bytes content;
	struct stat stat = {0};
	assert_int_equal(new->stage->unsaved.doubt.op, 2);
	assert_int_equal(new->stage->unsaved.attr_set, old->stage->unsaved.attr_set);
	assert_true(stage_look(new->stage).is_cut_off);
	assert_int_equal(new->stage->replacing, new->number);
	assert_true(authors_get(&new->stage->authors, new->number).writes);
	assert_int_equal(stage_result(new->stage, new->number, 0), EIO);
	assert_int_equal(stage_result(new->stage, new->number, 0), 0);
	assert_true(new->writable &&new->append &&stage_look(new->stage).has_writes);
	assert_int_equal(stage_read(new->stage, 5, 100, &world->arena, &content), STAGE_DONE);
	assert_true(bytes_equal(content, BYTES_LITERAL("a file")));
	assert_true(stage_stat(new->stage, &stat));
	assert_int_equal(stat.st_mode, S_IFREG | 0640);
	assert_int_equal(stat.st_uid, 7);
}

static void readers_and_listings_continue_at_their_positions(void **state)
{
	struct world *world = *state;
	struct node *root = node_find(world->old->nodes, NODE_ID_ROOT);
	struct node *file = see(world->old, root, "f", false, ID_FILE);
	struct handle *reads = handle_new_file(world->old, file, O_RDONLY);
	struct handle *lists = handle_new_directory(world->old, root), *shares[2];
	reader_begin(&reads->reader, BYTES_LITERAL("read and rest"), 8);
	stage_created_excl(reads, 1, 0);
	listing_number(lists->listing, BYTES_LITERAL("a"), true);
	size_t second = listing_number(lists->listing, BYTES_LITERAL("b"), false);
	for (int i = 0; i < 2; i++) {
		shares[i] = handle_new_directory(world->old, root);
		assert_int_equal(handle_share_listing(world->old, shares[i]), i != 0);
		listing_number(shares[i]->listing, BYTES_LITERAL("c"), false);
	}
	node_unpin(world->old->nodes, file);
	node_unpin(world->old->nodes, root);
	take_over(world);
	struct bytes rest, segment;
	bool is_directory;
	assert_true(reader_continue(&taken(world, reads)->reader, 8, 100, &world->arena, &rest));
	assert_true(bytes_equal(rest, BYTES_LITERAL(" rest")));
	assert_true(listing_child(taken(world, lists)->listing, second, &world->arena, &segment, &is_directory));
	assert_true(bytes_equal(segment, BYTES_LITERAL("b")) && !is_directory);
	assert_ptr_equal(taken(world, shares[0])->listing, taken(world, shares[1])->listing);
	assert_true(
	    listing_child(taken(world, shares[0])->listing, LISTING_FIRST, &world->arena, &segment, &is_directory));
	assert_true(bytes_equal(segment, BYTES_LITERAL("c")));
	assert_true(stage_is_written_by(taken(world, reads)->stage, 1)); /* its fchmod is staged */
	struct handle *next = handle_new_virtual(world->new);
	assert_true(next->number > lists->number); /* no number is used twice */
}

static void readers_that_have_left_their_content_are_taken_over(void **state)
{
	struct world *world = *state;
	struct node *root = node_find(world->old->nodes, NODE_ID_ROOT);
	struct node *file = see(world->old, root, "f", false, ID_FILE);
	struct handle *left = handle_new_file(world->old, file, O_RDONLY);
	struct handle *large = handle_new_file(world->old, file, O_RDONLY);
	size_t size = READER_BYTES_MAX + 1;
	reader_begin(&left->reader, BYTES_LITERAL("read and rest"), 8);
	reader_stop(&left->reader);
	reader_begin(&large->reader, bytes_of(arena_zero(&world->arena, size, 1), size), 8);
	node_unpin(world->old->nodes, file);
	node_unpin(world->old->nodes, root);
	take_over(world);
	assert_int_equal(reader_reach(&taken(world, left)->reader, 8, 1), READER_ELSEWHERE);
	assert_int_equal(reader_reach(&taken(world, large)->reader, 8, 1), READER_ELSEWHERE);
}

static void a_truncated_table_is_refused(void **state)
{
	struct world *world = *state;
	struct node *root = node_find(world->old->nodes, NODE_ID_ROOT);
	struct node *directory = see(world->old, root, "directory", true, ID_DIRECTORY);
	struct node *file = see(world->old, directory, "file", false, ID_FILE);
	node_table_save(world->old->nodes, &world->saved);
	for (size_t size = 0; size < world->saved.size; size++) {
		struct node_table *table = node_table_new("", stage_free, NULL);
		struct cursor cursor = cursor_over(bytes_of(world->saved.data, size));
		struct node **nodes;
		size_t count;
		assert_int_equal(node_table_load(table, &cursor, &nodes, &count), ERR_CORRUPT);
		free(nodes);
		node_table_free(table);
	}
	node_unpin(world->old->nodes, file);
	node_unpin(world->old->nodes, directory);
	node_unpin(world->old->nodes, root);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(nodes_keep_their_places_and_lookup_counts),
	    CASE(unsaved_data_is_taken_over),
	    CASE(readers_and_listings_continue_at_their_positions),
	    CASE(readers_that_have_left_their_content_are_taken_over),
	    CASE(a_truncated_table_is_refused),
	};
	return UNIT_RUN(tests);
}
