/* SPDX-License-Identifier: Apache-2.0 */
/* Checks for space with a single replica: the cluster decides, and the space that the check took is given back. */
#include "fs/op/space.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/wait.h"
#include "fs/fs.h"
#include "tests/support/solo.h"
#include "tests/unit/unit.h"

enum { QUOTA = 10000, LARGE = 6000 };

static const uint8_t content[LARGE];

struct world {
	char directory[40], data[64], mount[64];
	struct replica *replica;
	struct fs *fs;
	struct kv_put wanted;  /* the new content of the file */
	pthread_mutex_t mutex; /* protects the following members */
	pthread_cond_t answered;
	bool has_answer;
	int error;
};

static struct world world;

static int setup(void **state)
{
	world = (struct world){.directory = "/tmp/etcfs-room.XXXXXX",
	                       .wanted = {.key = BYTES_LITERAL("/new"), .value = bytes_of(content, LARGE)}};
	assert_non_null(mkdtemp(world.directory));
	snprintf(world.data, sizeof world.data, "%s/data", world.directory);
	snprintf(world.mount, sizeof world.mount, "%s/mnt", world.directory);
	assert_int_equal(mkdir(world.data, 0700), 0);
	assert_int_equal(mkdir(world.mount, 0700), 0);
	struct replica_options options = {.name = "solo",
	                                  .data_directory = world.data,
	                                  .value_bytes_max = LIMIT_VALUE_BYTES_DEFAULT,
	                                  .quota_bytes = QUOTA,
	                                  .memory_bytes = 8 << 20};
	struct fs_options fs_options = {.mount_point = world.mount,
	                                .read_timeout_ms = slow_scaled(UNIT_PATIENCE_MS),
	                                .write_timeout_ms = slow_scaled(UNIT_PATIENCE_MS),
	                                .file_bytes_max = LIMIT_VALUE_BYTES_DEFAULT};
	assert_int_equal(replica_open(&options, &world.replica), ERR_OK);
	assert_int_equal(fs_open(&fs_options, world.replica, &world.fs), ERR_OK);
	assert_int_equal(replica_start(world.replica), ERR_OK);
	pthread_mutex_init(&world.mutex, NULL);
	wait_cond_init(&world.answered);
	return 0;
}

static int teardown(void **state)
{
	replica_stop(world.replica);
	fs_close(world.fs);
	replica_close(world.replica);
	assert_int_equal(file_remove_tree(world.directory), ERR_OK);
	pthread_cond_destroy(&world.answered);
	pthread_mutex_destroy(&world.mutex);
	return 0;
}

/* ---- steps ---- */

static void others_put(struct kv_put put)
{
	struct kv_op op = {.kind = KV_PUT, .put = put};
	struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}};
	struct kv_result *result = solo_apply_remote(world.replica, &command);
	assert_int_equal(result->err, ERR_OK);
	kv_result_free(result);
}

static void others_save(struct bytes key, size_t size)
{
	others_put((struct kv_put){.key = key, .value = bytes_of(content, size)});
}

static enum verdict file_look(struct call *call, struct kv_view *view)
{
	return space_check(call, view, &world.wanted);
}

static void file_finish(struct call *call, int error)
{
	pthread_mutex_lock(&world.mutex);
	world.error = error;
	world.has_answer = true;
	pthread_cond_signal(&world.answered);
	pthread_mutex_unlock(&world.mutex);
}

/* Returns the errno for a file of that size. */
static int check_space(void)
{
	static const struct call_kind kind = {.need = REQUEST_NO_BARRIER, .look = file_look, .finish = file_finish};
	world.has_answer = false;
	call_run(call_new(world.fs, NULL, &kind));
	uint64_t until_ns = clock_steady_ns() + slow_scaled(UNIT_PATIENCE_MS) * CLOCK_NS_PER_MS;
	pthread_mutex_lock(&world.mutex);
	while (!world.has_answer && wait_until(&world.answered, &world.mutex, until_ns))
		;
	assert_true(world.has_answer);
	pthread_mutex_unlock(&world.mutex);
	return world.error;
}

static int64_t keys_after_all_that_was_proposed(void)
{
	struct kv_op op = {.kind = KV_DELETE, .del = {.range = {.start = BYTES_LITERAL("/nothing")}}};
	struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}};
	struct kv_result *result;
	uint64_t until_ns = clock_steady_ns() + slow_scaled(UNIT_PATIENCE_MS) * CLOCK_NS_PER_MS;
	assert_int_equal(replica_propose_wait(world.replica, &command, until_ns, &result), ERR_OK);
	kv_result_free(result);
	struct kv_stats stats;
	struct kv_view *view = kv_view_open(world.fs->kv);
	assert_int_equal(kv_stats(view, &stats), ERR_OK);
	kv_view_close(view);
	return stats.keys;
}

/* ---- cases ---- */

static void with_enough_space_nothing_is_proposed(void **state)
{
	uint64_t before = solo_proposals(world.replica);
	assert_int_equal(check_space(), 0);
	assert_int_equal(solo_proposals(world.replica), before);
}

static void a_file_over_the_quota_is_refused_by_an_entry_that_raises_the_alarm(void **state)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	others_save(BYTES_LITERAL("/old"), LARGE);
	assert_int_equal(check_space(), ENOSPC);
	struct kv_alarm_list alarms;
	struct kv_view *view = kv_view_open(world.fs->kv);
	assert_int_equal(kv_alarms(view, &arena, &alarms), ERR_OK);
	kv_view_close(view);
	assert_int_equal(alarms.count, 1);
	assert_int_equal(check_space(), ENOSPC);
	assert_int_equal(keys_after_all_that_was_proposed(), 1);
}

static void space_that_was_just_freed_counts(void **state)
{
	struct kv_op op = {.kind = KV_DELETE, .del = {.range = {.start = BYTES_LITERAL("/old")}}};
	struct kv_command removal = {.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}};
	others_save(BYTES_LITERAL("/old"), LARGE);
	solo_precede_next(world.replica, &removal);
	assert_int_equal(check_space(), 0);
	assert_int_equal(keys_after_all_that_was_proposed(), 0);
}

static void attributes_that_stay_free_no_space(void **state)
{
	const struct bytes key = BYTES_LITERAL("/old"), half = bytes_of(content, LARGE / 2);
	others_put((struct kv_put){.key = key, .value = half, .attr = half});
	world.wanted = (struct kv_put){.key = key, .value = bytes_of(content, LARGE), .keep_attr = true};
	assert_int_equal(check_space(), 0);
	world.wanted.value.size = QUOTA - LARGE / 2; /* less fits beside the attributes; no code reads the bytes */
	assert_int_equal(check_space(), ENOSPC);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(with_enough_space_nothing_is_proposed),
	    CASE(a_file_over_the_quota_is_refused_by_an_entry_that_raises_the_alarm),
	    CASE(space_that_was_just_freed_counts),
	    CASE(attributes_that_stay_free_no_space),
	};
	return UNIT_RUN(tests);
}
