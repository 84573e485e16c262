/* SPDX-License-Identifier: Apache-2.0 */
/* A member has lost a row. It notices when the states are compared, serves nobody, and soon installs the others'
 * state. */
#include <inttypes.h>
#include <poll.h>
#include <spawn.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/memory.h"
#include "replica/repair/repair.h"
#include "store/raftlog/raftlog.h"
#include "tests/unit/replica/cluster.h"
#include "tests/unit/store/damage.h"
#include "tests/unit/unit.h"

enum { KEYS = 20, HOLD_LOOK_MS = 5, HOLD_LOOKS = 100, AUDIT_SPEED = 6 };
enum { STATUS_FATAL = 1 /* of log_fatal() */, STATUS_PUT, STATUS_REFUSED };

/* Writes to this log wait. */
static struct raftlog *_Atomic held_log;

__typeof__(raftlog_write) __real_raftlog_write, __wrap_raftlog_write;
bool __wrap_raftlog_write(struct raftlog *log, const struct raftlog_batch *batch)
{
	while (log == atomic_load(&held_log))
		poll(NULL, 0, HOLD_LOOK_MS);
	return __real_raftlog_write(log, batch);
}

/* The states are compared only while this is set, and then by a clock that runs faster. */
static atomic_bool compares;

void __real_audit_go_on(struct replica *replica, uint64_t now_ns);
void __wrap_audit_go_on(struct replica *replica, uint64_t now_ns);
void __wrap_audit_go_on(struct replica *replica, uint64_t now_ns)
{
	if (atomic_load(&compares))
		__real_audit_go_on(replica, now_ns * AUDIT_SPEED);
}

static void put(struct cluster *cluster, const char *key)
{
	int64_t revision = 0;
	assert_int_equal(cluster_put(cluster->nodes[cluster_leader(cluster)], key, "1", &revision), ERR_OK);
}

static void put_all(struct cluster *cluster)
{
	for (int at = 0; at < KEYS; at++) {
		AUTO_FREE char *key = memory_format("/d/%02d", at);
		put(cluster, key);
	}
}

static enum err look(struct replica *replica, const char *key)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct kv_record record;
	struct kv_view *view = kv_view_open(replica_kv(replica));
	enum err err = kv_get(view, bytes_of_string(key), &arena, &record);
	kv_view_close(view);
	return err;
}

/* The node must be stopped. */
static void hurt(struct cluster *cluster, size_t node, void (*how)(const char *path, const char *key), const char *key)
{
	AUTO_FREE char *path = memory_format("%s/%s/store/db-1", cluster->directory, cluster->names[node]);
	how(path, key);
}

static struct replica_status status_of(struct cluster *cluster, size_t node, struct arena *arena)
{
	struct replica_status status;
	cluster_status(cluster->nodes[node], arena, &status);
	return status;
}

/* The node still knows that its state differs, unless it was repaired meanwhile. */
static void assert_remembered(struct cluster *cluster, size_t node, const char *key)
{
	cluster_stop(cluster, node);
	cluster_start(cluster, node);
	bool serves = replica_serves(cluster->nodes[node]);
	assert_true(!serves || look(cluster->nodes[node], key) == ERR_OK);
}

/* Waits until the node has the key, and serves. */
static void assert_mended(struct cluster *cluster, size_t node, const char *key)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	uint64_t deadline_ns = cluster_soon();
	bool refused = false;
	while (look(cluster->nodes[node], key) != ERR_OK || status_of(cluster, node, &arena).differs) {
		if (!replica_serves(cluster->nodes[node]) && !refused) {
			refused = replica_barrier_wait(cluster->nodes[node], cluster_soon()) == ERR_DAMAGED;
			assert_remembered(cluster, node, key);
		}
		assert_true(clock_steady_ns() < deadline_ns);
		cluster_pause();
	}
	assert_true(refused);
}

static void stop_all(struct cluster *cluster)
{
	for (size_t node = 0; node < cluster->count; node++)
		cluster_stop(cluster, node);
}

/* If the member leads, it first transfers leadership. */
static void a_member_that_lacks_a_row_gets_it_from_the_others(void **state)
{
	(void)state;
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct cluster cluster;
	cluster_init(&cluster, 3);
	cluster_start_all(&cluster);
	put_all(&cluster);
	cluster_catch_up(cluster.nodes[1], cluster.nodes[cluster_leader(&cluster)]);
	stop_all(&cluster);
	hurt(&cluster, 1, fixture_lose_row, "/d/07");
	cluster_start_all(&cluster);
	size_t leader = cluster_leader(&cluster);
	if (leader != 1)
		replica_transfer(cluster.nodes[leader], status_of(&cluster, 1, &arena).member_id);
	atomic_store(&compares, true);
	assert_mended(&cluster, 1, "/d/07");
	put(&cluster, "/d/new"); /* and it continues from there */
	assert_int_equal(cluster_get(cluster.nodes[1], "/d/new"), 1);
	assert_int_equal(cluster_get(cluster.nodes[1], "/d/07"), 1);
	cluster_stop(&cluster, 1);
	cluster_start(&cluster, 1);
	assert_int_equal(cluster_get(cluster.nodes[1], "/d/07"), 1);
	assert_int_equal(cluster_get(cluster.nodes[1], "/d/new"), 1);
	cluster_fini(&cluster);
}

/* Makes a cluster with some keys, and stops it. */
static void prepare(struct cluster *cluster, size_t count, bool joins)
{
	cluster_init(cluster, count);
	cluster->joins = joins;
	cluster_start_all(cluster);
	put_all(cluster);
	for (size_t node = 0; node < count; node++)
		cluster_catch_up(cluster->nodes[node], cluster->nodes[cluster_leader(cluster)]);
	stop_all(cluster);
}

static void delete_key(struct cluster *cluster, const char *key)
{
	const struct kv_op op = {.kind = KV_DELETE, .del.range.start = bytes_of_string(key)};
	const struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}};
	struct kv_result *result = NULL;
	struct replica *leader = cluster->nodes[cluster_leader(cluster)];
	assert_int_equal(replica_propose_wait(leader, &command, cluster_soon(), &result), ERR_OK);
	assert_int_equal(result->err, ERR_OK);
	kv_result_free(result);
}

/* A deletion there changes the directory's row, even when a start replays it. */
static void a_member_that_lacks_a_directory_goes_on_until_it_is_mended(void **state)
{
	(void)state;
	struct cluster cluster;
	prepare(&cluster, 3, false);
	hurt(&cluster, 1, fixture_lose_directory, "/d/");
	cluster_start_all(&cluster);
	delete_key(&cluster, "/d/07");
	WAIT_FOR(look(cluster.nodes[1], "/d/07") == ERR_NOT_FOUND);
	atomic_store(&compares, true);
	WAIT_FOR(!replica_serves(cluster.nodes[1]));
	WAIT_FOR(replica_serves(cluster.nodes[1]));
	struct kv_view *view = kv_view_open(replica_kv(cluster.nodes[1]));
	struct kv_directory directory = {0};
	assert_int_equal(kv_directory(view, B("/d/"), &directory), ERR_OK);
	kv_view_close(view);
	assert_int_equal(directory.children, KEYS - 1);
	cluster_fini(&cluster);
}

static void damage_blocks(const char *path, const char *key)
{
	(void)key;
	fixture_damage_family(path, FAMILY_HEAD);
}

static void lead(struct cluster *cluster, size_t node)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	for (size_t leader; (leader = cluster_leader(cluster)) != node; cluster_pause())
		replica_transfer(cluster->nodes[leader], status_of(cluster, node, &arena).member_id);
}

/* It does not apply the change, neither now nor when a start replays the log. */
static void a_member_that_cannot_read_a_block_gets_the_state_of_the_others(void **state)
{
	(void)state;
	struct cluster cluster;
	prepare(&cluster, 3, false);
	hurt(&cluster, 1, damage_blocks, NULL);
	cluster_start_all(&cluster);
	lead(&cluster, 0);
	put(&cluster, "/d/07");
	atomic_store(&compares, true);
	WAIT_FOR(!replica_serves(cluster.nodes[1]));
	assert_remembered(&cluster, 1, "/d/07");
	WAIT_FOR(replica_serves(cluster.nodes[1]));
	assert_int_equal(cluster_get(cluster.nodes[1], "/d/07"), 1);
	cluster_fini(&cluster);
}

/* A leader sends its state, and installs none. So it is only repaired after it has left the lead. */
static void a_leader_that_cannot_read_a_block_leaves_the_lead_to_others(void **state)
{
	(void)state;
	int64_t revision;
	struct cluster cluster;
	prepare(&cluster, 2, false);
	hurt(&cluster, 1, damage_blocks, NULL);
	cluster_start_all(&cluster);
	lead(&cluster, 1);
	atomic_store(&compares, true);
	/* Until the member has found the damage and is repaired, the change may be refused. */
	WAIT_FOR(cluster_put(cluster.nodes[1], "/d/07", "1", &revision) == ERR_OK);
	WAIT_FOR(replica_serves(cluster.nodes[1]));
	assert_int_equal(cluster_get(cluster.nodes[1], "/d/07"), 1);
	cluster_fini(&cluster);
}

/* In another process: puts a key on the only member of a cluster, whose state is damaged. */
static int put_alone(const char *directory, const char *url)
{
	struct cluster cluster = {.count = 1, .names = {"n1"}};
	int64_t revision = 0;
	log_level_set(LOG_ERROR_LEVEL);
	snprintf(cluster.directory, sizeof cluster.directory, "%s", directory);
	snprintf(cluster.urls[0], sizeof cluster.urls[0], "%s", url);
	cluster.peers[0] = (struct replica_peer){cluster.names[0], cluster.urls[0]};
	return cluster_try_start(&cluster, 0) == ERR_OK &&
	               cluster_put(cluster.nodes[0], "/d/07", "1", &revision) == ERR_OK
	           ? STATUS_PUT
	           : STATUS_REFUSED;
}

/* There is nobody to copy the state from. */
static void the_only_member_ends_if_it_cannot_read_a_block(void **state)
{
	(void)state;
	struct cluster cluster;
	prepare(&cluster, 1, false);
	hurt(&cluster, 0, damage_blocks, NULL);
	char *const words[] = {(char *)"test_mend", (char *)"--child", cluster.directory, cluster.urls[0], NULL};
	for (int start = 0; start < 2; start++) { /* the second one replays the log */
		pid_t child;
		int status = -1;
		assert_int_equal(posix_spawn(&child, "/proc/self/exe", NULL, NULL, words, environ), 0);
		assert_int_equal(waitpid(child, &status, 0), child);
		assert_true(WIFEXITED(status));
		assert_int_equal(WEXITSTATUS(status), STATUS_FATAL);
	}
	cluster_fini(&cluster);
}

static uint64_t index_of(struct replica *replica)
{
	struct kv_view *view = kv_view_open(replica_kv(replica));
	uint64_t index = kv_view_index(view);
	kv_view_close(view);
	return index;
}

static bool is_accused(struct cluster *cluster)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct replica_status status = status_of(cluster, cluster_leader(cluster), &arena);
	return status.alarms.count != 0 && status.alarms.alarms[0].kind == KV_ALARM_CORRUPT;
}

/* Node 1 differs and has an alarm. Its log is held, so its repair cannot end. Returns the last index before that. */
static uint64_t hold_repair(struct cluster *cluster)
{
	prepare(cluster, 3, false);
	hurt(cluster, 1, fixture_lose_row, "/d/07");
	cluster_start_all(cluster);
	while (cluster_leader(cluster) == 1) {
		replica_transfer(cluster->nodes[1], 0);
		cluster_pause();
	}
	atomic_store(&compares, true);
	WAIT_FOR(!replica_serves(cluster->nodes[1]));
	atomic_store(&held_log, cluster->nodes[1]->log);
	uint64_t on_disk = index_of(cluster->nodes[cluster_leader(cluster)]);
	put_all(cluster);
	AUTO_FREE char *ready = memory_format("%s/%s/snapshots/ready-1", cluster->directory, cluster->names[1]);
	WAIT_FOR(access(ready, F_OK) == 0 || replica_serves(cluster->nodes[1]));
	WAIT_FOR(is_accused(cluster));
	return on_disk;
}

/* The member's disk is slow. Until its log has the entries that were written meanwhile, a power cut would leave a log
 * that ends below the state. */
static void a_state_waits_until_the_log_has_come_as_far(void **state)
{
	(void)state;
	struct cluster cluster;
	uint64_t on_disk = hold_repair(&cluster);
	for (int i = 0; i < HOLD_LOOKS; i++) {
		assert_true(index_of(cluster.nodes[1]) <= on_disk);
		cluster_pause();
	}
	atomic_store(&held_log, NULL);
	WAIT_FOR(replica_serves(cluster.nodes[1]));
	assert_int_equal(cluster_get(cluster.nodes[1], "/d/07"), 1);
	WAIT_FOR(!is_accused(&cluster));
	cluster_fini(&cluster);
}

static void a_repaired_member_that_leads_clears_its_own_alarm(void **state)
{
	struct cluster cluster;
	hold_repair(&cluster);
	atomic_store(&compares, false); /* no leader clears the alarm without a new checksum */
	atomic_store(&held_log, NULL);
	WAIT_FOR(replica_serves(cluster.nodes[1]));
	lead(&cluster, 1);
	atomic_store(&compares, true);
	WAIT_FOR(!is_accused(&cluster));
	cluster_fini(&cluster);
}

static struct bytes content_of(struct cluster *cluster, size_t node, uint64_t index, const char *name,
                               struct arena *arena)
{
	AUTO_FREE char *path =
	    memory_format("%s/%s/replaced/%" PRIu64 "/%s", cluster->directory, cluster->names[node], index, name);
	struct bytes content = BYTES_NONE;
	assert_int_equal(file_read(path, 4096, arena, &content), ERR_OK);
	return content;
}

/* Two members have lost the same row, as if one had given its state to the other. */
static void what_the_one_that_was_right_had_is_kept(void **state)
{
	(void)state;
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct cluster cluster;
	prepare(&cluster, 3, false);
	hurt(&cluster, 0, fixture_lose_row, "/d/07");
	hurt(&cluster, 2, fixture_lose_row, "/d/07");
	cluster_start_all(&cluster);
	atomic_store(&compares, true);
	WAIT_FOR(!replica_serves(cluster.nodes[1]));
	uint64_t index = index_of(cluster.nodes[1]);
	WAIT_FOR(replica_serves(cluster.nodes[1]));
	assert_int_equal(look(cluster.nodes[1], "/d/07"), ERR_NOT_FOUND);
	assert_bytes(content_of(&cluster, 1, index, "keys", &arena), "1 /d/07\n");
	assert_bytes(content_of(&cluster, 1, index, "1", &arena), "1");
	cluster_fini(&cluster);
}

static bool is_disputed(struct replica *replica)
{
	const struct replica_trouble *trouble = replica_trouble(replica);
	return trouble != NULL && strcmp(trouble->name, "states_disputed") == 0;
}

/* All members report the dispute, and serve. The last one still has its state. */
static void assert_disputed(struct cluster *cluster)
{
	uint64_t deadline_ns = cluster_soon();
	for (size_t node = 0; node < cluster->count;) {
		assert_true(replica_serves(cluster->nodes[node]));
		assert_true(clock_steady_ns() < deadline_ns);
		node += is_disputed(cluster->nodes[node]);
		cluster_pause();
	}
	assert_int_equal(look(cluster->nodes[cluster->count - 1], "/d/07"), ERR_OK);
	cluster_fini(cluster);
}

/* For example with two voters, or a voter and a joiner, one of which lacks a row; or if two of three cannot read their
 * state. */
static void nobody_is_mended_where_no_majority_agrees(void **state)
{
	(void)state;
	struct cluster two, joined, three;
	prepare(&two, 2, false);
	prepare(&joined, 2, true);
	prepare(&three, 3, false);
	hurt(&two, 0, fixture_lose_row, "/d/07");
	hurt(&joined, 0, fixture_lose_row, "/d/07");
	hurt(&three, 0, fixture_break_row, "/d/07");
	hurt(&three, 1, fixture_break_row, "/d/07");
	cluster_start_all(&two);
	cluster_start_all(&joined);
	cluster_start_all(&three);
	atomic_store(&compares, true);
	assert_disputed(&two);
	assert_disputed(&joined);
	assert_disputed(&three);
}

static int setup(void **state)
{
	atomic_store(&compares, false);
	return 0;
}

int main(int argc, char **argv)
{
	if (argc == 4 && strcmp(argv[1], "--child") == 0)
		return put_alone(argv[2], argv[3]);
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(a_member_that_lacks_a_row_gets_it_from_the_others, setup),
	    cmocka_unit_test_setup(a_member_that_lacks_a_directory_goes_on_until_it_is_mended, setup),
	    cmocka_unit_test_setup(a_member_that_cannot_read_a_block_gets_the_state_of_the_others, setup),
	    cmocka_unit_test_setup(a_leader_that_cannot_read_a_block_leaves_the_lead_to_others, setup),
	    cmocka_unit_test_setup(the_only_member_ends_if_it_cannot_read_a_block, setup),
	    cmocka_unit_test_setup(a_state_waits_until_the_log_has_come_as_far, setup),
	    cmocka_unit_test_setup(a_repaired_member_that_leads_clears_its_own_alarm, setup),
	    cmocka_unit_test_setup(what_the_one_that_was_right_had_is_kept, setup),
	    cmocka_unit_test_setup(nobody_is_mended_where_no_majority_agrees, setup),
	};
	return UNIT_RUN(tests);
}
