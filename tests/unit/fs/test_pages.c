/* SPDX-License-Identifier: Apache-2.0 */
/* The helper for mapped pages, when it cannot work: locks go on without it, and the log gives the reason once. */
#include "fs/op/pages.h"

#include <fcntl.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/limits.h"
#include "fs/fs.h"
#include "fs/stage/handle.h"
#include "fs/stage/stage.h"
#include "tests/support/solo.h"
#include "tests/unit/unit.h"

enum { SOMEBODY = 65534, LOCKS = 3, LOG_BYTES = 4096 };

struct world {
	char directory[40], data[64], mount[64], log[64];
	struct replica *replica;
	struct fs *fs;
	struct handle *mapped;
	int stderr_before;
};

static sem_t flushed;

static int setup(void **state)
{
	struct world *world = calloc(1, sizeof *world);
	snprintf(world->directory, sizeof world->directory, "/tmp/etcfs-pages.XXXXXX");
	assert_non_null(mkdtemp(world->directory));
	snprintf(world->data, sizeof world->data, "%s/data", world->directory);
	snprintf(world->mount, sizeof world->mount, "%s/mnt", world->directory);
	snprintf(world->log, sizeof world->log, "%s/log", world->directory);
	assert_int_equal(mkdir(world->data, 0700), 0);
	assert_int_equal(mkdir(world->mount, 0700), 0);
	struct replica_options options = {.name = "solo",
	                                  .data_directory = world->data,
	                                  .value_bytes_max = LIMIT_VALUE_BYTES_DEFAULT,
	                                  .memory_bytes = 8 << 20};
	struct fs_options fs_options = {.mount_point = world->mount, .file_bytes_max = LIMIT_VALUE_BYTES_DEFAULT};
	assert_int_equal(replica_open(&options, &world->replica), ERR_OK);
	assert_int_equal(fs_open(&fs_options, world->replica, &world->fs), ERR_OK);
	struct node *root = node_find(world->fs->nodes, NODE_ID_ROOT), *node;
	struct node_place place = {.parent = root, .segment = BYTES_LITERAL("f"), .record_id = 5001};
	node = node_bind_anyway(world->fs->nodes, &place);
	world->mapped = handle_new_file(world->fs, node, O_RDWR);
	stage_give_pages(world->mapped->stage, 0, BYTES_LITERAL("page"));
	node_unpin(world->fs->nodes, node);
	node_unpin(world->fs->nodes, root);
	world->stderr_before = dup(STDERR_FILENO);
	assert_non_null(freopen(world->log, "w", stderr));
	assert_int_equal(sem_init(&flushed, 0, 0), 0);
	assert_int_equal(pages_start(world->fs->pages), ERR_OK);
	*state = world;
	return 0;
}

static int teardown(void **state)
{
	struct world *world = *state;
	pages_stop(world->fs->pages);
	dup2(world->stderr_before, STDERR_FILENO);
	close(world->stderr_before);
	fs_close(world->fs);
	replica_close(world->replica);
	assert_int_equal(file_remove_tree(world->directory), ERR_OK);
	free(world);
	return 0;
}

static void finish(struct call *call, int error)
{
	(void)call;
	(void)error;
}

static void then(struct call *call)
{
	call_finish(call, 0);
	sem_post(&flushed);
}

static struct call *lock_begin(struct world *world)
{
	static const struct call_kind kind = {.need = REQUEST_NO_BARRIER, .finish = finish};
	struct call *call = call_new(world->fs, NULL, &kind);
	call->nodes[0] = node_pin(world->fs->nodes, world->mapped->node);
	return call;
}

static void lock_finish(struct world *world, struct call *call)
{
	pages_flush(world->fs->pages, call, then);
	while (sem_wait(&flushed) != 0)
		continue;
}

/* Takes a lock of the mapped file several times. */
static void lock(struct world *world)
{
	for (int i = 0; i < LOCKS; i++)
		lock_finish(world, lock_begin(world));
}

static size_t read_log(struct world *world, char text[LOG_BYTES])
{
	FILE *log = fopen(world->log, "r");
	assert_non_null(log);
	size_t size = fread(text, 1, LOG_BYTES - 1, log), lines = 0;
	fclose(log);
	for (size_t i = 0; i < size; i++)
		lines += text[i] == '\n';
	return lines;
}

static void expect_logged_alone(struct world *world, const char *event)
{
	char text[LOG_BYTES] = "";
	size_t lines = read_log(world, text);
	assert_non_null(strstr(text, event));
	assert_int_equal(lines, 1);
}

static void without_root_no_helper_is_started(void **state)
{
	struct world *world = *state;
	assert_int_equal(seteuid(SOMEBODY), 0);
	lock(world);
	assert_int_equal(seteuid(0), 0);
	expect_logged_alone(world, "mappings_not_shared");
}

/* No filesystem of this daemon is mounted there. */
static void a_helper_that_holds_another_mount_is_not_used(void **state)
{
	struct world *world = *state;
	UNIT_NEED(CAP_SYS_ADMIN);
	lock(world);
	expect_logged_alone(world, "pages_helper_elsewhere");
}

/* A helper would be logged, because it holds another mount. */
static void an_interrupted_lock_starts_no_helper(void **state)
{
	struct world *world = *state;
	char text[LOG_BYTES] = "";
	struct call *call = lock_begin(world);
	assert_true(call_move(call, CALL_WAITING, CALL_CANCELED));
	lock_finish(world, call);
	assert_int_equal(read_log(world, text), 0);
}

int main(int argc, char **argv)
{
	int status;
	if (fs_helper_main(argc, argv, &status)) /* the helper is this program, started again */
		return status;
	if (geteuid() != 0)
		unit_skip_all("needs root");
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(without_root_no_helper_is_started, setup, teardown),
	    cmocka_unit_test_setup_teardown(a_helper_that_holds_another_mount_is_not_used, setup, teardown),
	    cmocka_unit_test_setup_teardown(an_interrupted_lock_starts_no_helper, setup, teardown),
	};
	return UNIT_RUN(tests);
}
