/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/fs/stage_fixture.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/wait.h"
#include "fs/stage/dirty_list.h"

static struct world *the_world; /* a call has no pointer to it */

int setup(void **state)
{
	struct world *world = calloc(1, sizeof *world);
	snprintf(world->directory, sizeof world->directory, "/tmp/etcfs-stage.XXXXXX");
	assert_non_null(mkdtemp(world->directory));
	snprintf(world->data, sizeof world->data, "%s/data", world->directory);
	snprintf(world->mount, sizeof world->mount, "%s/mnt", world->directory);
	assert_int_equal(mkdir(world->data, 0700), 0);
	assert_int_equal(mkdir(world->mount, 0700), 0);
	struct replica_options options = {.name = "solo",
	                                  .data_directory = world->data,
	                                  .value_bytes_max = LIMIT_VALUE_BYTES_DEFAULT,
	                                  .memory_bytes = 8 << 20};
	struct fs_options fs_options = {.mount_point = world->mount,
	                                .read_timeout_ms = TIMEOUT_MS,
	                                .write_timeout_ms = TIMEOUT_MS,
	                                .file_bytes_max = LIMIT_VALUE_BYTES_DEFAULT};
	assert_int_equal(replica_open(&options, &world->replica), ERR_OK);
	assert_int_equal(fs_open(&fs_options, world->replica, &world->fs), ERR_OK);
	assert_int_equal(replica_start(world->replica), ERR_OK);
	arena_init(&world->arena);
	pthread_mutex_init(&world->mutex, NULL);
	wait_cond_init(&world->answered);
	*state = the_world = world;
	return 0;
}

int teardown(void **state)
{
	struct world *world = *state;
	dirty_list_wait(world->fs->dirty_list, clock_steady_ns() + slow_scaled(UNIT_PATIENCE_MS) * CLOCK_NS_PER_MS);
	replica_stop(world->replica);
	fs_close(world->fs);
	replica_close(world->replica);
	assert_int_equal(file_remove_tree(world->directory), ERR_OK);
	arena_fini(&world->arena);
	pthread_cond_destroy(&world->answered);
	pthread_mutex_destroy(&world->mutex);
	free(world);
	return 0;
}

void put(struct world *world, const char *key, const char *value)
{
	struct kv_op op = {.kind = KV_PUT,
	                   .put = {.key = bytes_of_string(key), .value = bytes_of_string(value), .keep_attr = true}};
	struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}};
	struct kv_result *result = solo_apply_remote(world->replica, &command);
	assert_int_equal(result->err, ERR_OK);
	kv_result_free(result);
}

void client_puts(struct world *world, const char *value)
{
	put(world, "/f", value);
}

void client_deletes(struct world *world)
{
	struct kv_op op = {.kind = KV_DELETE, .del = {.range = {.start = bytes_of_string("/f")}}};
	struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}};
	struct kv_result *result = solo_apply_remote(world->replica, &command);
	assert_int_equal(result->err, ERR_OK);
	kv_result_free(result);
}

void compact(struct world *world)
{
	struct kv_view *view = kv_view_open(world->fs->kv);
	struct kv_command command = {.kind = KV_COMMAND_COMPACT, .compact.revision = kv_view_revision(view)};
	kv_view_close(view);
	struct kv_result *result = solo_apply_remote(world->replica, &command);
	assert_int_equal(result->err, ERR_OK);
	kv_result_free(result);
}

void expect_stored_at(struct world *world, const char *key, const char *value)
{
	struct kv_record record;
	struct kv_view *view = kv_view_open(world->fs->kv);
	enum err err = kv_get(view, bytes_of_string(key), &world->arena, &record);
	kv_view_close(view);
	assert_int_equal(err, ERR_OK);
	assert_string_equal(arena_dup_string(&world->arena, record.value), value);
}

void expect_stored(struct world *world, const char *value)
{
	expect_stored_at(world, "/f", value);
}

struct handle *opened(struct world *world)
{
	struct kv_record record;
	struct kv_view *view = kv_view_open(world->fs->kv);
	assert_int_equal(kv_get(view, bytes_of_string("/f"), &world->arena, &record), ERR_OK);
	struct node *root = node_find(world->fs->nodes, NODE_ID_ROOT), *node;
	struct node_place place = {.parent = root,
	                           .segment = bytes_of_string("f"),
	                           .record_id = record.id,
	                           .revision = record.mod_revision,
	                           .view_revision = kv_view_revision(view)};
	assert_int_equal(node_bind(world->fs->nodes, &place, &node), ERR_OK);
	kv_view_close(view);
	struct handle *handle = handle_new_file(world->fs, node, O_RDWR);
	node_unpin(world->fs->nodes, node);
	node_unpin(world->fs->nodes, root);
	return handle;
}

void load(struct world *world, struct handle *handle)
{
	struct kv_view *view = fs_view(world->fs);
	assert_int_equal(stage_load(handle->stage, view, &world->arena), VERDICT_GO);
	kv_view_close(view);
}

void append(struct handle *handle, const char *text)
{
	struct stage_write write = {.data = bytes_of_string(text), .append = true};
	assert_int_equal(stage_write(handle->stage, &write, NULL), STAGE_DONE);
}

void expect_read(struct world *world, struct handle *handle, const char *text)
{
	struct bytes data;
	assert_int_equal(stage_read(handle->stage, 0, strlen(text) + 100, &world->arena, &data), STAGE_DONE);
	assert_true(bytes_equal(data, bytes_of_string(text)));
}

void save_finish(struct call *call, int error)
{
	(void)call;
	pthread_mutex_lock(&the_world->mutex);
	the_world->has_answer = true;
	the_world->error = error;
	pthread_cond_signal(&the_world->answered);
	pthread_mutex_unlock(&the_world->mutex);
}

static const struct call_kind save_kind = {.need = REQUEST_CHANGE, .finish = save_finish};

int wait_for_answer(struct world *world)
{
	uint64_t deadline_ns = clock_steady_ns() + slow_scaled(UNIT_PATIENCE_MS) * CLOCK_NS_PER_MS;
	pthread_mutex_lock(&world->mutex);
	while (!world->has_answer && wait_until(&world->answered, &world->mutex, deadline_ns))
		;
	assert_true(world->has_answer);
	world->has_answer = false;
	int error = world->error;
	pthread_mutex_unlock(&world->mutex);
	return error;
}

static int save_by(struct world *world, struct handle *handle, bool (*commit)(struct stage *stage, struct call *call))
{
	struct call *call = call_new(world->fs, NULL, &save_kind);
	call->stage = handle->stage;
	call->nodes[0] = node_pin(world->fs->nodes, handle->node);
	call->info.fh = handle->number;
	call->resume = stage_saved;
	if (!commit(handle->stage, call))
		stage_saved(call, 0);
	return wait_for_answer(world);
}

int save(struct world *world, struct handle *handle)
{
	return save_by(world, handle, stage_commit);
}

void save_unasked(struct world *world, struct handle *handle)
{
	assert_true(stage_commit(handle->stage, NULL));
	dirty_list_wait(world->fs->dirty_list, clock_steady_ns() + slow_scaled(UNIT_PATIENCE_MS) * CLOCK_NS_PER_MS);
}

static enum stage_answer write_ask(struct call *call)
{
	return stage_write(call->stage, &the_world->write, call);
}

static enum verdict write_look(struct call *call, struct kv_view *view)
{
	return stage_ask_for(call, view, write_ask);
}

static enum stage_answer empty_ask(struct call *call)
{
	return stage_resize(call->stage, 0, call);
}

static enum verdict empty_look(struct call *call, struct kv_view *view)
{
	return stage_ask_for(call, view, empty_ask);
}

static enum verdict refuse_look(struct call *call, struct kv_view *view)
{
	stage_refuse(call->stage, call);
	return VERDICT_GO;
}

static struct call *call_by(struct world *world, struct handle *handle, const struct call_kind *kind)
{
	struct call *call = call_new(world->fs, NULL, kind);
	call->stage = handle->stage;
	call->info.fh = handle->number;
	call->nodes[0] = node_pin(world->fs->nodes, handle->node);
	return call;
}

int write_at(struct world *world, struct handle *handle, off_t offset, const char *text)
{
	static const struct call_kind kind = {.need = REQUEST_NO_BARRIER, .look = write_look, .finish = save_finish};
	struct call *call = call_by(world, handle, &kind);
	world->write = (struct stage_write){.data = bytes_of_string(text), .offset = (size_t)offset};
	call_run(call);
	return wait_for_answer(world);
}

int empty(struct world *world, struct handle *handle)
{
	static const struct call_kind kind = {.need = REQUEST_NO_BARRIER, .look = empty_look, .finish = save_finish};
	call_run(call_by(world, handle, &kind));
	return wait_for_answer(world);
}

void refuse(struct world *world, struct handle *handle)
{
	static const struct call_kind kind = {.need = REQUEST_NO_BARRIER, .look = refuse_look, .finish = save_finish};
	call_run(call_by(world, handle, &kind));
	assert_int_equal(wait_for_answer(world), 0);
}

struct handle *opened_in_doubt(struct world *world, enum solo_weather weather)
{
	client_puts(world, "0123456789");
	struct handle *handle = opened(world);
	load(world, handle);
	assert_int_equal(write_at(world, handle, 0, "ab"), 0);
	append(handle, "+");
	solo_set_weather(world->replica, weather);
	assert_int_equal(save(world, handle), EIO);
	return handle;
}

struct handle *created(struct world *world)
{
	struct node *root = node_find(world->fs->nodes, NODE_ID_ROOT), *node;
	struct node_place place = {
	    .parent = root, .segment = BYTES_LITERAL("f"), .record_id = replica_new_id(world->replica)};
	assert_int_equal(node_stage(world->fs->nodes, &place, &node), ERR_OK);
	struct handle *handle = handle_new_file(world->fs, node, O_WRONLY | O_TRUNC);
	stage_create(handle->stage, &(struct attr){.mode = S_IFREG | 0640}, 1, O_TRUNC);
	node_unpin(world->fs->nodes, node);
	node_unpin(world->fs->nodes, root);
	return handle;
}
