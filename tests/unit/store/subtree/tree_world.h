/* SPDX-License-Identifier: Apache-2.0 */
/* A store, and functions to fill it and to plan changes in it. */
#pragma once

#include "store/subtree/match.h"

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
	struct tree_plan plan;
};

static inline int setup(void **state)
{
	struct world *world = calloc(1, sizeof *world);
	snprintf(world->directory, sizeof world->directory, "/tmp/etcfs-tree.XXXXXX");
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

static inline int teardown(void **state)
{
	struct world *world = *state;
	if (world->plan.view)
		kv_view_close(world->plan.view);
	replica_stop(world->replica);
	replica_close(world->replica);
	assert_int_equal(file_remove_tree(world->directory), ERR_OK);
	arena_fini(&world->arena);
	free(world);
	return 0;
}

static inline int64_t does(struct world *world, struct kv_op op)
{
	struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}};
	struct kv_result *result = solo_apply_remote(world->replica, &command);
	assert_int_equal(result->err, ERR_OK);
	int64_t revision = result->revision;
	kv_result_free(result);
	return revision;
}

static inline int64_t makes(struct world *world, const char *key, uint32_t mode, const char *value)
{
	struct attr attr = {.mode = mode, .uid = 5, .gid = 6};
	return does(world, (struct kv_op){.kind = KV_PUT,
	                                  .put = {.key = bytes_of_string(key),
	                                          .value = bytes_of_string(value),
	                                          .attr = attr_encode(&attr, &world->arena)}});
}

static inline int64_t file(struct world *world, const char *key, const char *value)
{
	return makes(world, key, S_IFREG | 0644, value);
}

static inline int64_t client(struct world *world, const char *key, const char *value)
{
	return does(
	    world,
	    (struct kv_op){.kind = KV_PUT,
	                   .put = {.key = bytes_of_string(key), .value = bytes_of_string(value), .keep_attr = true}});
}

static inline int64_t removes(struct world *world, const char *key)
{
	return does(world, (struct kv_op){.kind = KV_DELETE, .del.range.start = bytes_of_string(key)});
}

static inline int64_t removes_below(struct world *world, const char *prefix)
{
	return does(world,
	            (struct kv_op){.kind = KV_DELETE, .del.range = kv_prefix(bytes_of_string(prefix), &world->arena)});
}

static inline uint64_t id_for_another(void *argument)
{
	static uint64_t count;
	(void)argument;
	return kv_id_own(7, count++);
}

static inline struct tree_plan *planning(struct world *world, const char *path)
{
	if (world->plan.view)
		kv_view_close(world->plan.view);
	tree_plan_init(&world->plan, kv_view_open(replica_kv(world->replica)), bytes_of_string(path), &world->arena);
	world->plan.now_ns = 99;
	world->plan.new_id = id_for_another;
	return &world->plan;
}

/* Returns whether the guards held. */
static inline bool applied(struct world *world)
{
	struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = tree_plan_txn(&world->plan)};
	struct kv_result *result = solo_apply_remote(world->replica, &command);
	assert_int_equal(result->err, ERR_OK);
	bool succeeded = result->succeeded;
	kv_result_free(result);
	return succeeded;
}

static inline void planned_is(struct world *world, const char *expected)
{
	static const char letters[] = {
	    [TREE_ADDED] = '+', [TREE_REMOVED] = '-', [TREE_CHANGED] = '*', [TREE_ATTRIBUTES] = '%'};
	const char *all = "";
	for (size_t at = 0; at < world->plan.change_count; at++) {
		const struct tree_change *change = &world->plan.changes[at];
		all = arena_format(&world->arena, "%s%c%.*s ", all, letters[change->kind], (int)change->key.size,
		                   (const char *)change->key.data);
	}
	assert_string_equal(all, expected);
}

static inline void restores(struct world *world, const char *path, int64_t revision, const char *expected)
{
	assert_int_equal(tree_restore(planning(world, path), revision), ERR_OK);
	planned_is(world, expected);
}

/* All keys with their values. */
static inline void store_is(struct world *world, const char *expected)
{
	const char *all = "";
	struct kv_response response;
	struct kv_view *view = kv_view_open(replica_kv(world->replica));
	struct kv_range_request request = {.range = kv_prefix(BYTES_LITERAL("/"), &world->arena)};
	assert_int_equal(kv_range(view, &request, &world->arena, &response), ERR_OK);
	kv_view_close(view);
	for (size_t at = 0; at < response.record_count; at++)
		all = arena_format(&world->arena, "%s%s=%s ", all,
		                   arena_dup_string(&world->arena, response.records[at].key),
		                   arena_dup_string(&world->arena, response.records[at].value));
	assert_string_equal(all, expected);
}

static inline struct kv_record record_at(struct world *world, const char *key)
{
	struct kv_record record;
	struct kv_view *view = kv_view_open(replica_kv(world->replica));
	assert_int_equal(kv_get(view, bytes_of_string(key), &world->arena, &record), ERR_OK);
	kv_view_close(view);
	return record;
}

static inline struct attr attr_at(struct world *world, const char *key)
{
	struct attr attr;
	struct kv_record record = record_at(world, key);
	assert_int_equal(tree_attr(&record, &attr), ERR_OK);
	return attr;
}

static inline void applies(struct world *world, const char *path, struct tree_apply asked, const char *expected)
{
	assert_int_equal(tree_apply(planning(world, path), &asked), ERR_OK);
	planned_is(world, expected);
}
