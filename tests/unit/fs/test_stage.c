/* SPDX-License-Identifier: Apache-2.0 */
/* Staged content and its commits with a single replica, without a mount: other members, timeouts and lost answers
 * during a save. */
#include "fs/stage/stage.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/buffer.h"
#include "base/clock.h"
#include "base/cursor.h"
#include "base/limits.h"
#include "fs/op/entry.h"
#include "fs/stage/dirty_list.h"
#include "fs/restart/sections.h"
#include "tests/unit/fs/stage_fixture.h"

/* Opens a file in a directory of the root. */
static struct handle *opened_at(struct world *world, const char *directory, const char *name)
{
	struct call_found parent, found;
	struct node *root = node_find(world->fs->nodes, NODE_ID_ROOT);
	struct kv_view *view = fs_view(world->fs);
	assert_int_equal(entry_find(world->fs, view, root, directory, &world->arena, &parent), VERDICT_GO);
	assert_int_equal(entry_find(world->fs, view, parent.node, name, &world->arena, &found), VERDICT_GO);
	kv_view_close(view);
	struct handle *handle = handle_new_file(world->fs, found.node, O_RDWR);
	node_unpin(world->fs->nodes, found.node);
	node_unpin(world->fs->nodes, parent.node);
	node_unpin(world->fs->nodes, root);
	return handle;
}

/* ---- cases ---- */

static void a_view_older_than_the_node_is_refused(void **state)
{
	struct world *world = *state;
	client_puts(world, "old");
	struct handle *handle = opened(world);
	struct kv_view *view = fs_view(world->fs);
	client_puts(world, "new");
	struct stage_write write = {.data = bytes_of_string("x")};
	assert_int_equal(stage_write(handle->stage, &write, NULL), STAGE_LOAD);
	assert_int_equal(stage_load(handle->stage, view, &world->arena), VERDICT_AGAIN);
	assert_int_equal(stage_write(handle->stage, &write, NULL), STAGE_LOAD);
	assert_int_equal(stage_load(handle->stage, view, &world->arena), VERDICT_AGAIN);
	kv_view_close(view);
	load(world, handle);
	assert_int_equal(stage_write(handle->stage, &write, NULL), STAGE_DONE);
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "xew");
	handle_free(world->fs, handle);
}

static void attributes_are_merged_into_a_newer_content(void **state)
{
	struct world *world = *state;
	client_puts(world, "old");
	struct handle *handle = opened(world);
	load(world, handle);
	struct stat asked = {.st_mode = S_IFREG | 0600};
	assert_int_equal(stage_set_attr(handle->stage, &asked, FUSE_SET_ATTR_MODE, NULL), STAGE_DONE);
	client_puts(world, "newer");
	assert_int_equal(save(world, handle), 0);
	expect_read(world, handle, "newer");
	append(handle, "!");
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "newer!");
	handle_free(world->fs, handle);
}

/* The kernel releases a file after close(2) has returned. By then, the next save may have emptied the file, but not
 * written it yet. */
static void the_release_of_one_handle_does_not_save_half_of_the_next_save(void **state)
{
	struct world *world = *state;
	client_puts(world, "old");
	struct handle *first = opened(world), *next = opened(world);
	load(world, next);
	assert_int_equal(stage_resize(next->stage, 0, NULL), STAGE_DONE);
	stage_commit_last(first->stage);
	first->writable = false;
	handle_free(world->fs, first);
	assert_true(stage_look(next->stage).wants_commit);
	expect_stored(world, "old");
	append(next, "new");
	stage_commit_last(next->stage);
	next->writable = false;
	dirty_list_wait(world->fs->dirty_list, clock_steady_ns() + slow_scaled(UNIT_PATIENCE_MS) * CLOCK_NS_PER_MS);
	expect_stored(world, "new");
	handle_free(world->fs, next);
}

static void content_that_was_reported_as_unsaved_is_not_saved_later(void **state)
{
	struct world *world = *state;
	client_puts(world, "old");
	struct handle *handle = opened(world);
	load(world, handle);
	append(handle, "+");
	solo_set_weather(world->replica, SOLO_NO_QUORUM);
	assert_int_equal(save(world, handle), EROFS);
	solo_set_weather(world->replica, SOLO_FAIR);
	assert_false(stage_commit(handle->stage, NULL));
	handle_free(world->fs, handle);
	handle = opened(world);
	assert_int_equal(save(world, handle), 0);
	handle_free(world->fs, handle);
	expect_stored(world, "old");
}

static void an_fsync_that_failed_can_be_tried_again(void **state)
{
	struct world *world = *state;
	client_puts(world, "old");
	struct handle *handle = opened(world);
	load(world, handle);
	append(handle, "+");
	solo_set_weather(world->replica, SOLO_NO_QUORUM);
	assert_int_equal(save(world, handle), EROFS);
	solo_set_weather(world->replica, SOLO_FAIR);
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "old+");
	handle_free(world->fs, handle);
}

/* ---- commits without an answer ---- */

static void the_next_commit_includes_one_that_was_not_applied(void **state)
{
	struct world *world = *state;
	struct handle *handle = opened_in_doubt(world, SOLO_PROPOSALS_LOST);
	assert_int_equal(write_at(world, handle, 4, "cd"), EIO);
	solo_set_weather(world->replica, SOLO_FAIR);
	assert_int_equal(write_at(world, handle, 4, "ef"), 0);
	expect_stored(world, "ab23456789+");
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "ab23ef6789+");
	handle_free(world->fs, handle);
}

static void a_commit_that_was_applied_is_not_made_again(void **state)
{
	struct world *world = *state;
	struct handle *handle = opened_in_doubt(world, SOLO_ANSWERS_LOST);
	solo_set_weather(world->replica, SOLO_FAIR);
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "ab23456789+");
	handle_free(world->fs, handle);
}

static void a_later_save_by_others_survives_a_commit_in_doubt(void **state)
{
	struct world *world = *state;
	struct handle *handle = opened_in_doubt(world, SOLO_ANSWERS_LOST);
	client_puts(world, "of another");
	solo_set_weather(world->replica, SOLO_FAIR);
	assert_int_equal(write_at(world, handle, 0, "OF"), 0);
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "OF another");
	handle_free(world->fs, handle);
}

/* The kernel writes a page only once. */
static void a_page_that_is_written_while_in_doubt_is_kept(void **state)
{
	struct world *world = *state;
	struct handle *handle = opened_in_doubt(world, SOLO_ANSWERS_LOST);
	stage_give_pages(handle->stage, 0, BYTES_LITERAL("ab23456789+"));
	struct stage_write write = {.data = BYTES_LITERAL("ab23XY6789+"), .is_page = true};
	assert_int_equal(stage_write(handle->stage, &write, NULL), STAGE_DONE);
	solo_set_weather(world->replica, SOLO_FAIR);
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "ab23XY6789+");
	handle_free(world->fs, handle);
}

static void a_background_commit_in_doubt_is_repeated_in_the_background(void **state)
{
	struct world *world = *state;
	client_puts(world, "old");
	struct handle *handle = opened(world);
	load(world, handle);
	append(handle, "+");
	solo_set_weather(world->replica, SOLO_ANSWERS_LOST);
	assert_true(stage_commit(handle->stage, NULL));
	WAIT_FOR(stage_look(handle->stage).is_cut_off);
	solo_set_weather(world->replica, SOLO_FAIR);
	save_unasked(world, handle);
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "old+"); /* not "old++" */
	handle_free(world->fs, handle);
}

static enum verdict rename_plan(struct call *call, struct kv_view *view, struct plan *plan)
{
	struct object root;
	struct dentry from, to;
	enum verdict verdict = fs_object(call->fs, view, call->nodes[0], &call->scratch, &root);
	if (verdict == VERDICT_GO)
		verdict = dentry_read(view, &root, call->name, &call->scratch, &from);
	if (verdict == VERDICT_GO)
		verdict = dentry_read(view, &root, call->new_name, &call->scratch, &to);
	return verdict == VERDICT_GO ? plan_rename(plan, &from, &to, PLAN_REPLACE, 0) : verdict;
}

/* Like rename(2) on this mount, for names in the root. Returns the errno. */
static int rename_here(struct world *world, const char *from, const char *to)
{
	static const struct call_kind kind = {
	    .need = REQUEST_CHANGE, .commits_first = commit_first_names, .plan = rename_plan, .finish = save_finish};
	struct call *call = call_new(world->fs, NULL, &kind);
	call->nodes[0] = node_find(world->fs->nodes, NODE_ID_ROOT);
	call->name = from;
	call->new_name = to;
	call_run(call);
	return wait_for_answer(world);
}

/* The change log has a later change of the file by this mount, but this change is not the save. */
static void a_rename_of_the_directory_is_not_the_commit_in_doubt(void **state)
{
	struct world *world = *state;
	put(world, "/d/f", "old");
	struct handle *handle = opened_at(world, "d", "f");
	load(world, handle);
	append(handle, "+");
	solo_set_weather(world->replica, SOLO_PROPOSALS_LOST);
	assert_int_equal(save(world, handle), EIO);
	solo_set_weather(world->replica, SOLO_FAIR);
	assert_int_equal(rename_here(world, "d", "e"), 0);
	assert_int_equal(save(world, handle), 0);
	expect_stored_at(world, "/e/f", "old+");
	handle_free(world->fs, handle);
}

/* A restart in place came between the first try and the second, and the first is applied late. */
static void a_commit_by_the_earlier_daemon_is_not_made_again(void **state)
{
	struct world *world = *state;
	client_puts(world, "old");
	struct handle *handle = opened(world);
	load(world, handle);
	append(handle, "+");
	struct note note = {.kind = NOTE_APPEND, .mount = world->fs->nonce + 1, .op = 1, .path = BYTES_LITERAL("/f")};
	handle->stage->unsaved.doubt =
	    (struct doubt){.mount = note.mount, .op = note.op, .revision = handle->stage->content_revision};
	struct buffer encoded;
	buffer_init(&encoded, LIMIT_NOTE_BYTES);
	assert_int_equal(note_encode(&note, &encoded), ERR_OK);
	struct kv_op op = {.kind = KV_PUT,
	                   .put = {.key = note.path, .value = BYTES_LITERAL("old+"), .keep_attr = true}};
	struct kv_command command = {.kind = KV_COMMAND_TXN,
	                             .txn = {.success = &op, .success_count = 1, .note = buffer_bytes(&encoded)}};
	solo_precede_next(world->replica, &command);
	buffer_fini(&encoded);
	solo_set_weather(world->replica, SOLO_ANSWERS_LOST);
	assert_int_equal(save(world, handle), EIO);
	/* The next daemon knows both tries. */
	struct doubt before = handle->stage->unsaved.doubt;
	buffer_init(&encoded, LIMIT_NOTE_BYTES);
	stage_save_doubts(world->fs, &encoded);
	handle->stage->unsaved.doubt = (struct doubt){0};
	struct cursor cursor = cursor_over(buffer_bytes(&encoded));
	assert_int_equal(stage_load_doubts(world->fs, &cursor), ERR_OK);
	buffer_fini(&encoded);
	assert_int_equal(handle->stage->unsaved.doubt.mount, before.mount);
	assert_int_equal(handle->stage->unsaved.doubt.mount_now, world->fs->nonce);
	solo_set_weather(world->replica, SOLO_FAIR);
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "old+");
	handle_free(world->fs, handle);
}

/* Nothing tells any more whether it was applied. */
static void a_commit_in_doubt_for_ever_does_not_prevent_later_writes(void **state)
{
	struct world *world = *state;
	struct handle *handle = opened_in_doubt(world, SOLO_ANSWERS_LOST);
	client_puts(world, "of another");
	compact(world);
	solo_set_weather(world->replica, SOLO_FAIR);
	assert_int_equal(write_at(world, handle, 0, "OF"), EIO);
	assert_int_equal(write_at(world, handle, 0, "OF"), 0);
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "OF another");
	handle_free(world->fs, handle);
}

/* A member whose state differs from the others' refuses all until it has theirs. */
static void content_that_a_damaged_member_refuses_is_kept(void **state)
{
	struct world *world = *state;
	client_puts(world, "old");
	struct handle *handle = opened(world);
	load(world, handle);
	append(handle, "+");
	solo_set_weather(world->replica, SOLO_DIFFERS);
	assert_int_equal(save(world, handle), EROFS);
	solo_set_weather(world->replica, SOLO_FAIR);
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "old+");
	handle_free(world->fs, handle);
}

/* Like `{ echo new; cat large; echo end; } >f`: each program closes the file that the shell has opened for all. */
static void writes_after_a_refused_one_do_not_change_the_old_content(void **state)
{
	struct world *world = *state;
	client_puts(world, "0123456789");
	struct handle *handle = opened(world), *other = handle_new_file(world->fs, handle->node, O_RDWR);
	load(world, handle);
	assert_int_equal(empty(world, handle), 0);
	assert_int_equal(write_at(world, handle, 0, "new"), 0);
	refuse(world, handle);
	load(world, handle);
	expect_read(world, handle, "0123456789");
	assert_int_equal(stage_refused(handle->stage, handle->number), VERDICT_NO_SPACE);
	/* Other open files keep the current content, and get no error. */
	assert_int_equal(stage_refused(other->stage, other->number), VERDICT_GO);
	assert_int_equal(write_at(world, other, 0, "X"), 0);
	assert_int_equal(save(world, other), 0);
	expect_stored(world, "X123456789");
	assert_int_equal(stage_refused(handle->stage, handle->number), VERDICT_NO_SPACE);
	assert_int_equal(empty(world, handle), 0);
	assert_int_equal(stage_refused(handle->stage, handle->number), VERDICT_GO);
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "");
	handle_free(world->fs, other);
	handle_free(world->fs, handle);
}

/* The kernel has not forgotten it yet, because somebody watches it. */
static void an_unsaved_new_file_does_not_hide_the_file_of_another_node(void **state)
{
	struct world *world = *state;
	struct handle *handle = created(world);
	struct node *node = node_find(world->fs->nodes, node_id(handle->node));
	assert_int_equal(write_at(world, handle, 0, "ours"), 0);
	solo_set_weather(world->replica, SOLO_PROPOSALS_LOST);
	assert_int_equal(save(world, handle), EIO);
	handle_free(world->fs, handle);
	solo_set_weather(world->replica, SOLO_FAIR);
	client_puts(world, "of another");
	handle = opened(world);
	load(world, handle);
	expect_read(world, handle, "of another");
	handle_free(world->fs, handle);
	node_unpin(world->fs->nodes, node);
}

/* The same where it was applied. */
static void a_new_file_that_was_closed_in_doubt_exists_if_it_was_saved(void **state)
{
	struct world *world = *state;
	struct handle *handle = created(world);
	struct node *node = node_find(world->fs->nodes, node_id(handle->node));
	assert_int_equal(write_at(world, handle, 0, "ours"), 0);
	solo_set_weather(world->replica, SOLO_ANSWERS_LOST);
	assert_int_equal(save(world, handle), EIO);
	handle_free(world->fs, handle);
	assert_int_equal(node_look(world->fs->nodes, node, &world->arena).state, NODE_LINKED);
	solo_set_weather(world->replica, SOLO_FAIR);
	handle = opened(world);
	load(world, handle);
	expect_read(world, handle, "ours");
	handle_free(world->fs, handle);
	node_unpin(world->fs->nodes, node);
}

static void after_a_refused_write_other_open_files_can_write_a_new_file(void **state)
{
	struct world *world = *state;
	struct handle *handle = created(world), *other = handle_new_file(world->fs, handle->node, O_RDWR);
	assert_int_equal(write_at(world, handle, 0, "half"), 0);
	refuse(world, handle);
	assert_int_equal(save(world, other), ENOSPC);
	assert_int_equal(write_at(world, other, 0, "whole"), 0);
	assert_int_equal(save(world, other), 0);
	expect_stored(world, "whole");
	assert_int_equal(stage_refused(handle->stage, handle->number), VERDICT_NO_SPACE);
	handle_free(world->fs, other);
	handle_free(world->fs, handle);
}

/* There may be no room for the staged content any more. Emptying the file needs none. */
static void the_predicted_put_of_an_emptied_file_lacks_the_old_content(void **state)
{
	struct world *world = *state;
	struct kv_put put;
	client_puts(world, "old");
	struct handle *handle = opened(world);
	load(world, handle);
	append(handle, "er");
	assert_true(stage_predict_put(handle->stage, &(struct stage_write){.offset = 1}, &world->arena, &put));
	assert_int_equal(put.value.size, 5);
	assert_true(stage_predict_put(handle->stage, &(struct stage_write){.cuts = true}, &world->arena, &put));
	assert_int_equal(put.value.size, 0);
	assert_int_equal(save(world, handle), 0);
	handle_free(world->fs, handle);
}

static void a_stage_that_was_written_again_stays_in_the_list(void **state)
{
	struct world *world = *state;
	client_puts(world, "old");
	struct handle *handle = opened(world);
	load(world, handle);
	append(handle, "+");
	dirty_list_remove(world->fs->dirty_list, handle->stage);
	dirty_list_commit_all(world->fs->dirty_list, UINT64_MAX);
	dirty_list_wait(world->fs->dirty_list, clock_steady_ns() + slow_scaled(UNIT_PATIENCE_MS) * CLOCK_NS_PER_MS);
	expect_stored(world, "old+");
	handle_free(world->fs, handle);
}

/* Like an interrupt of a call that has waited for a long time. An answer would let the program close the file. */
static enum verdict interrupted_look(struct call *call, struct kv_view *view)
{
	return call_move(call, CALL_WAITING, CALL_CANCELED) ? VERDICT_STALE : VERDICT_GO;
}

static void a_file_is_not_closed_while_a_call_reads_it(void **state)
{
	static const struct call_kind kind = {.need = REQUEST_READ, .look = interrupted_look, .finish = save_finish};
	struct world *world = *state;
	client_puts(world, "old");
	struct handle *handle = opened(world);
	struct call *call = call_new(world->fs, NULL, &kind);
	call->nodes[0] = node_pin(world->fs->nodes, handle->node);
	call->handle = handle;
	call_run(call);
	assert_int_equal(wait_for_answer(world), 0);
	handle_free(world->fs, handle);
}

/* The file was staged when the view was opened, and is committed when the name is looked up. */
static void a_file_that_was_just_committed_is_not_absent(void **state)
{
	struct world *world = *state;
	struct call_found found;
	struct node *root = node_find(world->fs->nodes, NODE_ID_ROOT);
	struct kv_view *before = fs_view(world->fs);
	client_puts(world, "new");
	struct handle *handle = opened(world);
	assert_int_equal(entry_find(world->fs, before, root, "f", &world->arena, &found), VERDICT_AGAIN);
	assert_int_equal(entry_find(world->fs, before, root, "g", &world->arena, &found), VERDICT_ABSENT);
	client_deletes(world);
	assert_int_equal(entry_find(world->fs, before, root, "f", &world->arena, &found), VERDICT_ABSENT);
	kv_view_close(before);
	handle_free(world->fs, handle);
	node_unpin(world->fs->nodes, root);
}

/* The kernel has looked the file up, and opens it next: it reads up to the size that it got. */
static void a_file_that_is_deleted_before_the_open_keeps_its_size(void **state)
{
	struct world *world = *state;
	client_puts(world, "five!");
	struct handle *handle = opened(world);
	struct node *node = node_find(world->fs->nodes, node_id(handle->node));
	handle_free(world->fs, handle);
	client_deletes(world);
	struct stage *stage = node_get_stage(world->fs->nodes, node);
	struct stat stat = {0};
	assert_true(stage_look(stage).is_lost);
	assert_true(stage_stat(stage, &stat));
	assert_int_equal(stat.st_size, 5);
	node_unpin(world->fs->nodes, node);
}

enum { LARGE_BYTES = 5000 /* the store keeps such a value in a row of its own */ };

static const char *large(char letter, struct world *world)
{
	char *text = arena_zero(&world->arena, LARGE_BYTES + 1, 1);
	return memset(text, letter, LARGE_BYTES);
}

static void a_large_file_that_is_deleted_while_it_is_open_can_be_read(void **state)
{
	struct world *world = *state;
	solo_raise(world->replica, KV_CLUSTER_FOLDERS);
	client_puts(world, large('a', world));
	struct handle *handle = opened(world);
	client_deletes(world);
	expect_read(world, handle, large('a', world));
	handle_free(world->fs, handle);
}

static void a_write_is_merged_into_a_newer_large_content(void **state)
{
	struct world *world = *state;
	solo_raise(world->replica, KV_CLUSTER_FOLDERS);
	client_puts(world, large('a', world));
	struct handle *handle = opened(world);
	load(world, handle);
	append(handle, "end");
	client_puts(world, large('b', world));
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, arena_format(&world->arena, "%send", large('b', world)));
	handle_free(world->fs, handle);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	    CASE(a_view_older_than_the_node_is_refused),
	    CASE(attributes_are_merged_into_a_newer_content),
	    CASE(the_release_of_one_handle_does_not_save_half_of_the_next_save),
	    CASE(content_that_was_reported_as_unsaved_is_not_saved_later),
	    CASE(an_fsync_that_failed_can_be_tried_again),
	    CASE(the_next_commit_includes_one_that_was_not_applied),
	    CASE(a_commit_that_was_applied_is_not_made_again),
	    CASE(a_later_save_by_others_survives_a_commit_in_doubt),
	    CASE(a_page_that_is_written_while_in_doubt_is_kept),
	    CASE(a_background_commit_in_doubt_is_repeated_in_the_background),
	    CASE(a_rename_of_the_directory_is_not_the_commit_in_doubt),
	    CASE(a_commit_by_the_earlier_daemon_is_not_made_again),
	    CASE(a_commit_in_doubt_for_ever_does_not_prevent_later_writes),
	    CASE(content_that_a_damaged_member_refuses_is_kept),
	    CASE(writes_after_a_refused_one_do_not_change_the_old_content),
	    CASE(an_unsaved_new_file_does_not_hide_the_file_of_another_node),
	    CASE(a_new_file_that_was_closed_in_doubt_exists_if_it_was_saved),
	    CASE(after_a_refused_write_other_open_files_can_write_a_new_file),
	    CASE(the_predicted_put_of_an_emptied_file_lacks_the_old_content),
	    CASE(a_stage_that_was_written_again_stays_in_the_list),
	    CASE(a_file_is_not_closed_while_a_call_reads_it),
	    CASE(a_file_that_was_just_committed_is_not_absent),
	    CASE(a_file_that_is_deleted_before_the_open_keeps_its_size),
	    CASE(a_large_file_that_is_deleted_while_it_is_open_can_be_read),
	    CASE(a_write_is_merged_into_a_newer_large_content),
	};
	return UNIT_RUN(tests);
}
