/* SPDX-License-Identifier: Apache-2.0 */
/* Members that know different cluster versions are updated one after another, and releases that are too old are
 * ignored. */
#include <string.h>

#include "base/clock.h"
#include "base/release.h"
#include "replica/finding.h"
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

static void a_silent_member_holds_back_only_versions_above_the_least(void **state)
{
	struct cluster *cluster = *state;
	begin(cluster, KV_CLUSTER_LINKS, KV_CLUSTER_LINKS, KV_CLUSTER_LINKS);
	for (size_t i = 0; i < 3; i++)
		wait_for_version(cluster->nodes[i], KV_CLUSTER_LINKS);
	for (size_t i = 0; i < 3; i++)
		cluster_stop(cluster, i);
	cluster->knows[0] = cluster->knows[1] = 0;
	cluster_start(cluster, 0);
	cluster_start(cluster, 1);
	wait_for_version(cluster->nodes[0], KV_CLUSTER_LEAST);
	wait_for_version(cluster->nodes[1], KV_CLUSTER_LEAST);
	wait_until_held_by(cluster->nodes[0], KV_CLUSTER_NEWEST > KV_CLUSTER_LEAST ? 4 : 0);
	assert_int_equal(status_of(cluster->nodes[0]).cluster_version, KV_CLUSTER_LEAST);
	cluster->knows[2] = 0;
	cluster_start(cluster, 2);
	wait_for_version(cluster->nodes[2], KV_CLUSTER_NEWEST);
}

static struct findings findings_at(struct replica *replica)
{
	struct replica_status status = status_of(replica);
	return findings_of(&status, &arena);
}

static bool blames_the_release(struct replica *replica)
{
	const struct findings findings = findings_at(replica);
	return findings.level == FINDING_ERROR && strcmp(findings.all[0].name, "versions") == 0 &&
	       strstr(findings.all[0].remedy, "stop etcfsd on all") != NULL;
}

static void a_node_among_outdated_members_yields_and_says_why(void **state)
{
	struct cluster *cluster = *state;
	int64_t revision = 0;
	begin(cluster, 0, 0, 0);
	for (size_t i = 0; i < 3; i++)
		cluster_stop(cluster, i);
	cluster->releases[0] = "0.7.0";
	cluster_start(cluster, 0);
	cluster_start(cluster, 1);
	WAIT_FOR(blames_the_release(cluster->nodes[1]));
	const struct findings findings = findings_at(cluster->nodes[1]);
	assert_string_equal(findings.all[0].member, "n1");
	assert_string_equal(findings.all[1].name, "no_quorum");
	assert_string_equal(findings.all[1].remedy, findings.all[0].remedy);
	cluster_stop(cluster, 0);
	cluster->releases[0] = RELEASE_OLDEST_PEER;
	cluster_start(cluster, 0);
	cluster_leader(cluster);
	assert_int_equal(cluster_put(cluster->nodes[1], "/a", "1", &revision), ERR_OK);
	assert_false(blames_the_release(cluster->nodes[1]));
}

/* It would exit if it got a verdict on its version, or the entry that raises the version. */
static void an_outdated_member_survives_the_raise_by_the_others(void **state)
{
	struct cluster *cluster = *state;
	int64_t revision = 0;
	begin(cluster, KV_CLUSTER_LINKS, KV_CLUSTER_LINKS, KV_CLUSTER_LINKS);
	for (size_t i = 0; i < 3; i++)
		wait_for_version(cluster->nodes[i], KV_CLUSTER_LINKS);
	for (size_t i = 0; i < 3; i++)
		cluster_stop(cluster, i);
	cluster->knows[0] = cluster->knows[1] = 0;
	cluster->releases[2] = "0.1.0";
	cluster_start_all(cluster);
	wait_for_version(cluster->nodes[0], KV_CLUSTER_LEAST);
	cluster_stop(cluster, 0); /* so that it is greeted again, now with the newer version */
	cluster_start(cluster, 0);
	WAIT_FOR(blames_the_release(cluster->nodes[0]) && status_of(cluster->nodes[0]).has_quorum);
	assert_int_equal(cluster_put(cluster->nodes[0], "/a", "1", &revision), ERR_OK);
	assert_int_equal(replica_verdict(cluster->nodes[2]), ERR_OK);
	assert_int_equal(status_of(cluster->nodes[2]).cluster_version, KV_CLUSTER_LINKS);
	assert_false(status_of(cluster->nodes[2]).has_quorum);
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
	    TEST(it_is_raised_when_the_last_member_is_updated),
	    TEST(a_silent_member_holds_back_only_versions_above_the_least),
	    TEST(a_node_among_outdated_members_yields_and_says_why),
	    TEST(an_outdated_member_survives_the_raise_by_the_others),
	    TEST(an_older_program_is_refused_once_it_is_raised),
	    TEST(an_older_program_is_not_let_in),
	};
	return UNIT_RUN(tests);
}
