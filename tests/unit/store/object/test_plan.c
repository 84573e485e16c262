/* SPDX-License-Identifier: Apache-2.0 */
/* Plans on a real store. The tests check their effect without interference, and a guard for each fact that they
 * depend on. */
#include "store/object/plan.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/file.h"
#include "base/limits.h"
#include "tests/support/solo.h"
#include "tests/unit/unit.h"

struct world {
	char directory[40];
	struct replica *replica;
	struct arena arena;
};

static int setup(void **state)
{
	struct world *world = calloc(1, sizeof *world);
	snprintf(world->directory, sizeof world->directory, "/tmp/etcfs-plan.XXXXXX");
	assert_non_null(mkdtemp(world->directory));
	struct replica_options options = {.name = "solo",
	                                  .data_directory = world->directory,
	                                  .value_bytes_max = LIMIT_VALUE_BYTES_DEFAULT,
	                                  .memory_bytes = 8 << 20};
	assert_int_equal(replica_open(&options, &world->replica), ERR_OK);
	assert_int_equal(replica_start(world->replica), ERR_OK);
	arena_init(&world->arena);
	*state = world;
	return 0;
}

static int teardown(void **state)
{
	struct world *world = *state;
	replica_stop(world->replica);
	replica_close(world->replica);
	assert_int_equal(file_remove_tree(world->directory), ERR_OK);
	arena_fini(&world->arena);
	free(world);
	return 0;
}

/* ---- helpers ---- */

static void client_does(struct world *world, struct kv_op op)
{
	struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}};
	struct kv_result *result = solo_apply_remote(world->replica, &command);
	assert_int_equal(result->err, ERR_OK);
	kv_result_free(result);
}

static void client_puts(struct world *world, const char *key, const char *value)
{
	client_does(
	    world,
	    (struct kv_op){.kind = KV_PUT,
	                   .put = {.key = bytes_of_string(key), .value = bytes_of_string(value), .keep_attr = true}});
}

static void client_deletes(struct world *world, const char *key)
{
	client_does(world, (struct kv_op){.kind = KV_DELETE, .del = {.range = {.start = bytes_of_string(key)}}});
}

static bool exists(struct world *world, const char *key)
{
	struct object object;
	struct kv_view *view = kv_view_open(replica_kv(world->replica));
	enum err err = object_read(view, bytes_of_string(key), &world->arena, &object);
	kv_view_close(view);
	assert_true(err == ERR_OK || err == ERR_NOT_FOUND);
	return err == ERR_OK;
}

static struct object object_at(struct world *world, const char *key)
{
	struct object object;
	struct kv_view *view = kv_view_open(replica_kv(world->replica));
	assert_int_equal(object_read(view, bytes_of_string(key), &world->arena, &object), ERR_OK);
	kv_view_close(view);
	return object;
}

static struct dentry dentry_at(struct world *world, const char *parent, const char *name)
{
	struct object directory = {.key = bytes_of_string(parent), .is_directory = true, .is_root = true};
	if (strcmp(parent, "/") != 0)
		directory = object_at(world, parent);
	struct dentry dentry;
	struct kv_view *view = kv_view_open(replica_kv(world->replica));
	assert_int_equal(dentry_read(view, &directory, name, &world->arena, &dentry), VERDICT_GO);
	kv_view_close(view);
	return dentry;
}

/* True: the transaction was applied. False: a guard failed. */
static bool apply(struct world *world, const struct plan *plan)
{
	struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = plan_txn(plan)};
	struct kv_result *result = solo_apply_remote(world->replica, &command);
	assert_int_equal(result->err, ERR_OK);
	bool succeeded = result->succeeded;
	kv_result_free(result);
	return succeeded;
}

static struct plan planned(struct world *world)
{
	struct plan plan;
	plan_init(&plan, &world->arena);
	return plan;
}

static enum verdict make_at(struct world *world, struct plan *plan, const char *parent, const char *name,
                            enum note_kind kind)
{
	struct dentry dentry = dentry_at(world, parent, name);
	struct plan_make make = {.kind = kind, .value = BYTES_LITERAL("v")};
	if (kind == NOTE_MKDIR)
		make.value = BYTES_NONE;
	return plan_make(plan, &dentry, &make);
}

static void make(struct world *world, const char *parent, const char *name, enum note_kind kind)
{
	struct plan plan = planned(world);
	assert_int_equal(make_at(world, &plan, parent, name, kind), VERDICT_GO);
	assert_true(apply(world, &plan));
}

static enum verdict rename_at(struct world *world, struct plan *plan, const char *from[2], const char *to[2],
                              enum plan_rename_mode mode)
{
	struct dentry from_dentry = dentry_at(world, from[0], from[1]), to_dentry = dentry_at(world, to[0], to[1]);
	return plan_rename(plan, &from_dentry, &to_dentry, mode, 42);
}

#define AT(parent, name) ((const char *[2]){parent, name})

/* ---- make ---- */

static void a_name_is_taken_once(void **state)
{
	struct world *world = *state;
	struct plan first = planned(world), second = planned(world), directory = planned(world);
	assert_int_equal(make_at(world, &first, "/", "f", NOTE_CREATE), VERDICT_GO);
	assert_int_equal(make_at(world, &second, "/", "f", NOTE_CREATE), VERDICT_GO);
	assert_int_equal(make_at(world, &directory, "/", "f", NOTE_MKDIR), VERDICT_GO);
	assert_true(apply(world, &first));
	assert_false(apply(world, &second));
	assert_false(apply(world, &directory));
	assert_int_equal(make_at(world, &second, "/", "f", NOTE_CREATE), VERDICT_EXISTS);
}

static void a_name_below_which_keys_live_is_taken(void **state)
{
	struct world *world = *state;
	struct plan file = planned(world);
	assert_int_equal(make_at(world, &file, "/", "d", NOTE_CREATE), VERDICT_GO);
	client_puts(world, "/d/k", "1");
	assert_false(apply(world, &file));
	assert_int_equal(make_at(world, &file, "/", "d", NOTE_CREATE), VERDICT_EXISTS);
}

static void nothing_is_made_in_a_directory_that_is_another_by_now(void **state)
{
	struct world *world = *state;
	make(world, "/", "d", NOTE_MKDIR);
	struct plan plan = planned(world), gone = planned(world);
	assert_int_equal(make_at(world, &plan, "/d/", "f", NOTE_CREATE), VERDICT_GO);
	assert_int_equal(make_at(world, &gone, "/d/", "g", NOTE_CREATE), VERDICT_GO);
	client_deletes(world, "/d/");
	assert_false(apply(world, &gone));
	make(world, "/", "d", NOTE_MKDIR);
	assert_false(apply(world, &plan));
}

static void a_directory_that_keys_imply_is_a_parent_too(void **state)
{
	struct world *world = *state;
	client_puts(world, "/api/k", "1");
	make(world, "/api/", "f", NOTE_CREATE);
	assert_true(exists(world, "/api/f"));
}

static void a_reserved_name_is_refused(void **state)
{
	struct world *world = *state;
	struct plan plan = planned(world);
	assert_int_equal(make_at(world, &plan, "/", ".etcfs:x", NOTE_CREATE), VERDICT_NAME_RESERVED);
	assert_int_equal(make_at(world, &plan, "/", ".etcfs", NOTE_MKDIR), VERDICT_NAME_RESERVED);
	assert_int_equal(make_at(world, &plan, "/", ".etcfs:vk", NOTE_MKDIR), VERDICT_NAME_RESERVED);
	assert_int_equal(make_at(world, &plan, "/", ".etcfs:unknown", NOTE_CREATE), VERDICT_NAME_RESERVED);
}

static void what_is_shown_escaped_is_made_so(void **state)
{
	struct world *world = *state;
	make(world, "/", ".etcfs:x", NOTE_MKDIR);
	make(world, "//", ".etcfs:x..", NOTE_CREATE);
	make(world, "//", ".etcfs:x.etcfs:v", NOTE_CREATE);
	assert_true(exists(world, "//..") && exists(world, "//.etcfs:v"));
}

static void a_value_keeps_the_name_that_it_was_made_with(void **state)
{
	struct world *world = *state;
	make(world, "/", "d", NOTE_MKDIR);
	make(world, "/d/", ".etcfs:vk", NOTE_CREATE);
	assert_true(exists(world, "/d/k") && exists(world, "/d/k/"));
	struct dentry hidden = dentry_at(world, "/d/", "k"), value = dentry_at(world, "/d/", ".etcfs:vk");
	struct plan plan = planned(world);
	assert_int_equal(hidden.kind, DENTRY_NEGATIVE);
	assert_int_equal(make_at(world, &plan, "/d/", "k", NOTE_CREATE), VERDICT_EXISTS);
	assert_int_equal(plan_unlink(&plan, &value), VERDICT_GO);
	assert_true(apply(world, &plan));
	assert_false(exists(world, "/d/k") || exists(world, "/d/k/"));
	assert_true(exists(world, "/d/"));
}

static void the_directory_that_comes_later_stays_when_the_value_goes(void **state)
{
	struct world *world = *state;
	make(world, "/", ".etcfs:vk", NOTE_CREATE);
	struct dentry value = dentry_at(world, "/", ".etcfs:vk");
	make(world, "/", "k", NOTE_MKDIR);
	assert_int_equal(dentry_at(world, "/", "k").kind, DENTRY_DIRECTORY);
	struct plan plan = planned(world);
	assert_int_equal(plan_unlink(&plan, &value), VERDICT_GO);
	assert_false(apply(world, &plan)); /* it was created after the plan */
	plan = planned(world);
	value = dentry_at(world, "/", ".etcfs:vk");
	assert_int_equal(plan_unlink(&plan, &value), VERDICT_GO);
	assert_true(apply(world, &plan));
	assert_true(!exists(world, "/k") && exists(world, "/k/"));
}

/* ---- remove ---- */

static void unlinking_the_last_entry_keeps_the_directory_and_its_identity(void **state)
{
	struct world *world = *state;
	client_puts(world, "/d/only", "1");
	uint64_t id = object_id(&(struct object[]){object_at(world, "/d/")}[0]);
	struct plan plan = planned(world);
	struct dentry dentry = dentry_at(world, "/d/", "only");
	assert_int_equal(plan_unlink(&plan, &dentry), VERDICT_GO);
	assert_true(apply(world, &plan));
	assert_false(exists(world, "/d/only"));
	struct object directory = object_at(world, "/d/");
	assert_true(object_id(&directory) == id && directory.has_record);
}

static void unlinking_one_of_two_makes_no_marker(void **state)
{
	struct world *world = *state;
	client_puts(world, "/d/a", "1");
	client_puts(world, "/d/b", "1");
	struct plan first = planned(world), second = planned(world);
	struct dentry a = dentry_at(world, "/d/", "a"), b = dentry_at(world, "/d/", "b");
	assert_int_equal(plan_unlink(&first, &a), VERDICT_GO);
	assert_int_equal(plan_unlink(&second, &b), VERDICT_GO);
	assert_true(apply(world, &first));
	assert_false(object_at(world, "/d/").has_record);
	/* when it was planned there were two entries, and this is the last one */
	assert_true(apply(world, &second));
	assert_true(object_at(world, "/d/").has_record);
}

static void a_file_that_is_another_by_now_is_not_unlinked(void **state)
{
	struct world *world = *state;
	client_puts(world, "/f", "1");
	struct plan plan = planned(world);
	struct dentry dentry = dentry_at(world, "/", "f");
	assert_int_equal(plan_unlink(&plan, &dentry), VERDICT_GO);
	client_deletes(world, "/f");
	client_puts(world, "/f", "2");
	assert_false(apply(world, &plan));
	assert_true(exists(world, "/f"));
}

static void a_directory_is_removed_only_when_it_is_empty_at_that_moment(void **state)
{
	struct world *world = *state;
	make(world, "/", "d", NOTE_MKDIR);
	struct plan plan = planned(world);
	struct dentry dentry = dentry_at(world, "/", "d");
	assert_int_equal(plan_rmdir(&plan, &dentry), VERDICT_GO);
	make(world, "/d/", "f", NOTE_CREATE);
	assert_false(apply(world, &plan));
	dentry = dentry_at(world, "/", "d");
	assert_int_equal(plan_rmdir(&plan, &dentry), VERDICT_NOT_EMPTY);
	assert_int_equal(plan_unlink(&plan, &dentry), VERDICT_IS_DIRECTORY);
	struct dentry file = dentry_at(world, "/d/", "f"), nothing = dentry_at(world, "/d/", "g");
	assert_int_equal(plan_rmdir(&plan, &file), VERDICT_NOT_DIRECTORY);
	assert_int_equal(plan_rmdir(&plan, &nothing), VERDICT_ABSENT);
	assert_int_equal(plan_unlink(&plan, &nothing), VERDICT_ABSENT);
}

static void only_other_permissions_close_a_key_to_clients(void **state)
{
	struct world *world = *state;
	client_puts(world, "/k", "1");
	struct object object = object_at(world, "/k");
	struct attr attr;
	assert_int_equal(object_attr(&object, &attr), ERR_OK);
	attr.mtime_ns = 5; /* as a save and `touch` do */
	attr.mode |= S_ISUID;
	for (int closes = 0; closes <= 1; closes++) {
		struct plan plan = planned(world);
		struct plan_content content = {.kind = NOTE_WRITE, .attr = attr_encode(&attr, &world->arena)};
		assert_int_equal(plan_attr(&plan, &object, &attr), VERDICT_GO);
		assert_int_equal(plan_content(&plan, &object, &content), VERDICT_GO);
		assert_true(plan.ops[0].put.closes == closes && plan.ops[1].put.closes == closes);
		attr.uid = 7;
	}
}

static void a_new_file_with_the_same_permissions_leaves_a_key_open(void **state)
{
	struct world *world = *state;
	client_puts(world, "/k", "1");
	client_puts(world, "/new", "2");
	struct dentry from = dentry_at(world, "/", "new"), to = dentry_at(world, "/", "k");
	to.object.record.is_open = true;
	struct plan plan = planned(world);
	assert_int_equal(plan_rename(&plan, &from, &to, PLAN_REPLACE, 7), VERDICT_GO);
	assert_true(plan.ops[0].move.keeps_open);
	struct attr secret = {.mode = S_IFREG | 0600};
	from.object.record.attr = attr_encode(&secret, &world->arena);
	plan = planned(world);
	assert_int_equal(plan_rename(&plan, &from, &to, PLAN_REPLACE, 7), VERDICT_GO);
	assert_false(plan.ops[0].move.keeps_open);
}

/* ---- rename ---- */

static void a_rename_keeps_the_identity_and_replaces_a_file(void **state)
{
	struct world *world = *state;
	make(world, "/", "a", NOTE_CREATE);
	make(world, "/", "b", NOTE_CREATE);
	uint64_t id = object_at(world, "/a").record.id;
	struct plan plan = planned(world);
	assert_int_equal(rename_at(world, &plan, AT("/", "a"), AT("/", "b"), PLAN_NO_REPLACE), VERDICT_EXISTS);
	plan = planned(world);
	assert_int_equal(rename_at(world, &plan, AT("/", "a"), AT("/", "b"), PLAN_REPLACE), VERDICT_GO);
	assert_true(apply(world, &plan));
	assert_false(exists(world, "/a"));
	assert_true(object_at(world, "/b").record.id == id);
}

static void a_full_directory_moves_whole_and_keeps_its_old_parent(void **state)
{
	struct world *world = *state;
	client_puts(world, "/p/d/x/f", "1");
	make(world, "/", "q", NOTE_MKDIR);
	uint64_t id = object_at(world, "/p/d/").directory.id;
	struct plan plan = planned(world);
	assert_int_equal(rename_at(world, &plan, AT("/p/", "d"), AT("/q/", "e"), PLAN_REPLACE), VERDICT_GO);
	assert_true(apply(world, &plan));
	assert_true(exists(world, "/q/e/x/f") && exists(world, "/p/") && !exists(world, "/p/d/"));
	assert_true(object_at(world, "/q/e/").directory.id == id);
}

static void a_directory_replaces_only_an_empty_directory(void **state)
{
	struct world *world = *state;
	make(world, "/", "a", NOTE_MKDIR);
	make(world, "/", "b", NOTE_MKDIR);
	make(world, "/", "f", NOTE_CREATE);
	struct plan plan = planned(world);
	assert_int_equal(rename_at(world, &plan, AT("/", "a"), AT("/", "f"), PLAN_REPLACE), VERDICT_NOT_DIRECTORY);
	assert_int_equal(rename_at(world, &plan, AT("/", "f"), AT("/", "a"), PLAN_REPLACE), VERDICT_IS_DIRECTORY);
	plan = planned(world);
	assert_int_equal(rename_at(world, &plan, AT("/", "a"), AT("/", "b"), PLAN_REPLACE), VERDICT_GO);
	make(world, "/b/", "late", NOTE_CREATE);
	assert_false(apply(world, &plan));
	plan = planned(world);
	assert_int_equal(rename_at(world, &plan, AT("/", "a"), AT("/", "b"), PLAN_REPLACE), VERDICT_NOT_EMPTY);
}

static void nothing_is_renamed_into_itself(void **state)
{
	struct world *world = *state;
	make(world, "/", "a", NOTE_MKDIR);
	make(world, "/a/", "b", NOTE_MKDIR);
	make(world, "/a/", "f", NOTE_CREATE);
	struct plan plan = planned(world);
	assert_int_equal(rename_at(world, &plan, AT("/", "a"), AT("/a/b/", "c"), PLAN_REPLACE), VERDICT_INTO_ITSELF);
	assert_int_equal(rename_at(world, &plan, AT("/a/", "f"), AT("/", "a"), PLAN_EXCHANGE), VERDICT_INTO_ITSELF);
	assert_int_equal(rename_at(world, &plan, AT("/a/", "b"), AT("/", "a"), PLAN_REPLACE), VERDICT_NOT_EMPTY);
	plan = planned(world);
	assert_int_equal(rename_at(world, &plan, AT("/a/", "f"), AT("/a/", "f"), PLAN_REPLACE), VERDICT_DONE);
}

static void a_file_and_a_directory_change_places(void **state)
{
	struct world *world = *state;
	make(world, "/", "f", NOTE_CREATE);
	make(world, "/", "d", NOTE_MKDIR);
	make(world, "/d/", "in", NOTE_CREATE);
	uint64_t file = object_at(world, "/f").record.id, directory = object_at(world, "/d/").directory.id;
	struct plan plan = planned(world);
	assert_int_equal(rename_at(world, &plan, AT("/", "f"), AT("/", "d"), PLAN_EXCHANGE), VERDICT_GO);
	assert_true(apply(world, &plan));
	assert_true(object_at(world, "/d").record.id == file && object_at(world, "/f/").directory.id == directory);
	assert_true(exists(world, "/f/in") && !exists(world, "/f") && !exists(world, "/d/"));
}

static void a_rename_does_not_undo_a_chmod_that_comes_between(void **state)
{
	struct world *world = *state;
	make(world, "/", "a", NOTE_CREATE);
	struct plan rename = planned(world), chmod = planned(world);
	assert_int_equal(rename_at(world, &rename, AT("/", "a"), AT("/", "b"), PLAN_REPLACE), VERDICT_GO);
	struct object file = object_at(world, "/a");
	assert_int_equal(plan_attr(&chmod, &file, &(struct attr){.mode = S_IFREG | 0600}), VERDICT_GO);
	assert_true(apply(world, &chmod));
	assert_false(apply(world, &rename));
}

/* ---- change ---- */

static void what_somebody_else_changed_is_not_overwritten(void **state)
{
	struct world *world = *state;
	make(world, "/", "f", NOTE_CREATE);
	struct object object = object_at(world, "/f");
	struct plan content = planned(world), attr = planned(world);
	struct attr changed = {.mode = S_IFREG | 0600};
	struct plan_content asked = {.kind = NOTE_WRITE, .value = BYTES_LITERAL("mine")};
	assert_int_equal(plan_content(&content, &object, &asked), VERDICT_GO);
	assert_int_equal(plan_attr(&attr, &object, &changed), VERDICT_GO);
	client_puts(world, "/f", "theirs");
	assert_false(apply(world, &content));
	assert_false(apply(world, &attr));
	object = object_at(world, "/f");
	attr = planned(world);
	assert_int_equal(plan_attr(&attr, &object, &changed), VERDICT_GO);
	assert_true(apply(world, &attr));
	object = object_at(world, "/f");
	assert_true(bytes_equal(object.record.value, BYTES_LITERAL("theirs")));
	assert_int_equal(object_attr(&object, &changed), ERR_OK);
	assert_int_equal(changed.mode, S_IFREG | 0600);
}

static void the_attributes_of_an_implied_directory_get_a_marker(void **state)
{
	struct world *world = *state;
	client_puts(world, "/d/k", "1");
	struct object object = object_at(world, "/d/");
	uint64_t id = object.directory.id;
	struct plan plan = planned(world);
	struct attr attr = {.mode = S_IFDIR | 0700};
	assert_int_equal(plan_attr(&plan, &object, &attr), VERDICT_GO);
	assert_true(apply(world, &plan));
	object = object_at(world, "/d/");
	assert_true(object.has_record && object.directory.id == id);
	struct plan_content content = {.kind = NOTE_WRITE};
	assert_int_equal(plan_content(&plan, &object, &content), VERDICT_IS_DIRECTORY);
}

static void a_value_is_moved_with_its_name_and_not_taken_for_a_directory(void **state)
{
	struct world *world = *state;
	client_puts(world, "/k", "value");
	client_puts(world, "/k/below", "1");
	make(world, "/", "d", NOTE_MKDIR);
	make(world, "/", "f", NOTE_CREATE);
	const char *value[2] = {"/", ".etcfs:vk"}, *there[2] = {"/d/", ".etcfs:vk"}, *directory[2] = {"/", "d"};
	struct plan plan = planned(world);
	assert_int_equal(rename_at(world, &plan, value, directory, PLAN_EXCHANGE), VERDICT_NAME_RESERVED);
	assert_int_equal(rename_at(world, &plan, directory, value, PLAN_EXCHANGE), VERDICT_NAME_RESERVED);
	plan = planned(world);
	assert_int_equal(rename_at(world, &plan, value, there, PLAN_REPLACE), VERDICT_GO);
	assert_true(apply(world, &plan));
	assert_true(!exists(world, "/k") && exists(world, "/d/k") && exists(world, "/d/k/") &&
	            exists(world, "/k/below"));
	plan = planned(world);
	assert_int_equal(rename_at(world, &plan, there, value, PLAN_REPLACE), VERDICT_GO);
	assert_true(apply(world, &plan));
	assert_true(exists(world, "/k") && exists(world, "/d/") && !exists(world, "/d/k/"));
}

static void a_value_can_have_its_plain_name_back(void **state)
{
	struct world *world = *state;
	make(world, "/", "d", NOTE_MKDIR);
	make(world, "/d/", ".etcfs:vk", NOTE_CREATE);
	const char *value[2] = {"/d/", ".etcfs:vk"}, *plain[2] = {"/d/", "k"};
	struct plan plan = planned(world);
	assert_int_equal(rename_at(world, &plan, value, plain, PLAN_REPLACE), VERDICT_GO);
	assert_true(apply(world, &plan));
	assert_true(exists(world, "/d/k") && !exists(world, "/d/k/"));
	assert_int_equal(dentry_at(world, "/d/", "k").kind, DENTRY_FILE);
}

static void a_file_takes_no_directorys_place_where_a_value_is(void **state)
{
	struct world *world = *state;
	client_puts(world, "/k", "value");
	client_puts(world, "/k/below", "1");
	make(world, "/", "f", NOTE_CREATE);
	const char *directory[2] = {"/", "k"}, *file[2] = {"/", "f"};
	struct plan plan = planned(world);
	assert_int_equal(rename_at(world, &plan, directory, file, PLAN_EXCHANGE), VERDICT_GO);
	assert_false(apply(world, &plan));
	plan = planned(world);
	assert_int_equal(rename_at(world, &plan, file, directory, PLAN_EXCHANGE), VERDICT_GO);
	assert_false(apply(world, &plan));
}

/* ---- dentries ---- */

static void a_value_beside_a_directory_has_the_other_name(void **state)
{
	struct world *world = *state;
	client_puts(world, "/k", "value");
	assert_int_equal(dentry_at(world, "/", "k").kind, DENTRY_FILE);
	/* programs that know it by this name can continue */
	assert_int_equal(dentry_at(world, "/", ".etcfs:vk").kind, DENTRY_FILE);
	client_puts(world, "/k/below", "1");
	assert_int_equal(dentry_at(world, "/", "k").kind, DENTRY_DIRECTORY);
	struct dentry value = dentry_at(world, "/", ".etcfs:vk");
	assert_int_equal(value.kind, DENTRY_FILE);
	assert_true(bytes_equal(value.object.record.value, BYTES_LITERAL("value")));
}

static void a_directory_is_not_in_itself(void **state)
{
	struct world *world = *state;
	make(world, "/", "d", NOTE_MKDIR);
	assert_int_equal(dentry_at(world, "/d/", ".etcfs:x").kind, DENTRY_NEGATIVE);
	client_puts(world, "/d//below", "1"); /* the segment between the two slashes is empty */
	assert_int_equal(dentry_at(world, "/d/", ".etcfs:x").kind, DENTRY_DIRECTORY);
	assert_int_equal(dentry_at(world, "/d/", ".etcfs:v").kind, DENTRY_NEGATIVE);
}

static void a_segment_that_is_too_long_for_a_name_is_found_in_a_folder(void **state)
{
	struct world *world = *state;
	char key[400] = "/";
	memset(key + 1, 'x', 300);
	client_puts(world, key, "long");
	const char *name = filename_of_segment(bytes_of_string(key + 1), FILENAME_OF_FILE, &world->arena);
	struct dentry dentry = dentry_at(world, "/", name);
	assert_int_equal(dentry.kind, DENTRY_FILE);
	assert_true(object_id(&dentry.object) == object_at(world, key).record.id);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static void a_link_is_another_name_that_shows_in_both(void **state)
{
	struct world *world = *state;
	client_puts(world, "/d/f", "1");
	client_puts(world, "/taken", "");
	struct object file = object_at(world, "/d/f"), directory = object_at(world, "/d/");
	struct dentry to = dentry_at(world, "/", "g"), taken = dentry_at(world, "/", "taken");
	struct stat before, after;
	struct plan plan;
	assert_int_equal(object_stat(&file, &before), ERR_OK);
	plan_init(&plan, &world->arena);
	assert_int_equal(plan_link(&plan, &file, &taken), VERDICT_EXISTS);
	assert_int_equal(plan_link(&plan, &directory, &to), VERDICT_IS_DIRECTORY);
	assert_int_equal(plan_link(&plan, &file, &to), VERDICT_GO);
	assert_true(apply(world, &plan));
	assert_false(apply(world, &plan)); /* the name is taken now */
	for (size_t i = 0; i < 2; i++) {
		file = object_at(world, i == 0 ? "/d/f" : "/g");
		assert_int_equal(object_stat(&file, &after), ERR_OK);
		assert_int_equal(after.st_nlink, 2);
		assert_int_equal(after.st_ino, before.st_ino);
		assert_memory_equal(&after.st_mtim, &before.st_mtim, sizeof after.st_mtim);
		assert_memory_not_equal(&after.st_ctim, &before.st_ctim, sizeof after.st_ctim);
	}
}

static void a_renamed_link_changes_nothing_of_the_other_name(void **state)
{
	struct world *world = *state;
	client_puts(world, "/f", "1");
	client_does(world, (struct kv_op){.kind = KV_LINK, .link = {BYTES_LITERAL("/f"), BYTES_LITERAL("/g")}});
	struct kv_record before = object_at(world, "/f").record;
	struct dentry from = dentry_at(world, "/", "g"), to = dentry_at(world, "/", "h"),
	              same = dentry_at(world, "/", "f");
	struct plan plan;
	plan_init(&plan, &world->arena);
	assert_int_equal(plan_rename(&plan, &from, &same, PLAN_REPLACE, 7), VERDICT_DONE);
	assert_int_equal(plan_rename(&plan, &from, &to, PLAN_REPLACE, 7), VERDICT_GO);
	assert_true(apply(world, &plan));
	assert_int_equal(object_at(world, "/f").record.mod_revision, before.mod_revision);
	assert_int_equal(object_at(world, "/h").record.time_ns, before.time_ns);
	assert_int_equal(object_at(world, "/h").names.count, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(a_link_is_another_name_that_shows_in_both),
	    CASE(a_renamed_link_changes_nothing_of_the_other_name),
	    CASE(a_name_is_taken_once),
	    CASE(a_name_below_which_keys_live_is_taken),
	    CASE(nothing_is_made_in_a_directory_that_is_another_by_now),
	    CASE(a_directory_that_keys_imply_is_a_parent_too),
	    CASE(a_reserved_name_is_refused),
	    CASE(what_is_shown_escaped_is_made_so),
	    CASE(a_value_keeps_the_name_that_it_was_made_with),
	    CASE(the_directory_that_comes_later_stays_when_the_value_goes),
	    CASE(a_value_is_moved_with_its_name_and_not_taken_for_a_directory),
	    CASE(a_value_can_have_its_plain_name_back),
	    CASE(a_file_takes_no_directorys_place_where_a_value_is),
	    CASE(unlinking_the_last_entry_keeps_the_directory_and_its_identity),
	    CASE(unlinking_one_of_two_makes_no_marker),
	    CASE(a_file_that_is_another_by_now_is_not_unlinked),
	    CASE(a_directory_is_removed_only_when_it_is_empty_at_that_moment),
	    CASE(a_rename_keeps_the_identity_and_replaces_a_file),
	    CASE(a_full_directory_moves_whole_and_keeps_its_old_parent),
	    CASE(a_directory_replaces_only_an_empty_directory),
	    CASE(nothing_is_renamed_into_itself),
	    CASE(a_file_and_a_directory_change_places),
	    CASE(a_rename_does_not_undo_a_chmod_that_comes_between),
	    CASE(what_somebody_else_changed_is_not_overwritten),
	    CASE(the_attributes_of_an_implied_directory_get_a_marker),
	    CASE(only_other_permissions_close_a_key_to_clients),
	    CASE(a_new_file_with_the_same_permissions_leaves_a_key_open),
	    CASE(a_value_beside_a_directory_has_the_other_name),
	    CASE(a_directory_is_not_in_itself),
	    CASE(a_segment_that_is_too_long_for_a_name_is_found_in_a_folder),
	};
	return UNIT_RUN(tests);
}
