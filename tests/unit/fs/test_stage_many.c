/* SPDX-License-Identifier: Apache-2.0 */
/* Several writers of one file: the content that is saved, and the errors that each writer gets. */
#include <errno.h>

#include "base/clock.h"
#include "base/limits.h"
#include "fs/op/entry.h"
#include "fs/stage/dirty_list.h"
#include "tests/unit/fs/stage_fixture.h"

/* `echo short >f` on two nodes that both find no file. */
static void the_last_to_create_a_file_replaces_all_of_it(void **state)
{
	struct world *world = *state;
	struct handle *handle = created(world);
	assert_int_equal(write_at(world, handle, 0, "short"), 0);
	client_puts(world, "much longer");
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "short");
	handle_free(world->fs, handle);
}

/* The same if the file had to be created at once, and empty. */
static void the_first_write_replaces_the_content_of_others(void **state)
{
	struct world *world = *state;
	client_puts(world, "");
	struct handle *handle = opened(world);
	stage_created_excl(handle, 1, O_TRUNC);
	client_puts(world, "much longer");
	assert_int_equal(write_at(world, handle, LIMIT_VALUE_BYTES_DEFAULT, "x"), EFBIG);
	expect_read(world, handle, "much longer");
	assert_int_equal(write_at(world, handle, 0, "short"), 0);
	assert_int_equal(write_at(world, handle, 5, "er"), 0);
	client_puts(world, "much longer again");
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "shorter");
	handle_free(world->fs, handle);
}

/* Its mode may be set first, as `install` does. */
static void an_attribute_does_not_count_as_the_first_write(void **state)
{
	struct world *world = *state;
	client_puts(world, "");
	struct handle *handle = opened(world);
	stage_created_excl(handle, 1, O_TRUNC);
	load(world, handle);
	struct stat stat = {.st_mode = S_IFREG | 0600};
	assert_int_equal(stage_set_attr(handle->stage, &stat, FUSE_SET_ATTR_MODE, NULL), STAGE_DONE);
	client_puts(world, "much longer");
	assert_int_equal(write_at(world, handle, 0, "short"), 0);
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "short");
	handle_free(world->fs, handle);
}

/* The file was opened with O_TRUNC and O_APPEND. */
static void an_append_keeps_the_content_of_others(void **state)
{
	struct world *world = *state;
	client_puts(world, "");
	struct handle *handle = opened(world);
	stage_created_excl(handle, 1, O_TRUNC);
	client_puts(world, "line1 ");
	load(world, handle);
	struct call call = {.info.fh = handle->number};
	struct stage_write write = {.data = BYTES_LITERAL("line2"), .append = true};
	assert_int_equal(stage_write(handle->stage, &write, &call), STAGE_DONE);
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "line1 line2");
	handle_free(world->fs, handle);
}

/* A program holds a new file open. Another node saves it, and then a second program here edits or extends it. */
static void other_programs_keep_the_content_of_others(void **state)
{
	struct world *world = *state;
	client_puts(world, "");
	struct handle *holds = opened(world), *edits = opened(world);
	stage_created_excl(holds, 1, O_TRUNC);
	client_puts(world, "port=80 host=x");
	assert_int_equal(write_at(world, edits, 5, "81"), 0);
	assert_int_equal(save(world, edits), 0);
	expect_stored(world, "port=81 host=x");
	stage_created_excl(holds, 1, O_TRUNC);
	append(edits, " user=y");
	assert_int_equal(save(world, edits), 0);
	expect_stored(world, "port=81 host=x user=y");
	handle_free(world->fs, edits);
	handle_free(world->fs, holds);
}

/* A commit of the new file had no answer, and then a write found no room. */
static void a_new_file_in_doubt_that_lacks_a_write_takes_others(void **state)
{
	static const enum solo_weather weathers[] = {SOLO_ANSWERS_LOST, SOLO_PROPOSALS_LOST};
	struct world *world = *state;
	for (size_t i = 0; i < 2; i++) {
		struct handle *handle = created(world), *other = handle_new_file(world->fs, handle->node, O_RDWR);
		assert_int_equal(write_at(world, handle, 0, "half of a file"), 0);
		solo_set_weather(world->replica, weathers[i]);
		assert_int_equal(save(world, handle), EIO);
		solo_set_weather(world->replica, SOLO_FAIR);
		refuse(world, handle);
		assert_int_equal(save(world, handle), ENOSPC);
		assert_int_equal(write_at(world, other, 0, "whole"), 0);
		assert_int_equal(save(world, other), 0);
		expect_stored(world, "whole");
		handle_free(world->fs, other);
		handle_free(world->fs, handle);
		client_deletes(world);
	}
}

/* Another program reads the file meanwhile, such as `tail -f`. */
static void a_save_that_failed_is_not_part_of_the_next(void **state)
{
	struct world *world = *state;
	client_puts(world, "old");
	struct handle *handle = opened(world), *reader = handle_new_file(world->fs, handle->node, O_RDONLY);
	load(world, handle);
	assert_int_equal(empty(world, handle), 0);
	assert_int_equal(write_at(world, handle, 0, "ha"), 0);
	solo_set_weather(world->replica, SOLO_NO_QUORUM);
	assert_int_equal(save(world, handle), EROFS);
	stage_commit_last(handle->stage);
	handle->writable = false;
	handle_free(world->fs, handle);
	solo_set_weather(world->replica, SOLO_FAIR);
	handle = handle_new_file(world->fs, reader->node, O_RDWR);
	load(world, handle);
	append(handle, "+");
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "old+");
	handle_free(world->fs, handle);
	handle_free(world->fs, reader);
}

/* The content is lost with the lock of one of them. */
static void each_writer_gets_the_error_for_lost_content(void **state)
{
	struct world *world = *state;
	client_puts(world, "old");
	struct handle *handle = opened(world), *other = handle_new_file(world->fs, handle->node, O_RDWR);
	load(world, handle);
	assert_int_equal(write_at(world, handle, 0, "a"), 0);
	assert_int_equal(write_at(world, other, 1, "b"), 0);
	handle->stage->unsaved.fence = 1;
	assert_int_equal(save(world, handle), EIO);
	assert_int_equal(save(world, other), EIO);
	assert_int_equal(save(world, handle), 0);
	assert_int_equal(save(world, other), 0);
	expect_stored(world, "old");
	handle_free(world->fs, other);
	handle_free(world->fs, handle);
}

static void an_interrupted_program_is_told_by_the_next_save(void **state)
{
	static const struct call_kind kind = {.need = REQUEST_CHANGE, .finish = save_finish};
	struct world *world = *state;
	client_puts(world, "old");
	struct handle *handle = opened(world);
	load(world, handle);
	assert_int_equal(write_at(world, handle, 0, "a"), 0);
	handle->stage->unsaved.fence = 1;
	solo_hold(world->replica);
	struct call *call = call_new(world->fs, NULL, &kind);
	call->stage = handle->stage;
	call->info.fh = handle->number;
	call->resume = stage_saved;
	assert_true(stage_commit(handle->stage, call));
	assert_true(call_move(call, CALL_WAITING, CALL_CANCELED));
	solo_release(world->replica);
	dirty_list_wait(world->fs->dirty_list, clock_steady_ns() + slow_scaled(UNIT_PATIENCE_MS) * CLOCK_NS_PER_MS);
	assert_int_equal(save(world, handle), EIO);
	handle_free(world->fs, handle);
}

/* It can be interrupted before the next daemon gets it. Then nobody asks for the commit again. */
static void a_save_is_not_reported_if_the_next_daemon_gets_the_request(void **state)
{
	struct world *world = *state;
	client_puts(world, "old");
	struct handle *handle = opened(world);
	load(world, handle);
	append(handle, "+");
	world->fs->is_paused = world->fs->init.can_resend = true;
	solo_set_weather(world->replica, SOLO_NO_QUORUM);
	assert_int_equal(save(world, handle), EROFS);
	assert_true(stage_look(handle->stage).wants_commit);
	world->fs->is_paused = world->fs->init.can_resend = false;
	solo_set_weather(world->replica, SOLO_FAIR);
	save_unasked(world, handle);
	expect_stored(world, "old+");
	handle_free(world->fs, handle);
}

/* Only the page is new. The writes before it are in the store, and others may have changed them since. */
static void a_page_after_a_commit_in_doubt_does_not_repeat_the_commit(void **state)
{
	struct world *world = *state;
	struct handle *handle = opened_in_doubt(world, SOLO_ANSWERS_LOST);
	stage_give_pages(handle->stage, 0, BYTES_LITERAL("ab23456789+"));
	struct stage_write write = {.data = BYTES_LITERAL("ab23XY6789+"), .is_page = true};
	assert_int_equal(stage_write(handle->stage, &write, NULL), STAGE_DONE);
	client_puts(world, "CD23456789+");
	solo_set_weather(world->replica, SOLO_FAIR);
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "CD23XY6789+");
	handle_free(world->fs, handle);
}

static void a_deleted_file_can_be_written_without_a_quorum(void **state)
{
	struct world *world = *state;
	client_puts(world, "old");
	struct handle *handle = opened(world);
	load(world, handle);
	append(handle, "+");
	solo_set_weather(world->replica, SOLO_NO_QUORUM);
	assert_int_equal(save(world, handle), EROFS);
	assert_true(stage_look(handle->stage).is_cut_off);
	client_deletes(world);
	assert_false(stage_look(handle->stage).is_cut_off);
	solo_set_weather(world->replica, SOLO_FAIR);
	handle_free(world->fs, handle);
}

/* With --root-key, another node can move a file out of the mounted directory, and back. */
static void a_file_that_comes_back_keeps_its_unsaved_content(void **state)
{
	struct world *world = *state;
	struct call_found found;
	client_puts(world, "old");
	struct handle *handle = opened(world);
	load(world, handle);
	append(handle, "+");
	stage_orphan(handle->stage, NULL);
	append(handle, "+");
	struct node *root = node_find(world->fs->nodes, NODE_ID_ROOT);
	struct kv_view *view = fs_view(world->fs);
	assert_int_equal(entry_find(world->fs, view, root, "f", &world->arena, &found), VERDICT_GO);
	kv_view_close(view);
	assert_int_equal(save(world, handle), 0);
	expect_stored(world, "old++");
	node_unpin(world->fs->nodes, found.node);
	node_unpin(world->fs->nodes, root);
	handle_free(world->fs, handle);
}

static enum stage_answer shorten_ask(struct call *call)
{
	return stage_resize(call->stage, 3, call);
}

static enum verdict shorten_look(struct call *call, struct kv_view *view)
{
	return stage_ask_for(call, view, shorten_ask);
}

/* No program had the file open when it was deleted, but one still has an O_PATH descriptor. */
static void a_deleted_file_that_is_cut_stays_short(void **state)
{
	static const struct call_kind kind = {.need = REQUEST_NO_BARRIER, .look = shorten_look, .finish = save_finish};
	struct world *world = *state;
	client_puts(world, "0123456789");
	struct handle *handle = opened(world);
	struct node *node = node_pin(world->fs->nodes, handle->node);
	handle_free(world->fs, handle);
	client_deletes(world);
	struct call *call = call_new(world->fs, NULL, &kind);
	call->nodes[0] = node_pin(world->fs->nodes, node);
	call->stage = node_get_stage(world->fs->nodes, node);
	assert_true(stage_look(call->stage).is_lost);
	call_run(call);
	assert_int_equal(wait_for_answer(world), 0);
	handle = handle_new_file(world->fs, node, O_RDONLY);
	assert_int_equal(stage_recover(handle->stage, &world->arena), VERDICT_GO);
	expect_read(world, handle, "012");
	handle_free(world->fs, handle);
	node_unpin(world->fs->nodes, node);
}

/* A node that is catching up can apply both changes while one request is being handled. */
static void a_file_that_is_saved_and_deleted_during_its_open_can_be_read(void **state)
{
	struct world *world = *state;
	client_puts(world, "first");
	struct handle *handle = opened(world);
	struct node *node = node_pin(world->fs->nodes, handle->node);
	handle_free(world->fs, handle);
	struct kv_view *view = fs_view(world->fs);
	client_puts(world, "last");
	client_deletes(world);
	handle = handle_new_file(world->fs, node, O_RDONLY);
	enum verdict verdict = stage_load(handle->stage, view, &world->arena);
	kv_view_close(view);
	assert_int_equal(verdict, VERDICT_GO);
	expect_read(world, handle, "last");
	handle_free(world->fs, handle);
	node_unpin(world->fs->nodes, node);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	    CASE(the_last_to_create_a_file_replaces_all_of_it),
	    CASE(the_first_write_replaces_the_content_of_others),
	    CASE(an_attribute_does_not_count_as_the_first_write),
	    CASE(an_append_keeps_the_content_of_others),
	    CASE(other_programs_keep_the_content_of_others),
	    CASE(a_new_file_in_doubt_that_lacks_a_write_takes_others),
	    CASE(a_save_that_failed_is_not_part_of_the_next),
	    CASE(each_writer_gets_the_error_for_lost_content),
	    CASE(an_interrupted_program_is_told_by_the_next_save),
	    CASE(a_save_is_not_reported_if_the_next_daemon_gets_the_request),
	    CASE(a_page_after_a_commit_in_doubt_does_not_repeat_the_commit),
	    CASE(a_deleted_file_can_be_written_without_a_quorum),
	    CASE(a_file_that_comes_back_keeps_its_unsaved_content),
	    CASE(a_deleted_file_that_is_cut_stays_short),
	    CASE(a_file_that_is_saved_and_deleted_during_its_open_can_be_read),
	};
	return UNIT_RUN(tests);
}
