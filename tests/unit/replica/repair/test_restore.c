/* SPDX-License-Identifier: Apache-2.0 */
/* A node that begins a new cluster with the state of a backup. */
#include "tests/unit/unit.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/memory.h"
#include "replica/repair/repair.h"
#include "store/backup/backup.h"
#include "tests/unit/replica/cluster.h"
#include "tests/unit/replica/steps.h"

enum { KEYS = 50, SHORTLY = 9, STEPS_MIN = 20, STEPS_MAX = 2000, FILE_BYTES_MAX = 1 << 20 };

/* ---- the backup ---- */

static char backup_path[64];
static struct identity lost; /* the member in the backup */
static int64_t lost_revision;
static uint64_t lost_session;

static void write_backup(struct replica *replica)
{
	const struct backup_wish wish = {
	    .kind = BACKUP_ETCFS, .version = "1", .node = "n1", .cluster = 1, .made_ns = 1};
	struct backup_writer *writer;
	struct kv_view *view = kv_view_open(replica_kv(replica));
	AUTO_BUFFER struct buffer file;
	buffer_init(&file, FILE_BYTES_MAX);
	lost_revision = kv_view_revision(view);
	assert_int_equal(backup_writer_new(view, &wish, &writer), ERR_OK);
	for (bool done = false; !done;)
		assert_int_equal(backup_writer_next(writer, &file, &done), ERR_OK);
	backup_writer_free(writer);
	kv_view_close(view);
	assert_int_equal(file_replace(backup_path, buffer_bytes(&file), 0600), ERR_OK);
}

/* Of a cluster that then ends. */
static void make_backup(void *argument)
{
	struct cluster cluster;
	int64_t revision;
	cluster_init(&cluster, 1);
	cluster_start_all(&cluster);
	cluster_leader(&cluster);
	for (int at = 0; at < KEYS; at++) {
		AUTO_FREE char *key = memory_format("/%d", at), *value = memory_format("%d", at);
		assert_int_equal(cluster_put(cluster.nodes[0], key, value, &revision), ERR_OK);
	}
	lost.cluster = cluster.nodes[0]->identity.cluster;
	lost.member = cluster.nodes[0]->identity.member;
	lost_session = replica_session(cluster.nodes[0]);
	write_backup(cluster.nodes[0]);
	cluster_fini(&cluster);
}

/* The first test that calls it makes it for all. */
static const char *backup(void)
{
	if (lost.cluster == 0)
		make_backup(NULL);
	return backup_path;
}

/* ---- starts ---- */

static enum err open_with(struct cluster *cluster, const struct replica_restore *restore, struct replica **ret_replica)
{
	struct replica_options options = cluster_options(cluster, 0);
	options.restore = restore;
	return replica_open(&options, ret_replica);
}

static struct replica *start(struct cluster *cluster, const struct replica_restore *restore)
{
	struct replica *replica;
	assert_int_equal(open_with(cluster, restore, &replica), ERR_OK);
	assert_true(atomic_load(&replica->shown.term) >= store_applied_term(replica->store));
	assert_int_equal(replica_start(replica), ERR_OK);
	return replica;
}

static void stop(struct replica *replica)
{
	replica_stop(replica);
	replica_close(replica);
}

/* In the state, which needs no leader. */
static bool has_everything(struct replica *replica)
{
	AUTO_ARENA struct arena arena = {0};
	struct kv_view *view = kv_view_open(replica_kv(replica));
	int found = 0;
	for (int at = 0; at < KEYS; at++) {
		struct kv_record record;
		char *text = arena_format(&arena, "/%d", at);
		found += kv_get(view, bytes_of_string(text), &arena, &record) == ERR_OK &&
		         bytes_equal(record.value, bytes_of_string(text + 1));
	}
	kv_view_close(view);
	return found == KEYS;
}

static void the_state_begins_a_cluster_of_its_own(void **state)
{
	struct cluster cluster;
	struct replica *replica;
	const struct replica_restore restore = {.file = backup()};
	cluster_init(&cluster, 1);
	replica = start(&cluster, &restore);
	assert_true(has_everything(replica));
	uint64_t id = replica->identity.cluster;
	assert_int_not_equal(id, lost.cluster);
	assert_int_not_equal(replica->identity.member, lost.member);
	int64_t revision = 0;
	assert_int_equal(cluster_put(replica, "/new", "1", &revision), ERR_OK);
	assert_true(revision > lost_revision + LOAD_REVISION_GAP);
	assert_true(replica_session(replica) > lost_session); /* else ids of objects would be given twice */
	stop(replica);
	/* the same options again */
	replica = start(&cluster, &restore);
	assert_int_equal(replica->identity.cluster, id);
	assert_int_equal(cluster_get(replica, "/new"), 1);
	stop(replica);
	cluster_fini(&cluster);
}

static void a_planned_move_keeps_the_revision(void **state)
{
	struct cluster cluster;
	struct replica *replica;
	int64_t revision = 0;
	const struct replica_restore restore = {.file = backup(), .keeps_revisions = true};
	cluster_init(&cluster, 1);
	replica = start(&cluster, &restore);
	assert_int_equal(cluster_put(replica, "/new", "1", &revision), ERR_OK);
	assert_int_equal(revision, lost_revision + 1);
	stop(replica);
	cluster_fini(&cluster);
}

/* ---- files that cannot be used ---- */

static void a_damaged_backup_leaves_the_directory_as_it_was(void **state)
{
	AUTO_ARENA struct arena arena = {0};
	struct cluster cluster;
	struct replica *replica;
	struct bytes file;
	cluster_init(&cluster, 1);
	AUTO_FREE char *path = memory_format("%s/damaged", cluster.directory);
	const struct replica_restore missing = {.file = "/nonexistent"}, damaged = {.file = path},
	                             good = {.file = backup()};
	assert_int_equal(open_with(&cluster, &missing, &replica), ERR_NOT_FOUND);
	assert_int_equal(file_read(backup(), FILE_BYTES_MAX, &arena, &file), ERR_OK);
	for (size_t at = 0; at < file.size; at += file.size / 5) {
		uint8_t *copy = (uint8_t *)arena_dup(&arena, file).data;
		copy[at] ^= 1;
		assert_int_equal(file_replace(path, bytes_of(copy, file.size), 0600), ERR_OK);
		assert_int_equal(open_with(&cluster, &damaged, &replica), ERR_INVALID);
		assert_int_equal(file_replace(path, bytes_of(file.data, at), 0600), ERR_OK);
		assert_int_equal(open_with(&cluster, &damaged, &replica), ERR_INVALID);
	}
	AUTO_FREE char *rest = memory_format("%s/n1/restoring", cluster.directory);
	assert_int_not_equal(access(rest, F_OK), 0);
	assert_int_equal(open_with(&cluster, &good, &replica), ERR_OK);
	assert_true(has_everything(replica));
	stop(replica);
	cluster_fini(&cluster);
}

/* ---- a process that dies ---- */

static void restore_once(void *argument)
{
	struct replica *replica = NULL;
	struct replica_options options = cluster_options(argument, 0);
	const struct replica_restore restore = {.file = backup_path};
	options.restore = &restore;
	steps_count();
	REQUIRE(replica_open(&options, &replica) == ERR_OK);
}

static bool exists(const struct cluster *cluster, const char *name)
{
	AUTO_FREE char *path = memory_format("%s/n1/%s", cluster->directory, name);
	return access(path, F_OK) == 0;
}

/* Without --restore, the next start finds everything, or is refused, or nothing had begun. */
static void look_without(struct cluster *cluster)
{
	struct replica *replica;
	if (!exists(cluster, "identity") && !exists(cluster, "restoring"))
		return;
	enum err err = open_with(cluster, NULL, &replica);
	REQUIRE(err == (exists(cluster, "identity") ? ERR_OK : ERR_INVALID));
	if (err == ERR_OK) {
		REQUIRE(has_everything(replica));
		stop(replica);
	}
}

/* With --restore, it always finds everything. */
static void look(void *argument)
{
	struct cluster *cluster = argument;
	struct replica *replica;
	const struct replica_restore restore = {.file = backup_path};
	look_without(cluster);
	REQUIRE(open_with(cluster, &restore, &replica) == ERR_OK);
	REQUIRE(has_everything(replica));
	stop(replica);
}

/* Only child processes use nng, which does not bear a fork. So this test comes first. */
static void a_process_that_dies_leaves_all_or_nothing(void **state)
{
	struct cluster cluster;
	steps_open();
	assert_false(steps_die_at(0, make_backup, NULL));
	cluster_init(&cluster, 1);
	assert_false(steps_die_at(0, restore_once, &cluster));
	unsigned steps = steps_begun(), deaths = 0, stride = steps_stride(SHORTLY);
	cluster_fini(&cluster);
	assert_in_range(steps, STEPS_MIN, STEPS_MAX);
	for (unsigned at = 1; at <= steps; at += stride) {
		cluster_init(&cluster, 1);
		deaths += steps_die_at(at, restore_once, &cluster);
		assert_false(steps_die_at(0, look, &cluster));
		cluster_fini(&cluster);
	}
	print_message("%u steps, %u deaths\n", steps, deaths);
	assert_true(deaths * stride * 2 > steps);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_process_that_dies_leaves_all_or_nothing),
	    cmocka_unit_test(the_state_begins_a_cluster_of_its_own),
	    cmocka_unit_test(a_planned_move_keeps_the_revision),
	    cmocka_unit_test(a_damaged_backup_leaves_the_directory_as_it_was),
	};
	snprintf(backup_path, sizeof backup_path, "/tmp/test_restore.%d", (int)getpid());
	int failed = UNIT_RUN(tests);
	unlink(backup_path);
	return failed;
}
