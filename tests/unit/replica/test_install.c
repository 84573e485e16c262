/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A process that dies at any step of the installation of a snapshot has the old state or the new one after its next
 * start, and its log fits the state.
 */
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/memory.h"
#include "replica/private.h"
#include "replica/snapshot/snapshot.h"
#include "tests/unit/replica/cluster.h"
#include "tests/unit/replica/steps.h"
#include "tests/unit/unit.h"

enum { MEMBERS = 3, ENTRIES = 3, ENTRIES_MAX = 1000, STEPS_MAX = 1000, PUTS = 20, SHORTLY = 5 };

/* Memory that the processes share. */
static struct {
	uint64_t index;   /* the applied index before the installation */
	uint64_t offered; /* and after it */
	uint64_t term;    /* of the newest leader; the snapshot lacks entries that the leader before it left */
	bool done;        /* the installation has finished */
} * told;

/* ---- one process ---- */

struct life {
	struct cluster *cluster;
	struct replica *replica;
	struct arena arena;
	uint64_t leader;
	uint64_t last_term; /* of the newest entry when it was opened */
};

static void life_open(struct life *life)
{
	struct replica_options options = cluster_options(life->cluster, 0);
	options.election_timeout_ms = 50000; /* no node campaigns */
	REQUIRE(replica_open(&options, &life->replica) == ERR_OK);
	const struct identity *identity = &life->replica->identity;
	REQUIRE(identity->member_count == MEMBERS);
	life->leader = identity->members[identity->members[0].id == identity->member].id;
	atomic_store(&life->replica->confirmed, true);
}

/* The number in the state's only key: the index at which it was written. */
static uint64_t life_value(struct life *life)
{
	struct kv_record record = {0};
	struct kv_view *view = kv_view_open(replica_kv(life->replica));
	enum err err = kv_get(view, BYTES_LITERAL("/at"), &life->arena, &record);
	kv_view_close(view);
	REQUIRE(err == ERR_OK || err == ERR_NOT_FOUND);
	return err == ERR_OK ? strtoull(arena_dup_string(&life->arena, record.value), NULL, 10) : 0;
}

/* Checks what the last process left. */
static void life_look(struct life *life)
{
	struct replica *replica = life->replica;
	uint64_t applied = store_applied(replica->store);
	REQUIRE(!atomic_load(&replica->shown.damaged));
	REQUIRE(applied == told->index || applied == told->offered);
	REQUIRE(!told->done || applied == told->offered);
	REQUIRE(life_value(life) == applied);
	REQUIRE(atomic_load(&replica->shown.first_index) <= applied + 1);
	REQUIRE(atomic_load(&replica->shown.last_index) >= applied);
	if (applied == told->offered) /* the log has no entries from before the installation */
		REQUIRE(atomic_load(&replica->shown.first_index) == applied + 1 || told->offered == told->index);
	told->index = applied;
}

static void source_put(struct store *store, uint64_t index, uint64_t term)
{
	AUTO_BUFFER struct buffer buffer;
	char value[32];
	snprintf(value, sizeof value, "%ju", (uintmax_t)index);
	struct kv_op op = {.kind = KV_PUT, .put = {.key = BYTES_LITERAL("/at"), .value = bytes_of_string(value)}};
	struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}};
	buffer_init(&buffer, LIMIT_ENTRY_BYTES);
	REQUIRE(kv_command_encode(&command, &buffer) == ERR_OK);
	struct store_entry entry = {.index = index, .term = term, .payload = buffer_bytes(&buffer)};
	store_apply(store, &entry, 1, NULL, NULL);
}

/* Makes a newer state of the leader, in the directory of a finished fetch. */
static uint64_t life_fetch(struct life *life, uint64_t term, const char *directory)
{
	struct store *store = NULL;
	struct store_snapshot snapshot = {0};
	const struct identity *identity = &life->replica->identity;
	AUTO_FREE char *source = memory_format("%s/source", life->cluster->directory);
	struct store_options options = {
	    .directory = source, .initial_members = identity->members, .initial_member_count = identity->member_count};
	struct bytes config = BYTES_NONE;
	REQUIRE(store_open(&options, &store) == ERR_OK);
	REQUIRE(store_config(life->replica->store, &life->arena, &config) == ERR_OK);
	if (store_applied(store) == 0)
		REQUIRE(store_config_begin(store, config) == ERR_OK);
	uint64_t index = store_applied(store);
	for (uint64_t to = index + PUTS; index < to;)
		source_put(store, ++index, term);
	AUTO_FREE char *snapshots = memory_format("%s/n1/snapshots", life->cluster->directory);
	REQUIRE(file_make_directory(snapshots, 0700) == ERR_OK);
	REQUIRE(store_snapshot_make(store, directory, &life->arena, &snapshot) == ERR_OK);
	REQUIRE(snapshot.index == index && snapshot.term == term);
	store_close(store);
	return index;
}

static void life_hear(struct life *life, Peer__Raft *raft)
{
	struct arena arena;
	arena_init(&arena);
	Peer__Envelope *envelope = arena_take(&arena, sizeof *envelope);
	peer__envelope__init(envelope);
	envelope->from = life->leader;
	envelope->to = life->replica->identity.member;
	envelope->body_case = PEER__ENVELOPE__BODY_RAFT;
	envelope->raft = arena_take(&arena, sizeof *raft);
	*envelope->raft = *raft;
	REQUIRE(replica_received(life->replica, &arena, envelope));
	replica_delivered(life->replica, TRANSPORT_LOAN_NONE);
}

/* Appends entries that the snapshot makes useless: they are from a leader whose successor has replaced them. They may
 * extend beyond the snapshot. */
static void life_append(struct life *life, uint64_t term, uint64_t to)
{
	static Peer__Entry entry, *entries[ENTRIES_MAX];
	struct replica *replica = life->replica;
	uint64_t last = atomic_load(&replica->shown.last_index);
	Peer__Raft raft = PEER__RAFT__INIT;
	peer__entry__init(&entry);
	entry.term = term;
	entry.kind = RAFT_ENTRY_NOOP;
	for (size_t i = 0; i < ENTRIES_MAX; i++)
		entries[i] = &entry;
	raft.type = RAFT_APPEND;
	raft.term = term;
	raft.index = last;
	raft.index_term = life->last_term;
	raft.entries = entries;
	raft.n_entries = to > last && to - last <= ENTRIES_MAX ? (size_t)(to - last) : ENTRIES;
	life_hear(life, &raft);
	while (atomic_load(&replica->shown.last_index) < last + raft.n_entries ||
	       atomic_load(&replica->driver->written) == 0)
		sched_yield();
}

static void life_is_offered(struct life *life, uint64_t term, uint64_t index)
{
	struct snapshots_progress progress = {0};
	Peer__Raft raft = PEER__RAFT__INIT;
	raft.type = RAFT_SNAPSHOT;
	raft.term = term;
	raft.index = index;
	raft.index_term = term;
	for (life_hear(life, &raft); !progress.busy; sched_yield())
		progress = snapshots_progress(life->replica->snapshots);
}

static void life_install(struct life *life, uint64_t term, const char *directory)
{
	struct apply_job *job = apply_job_new(told->offered, told->offered, 0);
	job->install =
	    letter_new((struct letter){.kind = LETTER_SNAPSHOT_INSTALLED, .index = told->offered, .term = term});
	job->directory = memory_dup_string(directory);
	steps_count();
	replica_apply_later(life->replica, job);
	while (atomic_load(&life->replica->shown.first_index) != told->offered + 1)
		sched_yield();
	told->done = true;
}

/* Checks what the last process left, and then dies. */
static void life_run(void *argument)
{
	struct cluster *cluster = argument;
	struct life life = {.cluster = cluster};
	AUTO_FREE char *directory = memory_format("%s/n1/snapshots/ready-1", cluster->directory);
	arena_init(&life.arena);
	life_open(&life);
	life_look(&life);
	uint64_t term = told->term += 2, offered = life_fetch(&life, term, directory);
	told->done = false;
	life.last_term = raft_term_at(loop_core(life.replica->loop), atomic_load(&life.replica->shown.last_index));
	atomic_store(&life.replica->running, true); /* otherwise nothing is applied */
	crew_start(life.replica->crew);
	life_append(&life, term - 1, term % 4 == 0 ? offered + ENTRIES : 0);
	told->offered = offered;
	life_is_offered(&life, term, offered);
	life_install(&life, term, directory);
}

/* ---- all processes ---- */

/* With ETCFS_EVERY_STEP set, tests every step; otherwise a few steps from the beginning to the end. */
static void a_process_that_dies_while_it_installs_has_the_old_state_or_the_new_one(void **state)
{
	struct cluster cluster;
	told = mmap(NULL, sizeof *told, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	assert_ptr_not_equal(told, MAP_FAILED);
	steps_open();
	cluster_init(&cluster, MEMBERS);
	assert_false(steps_die_at(0, life_run, &cluster));
	unsigned steps = steps_begun(), stride = steps_stride(SHORTLY);
	assert_in_range(steps, 20, STEPS_MAX);
	unsigned deaths = 0;
	for (unsigned at = 1; at <= steps + stride; at += stride)
		deaths += steps_die_at(at, life_run, &cluster);
	print_message("%u steps, %u deaths\n", steps, deaths);
	assert_true(deaths * stride * 2 > steps);
	cluster_fini(&cluster);
}

static void a_stop_drops_the_steps_of_an_installation_that_still_wait(void **state)
{
	struct cluster cluster;
	cluster_init(&cluster, 1);
	cluster_start(&cluster, 0);
	replica_stop(cluster.nodes[0]);
	struct write_job *reset = write_job_new(0);
	struct apply_job *install = apply_job_new(1, 1, 0);
	reset->reset_to = letter_new((struct letter){.kind = LETTER_SNAPSHOT_INSTALLED});
	install->install = letter_new((struct letter){.kind = LETTER_SNAPSHOT_INSTALLED});
	replica_write(cluster.nodes[0], reset);
	replica_apply_later(cluster.nodes[0], install);
	cluster_stop(&cluster, 0);
	cluster_start(&cluster, 0);
	assert_int_equal(cluster_leader(&cluster), 0);
	cluster_fini(&cluster);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_process_that_dies_while_it_installs_has_the_old_state_or_the_new_one),
	    cmocka_unit_test(a_stop_drops_the_steps_of_an_installation_that_still_wait),
	};
	return UNIT_RUN(tests);
}
