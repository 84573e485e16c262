/* SPDX-License-Identifier: Apache-2.0 */
/* Members that know different cluster versions are updated one after another. */
#include <stdatomic.h>

#include "base/clock.h"
#include "tests/unit/replica/cluster.h"
#include "tests/unit/unit.h"

static struct arena arena;

static int setup(void **state)
{
	static struct cluster cluster;
	arena_init(&arena);
	cluster_init(&cluster, 3);
	*state = &cluster;
	return 0;
}

static int teardown(void **state)
{
	cluster_fini(*state);
	arena_fini(&arena);
	return 0;
}

static struct replica_status status_of(struct replica *replica)
{
	struct replica_status status;
	cluster_status(replica, &arena, &status);
	return status;
}

/* The members that hold up the version, as this node knows it: the sum of 1 for n1, 2 for n2, 4 for n3. */
static unsigned held_by(struct replica *replica)
{
	struct replica_status status = status_of(replica);
	unsigned held = 0;
	for (size_t i = 0; i < status.member_count; i++)
		if (status.members[i].holds_version)
			held |= 1u << (status.members[i].name[1] - '1');
	return held;
}

static void wait_until_held_by(struct replica *replica, unsigned members)
{
	WAIT_FOR(held_by(replica) == members);
}

static void wait_for_version(struct replica *replica, unsigned version)
{
	WAIT_FOR(status_of(replica).cluster_version == version);
}

static void begin(struct cluster *cluster, unsigned first, unsigned second, unsigned third)
{
	cluster->knows[0] = first;
	cluster->knows[1] = second;
	cluster->knows[2] = third;
	cluster_start_all(cluster);
	cluster_leader(cluster);
}

static void update(struct cluster *cluster, size_t node)
{
	cluster_stop(cluster, node);
	cluster->knows[node] = 0;
	cluster_start(cluster, node);
	cluster_leader(cluster);
}

static void note_answer(void *argument, const struct replica_change_outcome *outcome)
{
	atomic_store((atomic_int *)argument, outcome->err == ERR_OK ? 1 : -1);
}

static void remove_member(struct cluster *cluster, size_t by, uint64_t id)
{
	atomic_int answer = 0;
	struct replica_change change = {.kind = REPLICA_REMOVE, .id = id};
	assert_int_equal(replica_change(cluster->nodes[by], &change, cluster_soon(), note_answer, &answer), ERR_OK);
	WAIT_FOR(atomic_load(&answer) != 0);
	assert_int_equal(atomic_load(&answer), 1);
}

/* The first version that the node shows. */
static unsigned first_version(struct replica *replica)
{
	unsigned version = 0;
	WAIT_FOR((version = status_of(replica).cluster_version) != 0);
	return version;
}

static void a_majority_founds_a_cluster_with_the_newest_version(void **state)
{
	struct cluster *cluster = *state;
	int64_t records = 0;
	cluster_start(cluster, 0);
	assert_int_equal(status_of(cluster->nodes[0]).cluster_version, 0);
	assert_int_equal(held_by(cluster->nodes[0]), 0);
	cluster_start(cluster, 1);
	assert_int_equal(first_version(cluster->nodes[0]), KV_CLUSTER_NEWEST);
	struct kv_view *view = kv_view_open(replica_kv(cluster->nodes[0]));
	assert_int_equal(kv_converted(view, &records), ERR_NOT_FOUND);
	kv_view_close(view);
	assert_int_equal(first_version(cluster->nodes[1]), KV_CLUSTER_NEWEST);
	assert_int_equal(held_by(cluster->nodes[0]), 0);
	cluster_start(cluster, 2);
	assert_int_equal(first_version(cluster->nodes[2]), KV_CLUSTER_NEWEST);
}

static void an_older_initial_member_that_comes_later_is_refused(void **state)
{
	struct cluster *cluster = *state;
	cluster_start(cluster, 0);
	cluster_start(cluster, 1);
	wait_for_version(cluster->nodes[0], KV_CLUSTER_NEWEST);
	wait_for_version(cluster->nodes[1], KV_CLUSTER_NEWEST);
	cluster->knows[2] = KV_CLUSTER_USERS;
	cluster_start(cluster, 2);
	WAIT_FOR(replica_verdict(cluster->nodes[2]) == ERR_FORMAT_NEWER);
	update(cluster, 2);
	assert_int_equal(first_version(cluster->nodes[2]), KV_CLUSTER_NEWEST);
}

/* Either of the two may lead. */
static void a_founder_takes_the_version_of_an_older_one(void **state)
{
	struct cluster *cluster = *state;
	cluster->knows[0] = KV_CLUSTER_USERS;
	cluster_start(cluster, 0);
	cluster_start(cluster, 1);
	assert_int_equal(first_version(cluster->nodes[0]), KV_CLUSTER_USERS);
	assert_int_equal(first_version(cluster->nodes[1]), KV_CLUSTER_USERS);
}

static void it_is_raised_when_the_last_member_is_updated(void **state)
{
	struct cluster *cluster = *state;
	int64_t revision = 0;
	begin(cluster, KV_CLUSTER_LINKS, KV_CLUSTER_LINKS, KV_CLUSTER_LINKS);
	assert_int_equal(cluster_put(cluster->nodes[0], "/a", "1", &revision), ERR_OK);
	update(cluster, 0);
	wait_until_held_by(cluster->nodes[0], 2 | 4);
	update(cluster, 1);
	wait_until_held_by(cluster->nodes[1], 4);
	assert_int_equal(status_of(cluster->nodes[0]).cluster_version, KV_CLUSTER_LINKS);
	update(cluster, 2);
	for (size_t i = 0; i < 3; i++)
		wait_for_version(cluster->nodes[i], KV_CLUSTER_NEWEST);
	assert_int_equal(cluster_get(cluster->nodes[2], "/a"), 1);
}

static void who_is_silent_holds_it_back_until_it_is_removed(void **state)
{
	struct cluster *cluster = *state;
	begin(cluster, 0, KV_CLUSTER_LINKS, KV_CLUSTER_LINKS);
	wait_for_version(cluster->nodes[0], KV_CLUSTER_LINKS);
	update(cluster, 1);
	uint64_t third = status_of(cluster->nodes[2]).member_id;
	cluster_stop(cluster, 2);
	cluster_leader(cluster);
	wait_until_held_by(cluster->nodes[0], 4);
	assert_int_equal(status_of(cluster->nodes[0]).cluster_version, KV_CLUSTER_LINKS);
	remove_member(cluster, 0, third);
	wait_for_version(cluster->nodes[0], KV_CLUSTER_NEWEST);
	wait_for_version(cluster->nodes[1], KV_CLUSTER_NEWEST);
}

static void an_older_program_is_refused_once_it_is_raised(void **state)
{
	struct cluster *cluster = *state;
	begin(cluster, 0, 0, 0);
	wait_for_version(cluster->nodes[2], KV_CLUSTER_NEWEST);
	cluster_stop(cluster, 2);
	cluster->knows[2] = KV_CLUSTER_LINKS;
	assert_int_equal(cluster_try_start(cluster, 2), ERR_FORMAT_NEWER);
	cluster->knows[2] = 0;
	cluster_start(cluster, 2);
}

/* With a new name, at an address where nothing listens. */
static void an_older_program_is_not_let_in(void **state)
{
	struct cluster *cluster = *state;
	struct replica_peer self = {"late", "tcp://127.0.0.1:1"};
	struct replica *late = NULL;
	begin(cluster, 0, 0, 0);
	wait_for_version(cluster->nodes[0], KV_CLUSTER_NEWEST);
	wait_for_version(cluster->nodes[1], KV_CLUSTER_NEWEST);
	wait_for_version(cluster->nodes[2], KV_CLUSTER_NEWEST);
	struct replica_options options = cluster_options(cluster, 0);
	options.name = self.name;
	options.data_directory = arena_format(&arena, "%s/late", cluster->directory);
	options.initial_cluster = &self;
	options.initial_count = 1;
	options.join_url = cluster->urls[0];
	options.version_max = KV_CLUSTER_LINKS;
	assert_int_equal(replica_open(&options, &late), ERR_INVALID);
	assert_int_equal(status_of(cluster->nodes[0]).member_count, 3);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
	    TEST(a_majority_founds_a_cluster_with_the_newest_version),
	    TEST(an_older_initial_member_that_comes_later_is_refused),
	    TEST(a_founder_takes_the_version_of_an_older_one),
	    TEST(it_is_raised_when_the_last_member_is_updated),
	    TEST(who_is_silent_holds_it_back_until_it_is_removed),
	    TEST(an_older_program_is_refused_once_it_is_raised),
	    TEST(an_older_program_is_not_let_in),
	};
	return UNIT_RUN(tests);
}
