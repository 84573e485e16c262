/* SPDX-License-Identifier: Apache-2.0 */
/* A copied data directory: the decisions alone, and real nodes in this process, one of which has a twin for a while. */
#include "replica/member/member.h"

#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "tests/unit/replica/cluster.h"
#include "tests/unit/unit.h"

enum { NODES = 3, SECOND = CLOCK_NS_PER_S, GONE = TWIN_GONE_MS * CLOCK_NS_PER_MS };

static void it_is_gone_when_all_other_voters_were_heard_without_it(void **state)
{
	struct twin twin = {0};
	struct twin_note note = {0};
	struct twin_voter others[] = {{.term = 4, .heard_ns = 100 * (uint64_t)SECOND}, {.term = 7}};
	twin_told(&twin, 5, false, 10 * (uint64_t)SECOND);
	twin_told(&twin, 6, true, 20 * (uint64_t)SECOND);
	twin_told(&twin, 5, false, 30 * (uint64_t)SECOND);
	uint64_t gone_ns = 20 * (uint64_t)SECOND + GONE;
	assert_false(twin_is_gone(&twin, others, 2, 100 * (uint64_t)SECOND, &note));
	others[1].heard_ns = gone_ns; /* the twin could still have been running */
	assert_false(twin_is_gone(&twin, others, 2, 100 * (uint64_t)SECOND, &note));
	others[1].heard_ns++;
	assert_false(twin_is_gone(&twin, others, 2, gone_ns, &note));
	assert_true(twin_is_gone(&twin, others, 2, gone_ns + 1, &note));
	assert_true(note.gone && note.repair);
	assert_int_equal(note.incarnation, 6);
	assert_int_equal(note.term, 7);
	assert_true(twin_is_gone(&twin, others + 1, 1, gone_ns + 1, &note));
	assert_false(
	    /* With two voters, the other one could not lead alone to repair this one, and the twin could have agreed
	     * with no other member. */
	    note.repair);
}

static void what_is_noted_is_read_again(void **state)
{
	const struct twin_note note = {.incarnation = 9, .gone = true, .repair = true, .term = 12};
	struct twin_note read = {0};
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, 100);
	twin_encode(&note, &buffer);
	assert_int_equal(twin_decode(buffer_bytes(&buffer), &read), ERR_OK);
	assert_true(read.incarnation == 9 && read.gone && read.repair && read.term == 12);
	for (size_t i = 0; i < buffer.size; i++) {
		buffer.data[i] ^= 1;
		assert_int_equal(twin_decode(buffer_bytes(&buffer), &read), ERR_CORRUPT);
		buffer.data[i] ^= 1;
		assert_int_equal(twin_decode(bytes_of(buffer.data, i), &read), ERR_CORRUPT);
	}
}

/* ---- in a cluster ---- */

static const char *trouble_of(struct replica *replica)
{
	const struct replica_trouble *trouble = replica_trouble(replica);
	return trouble != NULL ? trouble->name : "";
}

/* The copy counts as a later start than the original if it has started more often. */
static void copy_directory(struct cluster *cluster, size_t node, char copy[128])
{
	char original[128];
	pid_t child;
	int status = -1;
	snprintf(original, sizeof original, "%s/%s", cluster->directory, cluster->names[node]);
	snprintf(copy, 128, "%s/copy", cluster->directory);
	char *const words[] = {(char *)"cp", (char *)"-a", original, copy, NULL};
	assert_int_equal(posix_spawnp(&child, "cp", NULL, NULL, words, environ), 0);
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
}

static struct replica *twin_open(struct cluster *cluster, size_t node, const char *directory)
{
	struct replica *twin = NULL;
	struct replica_options options = cluster_options(cluster, node);
	options.data_directory = directory;
	options.listen_peer_url = "tcp://127.0.0.1:0"; /* at another address */
	assert_int_equal(replica_open(&options, &twin), ERR_OK);
	return twin;
}

static void twin_stop(struct replica *twin)
{
	replica_stop(twin);
	replica_close(twin);
}

static void the_original_of_a_copy_comes_back_by_itself(void **state)
{
	struct cluster cluster;
	int64_t revision = 0;
	char copy[128];
	cluster_init(&cluster, NODES);
	log_level_set(getenv("VERBOSE") != NULL ? LOG_DEBUG_LEVEL : LOG_ERROR_LEVEL + 1);
	cluster_start_all(&cluster);
	assert_int_equal(cluster_put(cluster.nodes[2], "/a", "1", &revision), ERR_OK);
	cluster_stop(&cluster, 2);
	copy_directory(&cluster, 2, copy);
	cluster_start(&cluster, 2);
	WAIT_FOR(strcmp(trouble_of(cluster.nodes[2]), "") == 0);

	/* A copy with the same incarnation came second: it is refused, and a restart does not change that. */
	struct replica *twin = twin_open(&cluster, 2, copy);
	for (int i = 0; i < 2; i++) {
		assert_int_equal(replica_start(twin), ERR_OK);
		WAIT_FOR(strcmp(trouble_of(twin), "data_directory_copied") == 0);
		cluster_pause();
		twin_stop(twin);
		assert_int_equal(cluster_put(cluster.nodes[2], "/a", "2", &revision), ERR_OK);
		twin = twin_open(&cluster, 2, copy);
	}
	twin_stop(twin);

	/* A later start of the copy replaces the original. */
	char note[256];
	snprintf(note, sizeof note, "%s/twin", copy);
	assert_int_equal(file_remove_tree(note), ERR_OK);
	for (int i = 0; i < 3; i++)
		replica_close(twin_open(&cluster, 2, copy));
	twin = twin_open(&cluster, 2, copy);
	assert_int_equal(replica_start(twin), ERR_OK);
	WAIT_FOR(strcmp(trouble_of(cluster.nodes[2]), "data_directory_copied") == 0);
	assert_int_equal(cluster_put(cluster.nodes[0], "/a", "3", &revision), ERR_OK);
	assert_false(replica_wants_restart(cluster.nodes[2]));
	twin_stop(twin);

	/* Once the copy is gone, the original continues, and is repaired from the others. */
	WAIT_FOR(replica_wants_restart(cluster.nodes[2]));
	cluster_stop(&cluster, 2);
	cluster_start(&cluster, 2);
	WAIT_FOR(strcmp(trouble_of(cluster.nodes[2]), "") == 0);
	assert_int_equal(cluster_get(cluster.nodes[2], "/a"), 3);
	snprintf(note, sizeof note, "%s/%s/twin", cluster.directory, cluster.names[2]);
	assert_int_equal(access(note, F_OK), -1);
	cluster_fini(&cluster);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(it_is_gone_when_all_other_voters_were_heard_without_it),
	    cmocka_unit_test(what_is_noted_is_read_again),
	    cmocka_unit_test(the_original_of_a_copy_comes_back_by_itself),
	};
	return UNIT_RUN(tests);
}
