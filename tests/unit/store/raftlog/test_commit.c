/* SPDX-License-Identifier: Apache-2.0 */
/* After a crash, the log knows how far it was committed: completely if only the process ended, and up to the last sync
 * after a power cut. */
#include <stdlib.h>

#include "store/raftlog/private.h"
#include "tests/unit/store/raftlog/memory_disk.h"
#include "tests/unit/unit.h"

enum { TERM = 3, CRASHES = 40 };

static struct raftlog_options options_of(struct memory_disk *disk, uint64_t member)
{
	return (struct raftlog_options){.directory = "log", .cluster_id = 7, .member_id = member, .io = &disk->io};
}

static struct raftlog *open_log(struct memory_disk *disk, struct raftlog_state *ret_state)
{
	struct raftlog_options options = options_of(disk, 1);
	struct raftlog *log = NULL;
	assert_int_equal(raftlog_recover(&options, &log, ret_state), ERR_OK);
	assert_false(ret_state->damaged);
	return log;
}

/* Writes the next entry, and marks it as committed. */
static void commit_one(struct raftlog *log, uint64_t index)
{
	struct raftlog_entry entry = {.index = index, .term = TERM, .kind = 2, .payload = BYTES_LITERAL("x")};
	raftlog_write(log, &(struct raftlog_batch){.term = TERM, .entries = &entry, .count = 1});
	raftlog_commit(log, index, TERM);
}

/* Opens the log on the disk, and returns its commit index. Frees the disk. */
static uint64_t found_on(struct memory_disk *disk)
{
	struct raftlog_state state;
	raftlog_free(open_log(disk, &state));
	memory_disk_free(disk);
	assert_true(state.commit_index <= state.last_index);
	assert_int_equal(state.commit_term, state.commit_index != 0 ? TERM : 0);
	return state.commit_index;
}

static uint64_t found_after(const struct memory_disk *disk, enum memory_loss loss, uint64_t seed)
{
	struct random random;
	random_init(&random, seed);
	return found_on(memory_disk_crash(disk, loss, &random));
}

static void a_killed_process_has_forgotten_nothing(void **state)
{
	struct memory_disk *disk = memory_disk_new();
	struct raftlog_state opened;
	struct raftlog *log = open_log(disk, &opened);
	assert_int_equal(opened.commit_index, 0);
	for (uint64_t index = 1; index <= 10; index++) {
		commit_one(log, index);
		assert_int_equal(found_after(disk, MEMORY_KILLED, index), index);
		if (index % 4 == 0)
			assert_int_equal(raftlog_keep(log), ERR_OK);
	}
	raftlog_commit(log, 5, TERM); /* like a start that applies the entries again */
	assert_int_equal(found_after(disk, MEMORY_KILLED, 0), 10);
	raftlog_free(log);
	memory_disk_free(disk);
}

struct watched {
	const struct memory_disk *disk;
	uint64_t synced, crashes;
};

/* Simulates a power cut at each call that changes the disk, with each kind of loss. */
static void cut_the_power(void *argument)
{
	struct watched *watched = argument;
	for (enum memory_loss loss = MEMORY_KEPT; loss < MEMORY_LOSSES; loss++) {
		uint64_t found = found_after(watched->disk, loss, ++watched->crashes);
		assert_true(found >= watched->synced);
	}
}

static void a_power_cut_takes_no_more_than_what_was_not_synced(void **state)
{
	struct memory_disk *disk = memory_disk_new();
	struct watched watched = {.disk = disk};
	struct raftlog_state opened;
	struct raftlog *log = open_log(disk, &opened);
	disk->before = cut_the_power;
	disk->argument = &watched;
	for (uint64_t index = 1; index <= CRASHES; index++) {
		commit_one(log, index);
		if (index % 3 != 0)
			continue;
		assert_int_equal(raftlog_keep(log), ERR_OK);
		watched.synced = index;
	}
	/* After a kill, a start syncs the entries that it finds, before it writes. */
	disk->before = NULL;
	commit_one(log, CRASHES + 1);
	raftlog_free(log);
	log = open_log(disk, &opened);
	watched.synced = CRASHES + 1;
	disk->before = cut_the_power;
	commit_one(log, CRASHES + 2);
	disk->before = NULL;
	raftlog_free(log);
	memory_disk_free(disk);
}

static void a_log_without_the_file_gets_one(void **state)
{
	struct memory_disk *disk = memory_disk_new();
	struct raftlog_state opened;
	struct raftlog *log = open_log(disk, &opened);
	commit_one(log, 1);
	raftlog_free(log);
	memory_disk_remove(disk, "log/commit");
	log = open_log(disk, &opened);
	assert_int_equal(opened.last_index, 1);
	assert_int_equal(opened.commit_index, 0);
	commit_one(log, 2);
	assert_int_equal(found_after(disk, MEMORY_KILLED, 1), 2);
	raftlog_free(log);
	memory_disk_free(disk);
}

static void a_full_disk_is_no_reason_not_to_start(void **state)
{
	struct memory_disk *disk = memory_disk_new();
	struct raftlog_state opened;
	struct raftlog *log = open_log(disk, &opened);
	commit_one(log, 1);
	raftlog_free(log);
	memory_disk_remove(disk, "log/commit");
	uint64_t space_bytes = disk->space_bytes;
	disk->space_bytes = 0;
	log = open_log(disk, &opened);
	commit_one(log, 2);
	disk->space_bytes = space_bytes;
	assert_int_equal(raftlog_keep(log), ERR_OK);
	assert_int_equal(found_after(disk, MEMORY_KILLED, 1), 2);
	raftlog_free(log);
	memory_disk_free(disk);
}

/* Whatever room a first start finds: it is refused, also the second time, or the log remembers its commits. */
static void a_new_log_does_not_start_without_the_file(void **state)
{
	enum err err = ERR_NO_SPACE;
	for (uint64_t space_bytes = 0; err == ERR_NO_SPACE; space_bytes += RAFTLOG_BLOCK_BYTES) {
		struct memory_disk *disk = memory_disk_new();
		struct raftlog_options options = options_of(disk, 1);
		struct raftlog_state opened;
		struct raftlog *log = NULL;
		options.segment_bytes = RAFTLOG_SEGMENT_BYTES_MIN;
		disk->space_bytes = space_bytes;
		err = raftlog_recover(&options, &log, &opened);
		if (err != ERR_OK) {
			assert_int_equal(raftlog_recover(&options, &log, &opened), ERR_NO_SPACE);
			disk->space_bytes = UINT32_MAX;
			log = open_log(disk, &opened);
		}
		commit_one(log, 1);
		assert_int_equal(found_after(disk, MEMORY_KILLED, 1), 1);
		raftlog_free(log);
		memory_disk_free(disk);
	}
	assert_int_equal(err, ERR_OK);
}

static void what_is_damaged_or_another_logs_says_nothing(void **state)
{
	struct memory_disk *disk = memory_disk_new();
	struct raftlog_state opened;
	struct raftlog *log = open_log(disk, &opened);
	commit_one(log, 1);
	raftlog_free(log);
	struct memory_file *file = memory_disk_find(disk, "log/commit");
	file->data[20] ^= 1;
	raftlog_free(open_log(disk, &opened));
	assert_int_equal(opened.commit_index, 0);
	file->data[20] ^= 1;
	raftlog_free(open_log(disk, &opened));
	assert_int_equal(opened.commit_index, 1);

	struct raftlog_commit_slot slot = {.sequence = 99, .cluster_id = 7, .member_id = 2, .commit = {50, TERM}};
	raftlog_commit_encode(&slot, file->data);
	raftlog_free(open_log(disk, &opened));
	assert_true(opened.commit_index <= 1);
	memory_disk_free(disk);
}

static void a_log_that_begins_after_a_snapshot_is_committed_up_to_there(void **state)
{
	struct memory_disk *disk = memory_disk_new();
	struct raftlog_state opened;
	struct raftlog *log = open_log(disk, &opened);
	for (uint64_t index = 1; index <= 9; index++)
		commit_one(log, index);
	raftlog_reset(log, 4, TERM);
	assert_int_equal(found_after(disk, MEMORY_LOST, 1), 4);
	commit_one(log, 5);
	assert_int_equal(found_after(disk, MEMORY_KILLED, 1), 5);
	raftlog_free(log);
	memory_disk_free(disk);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_killed_process_has_forgotten_nothing),
	    cmocka_unit_test(a_power_cut_takes_no_more_than_what_was_not_synced),
	    cmocka_unit_test(a_log_without_the_file_gets_one),
	    cmocka_unit_test(a_full_disk_is_no_reason_not_to_start),
	    cmocka_unit_test(a_new_log_does_not_start_without_the_file),
	    cmocka_unit_test(what_is_damaged_or_another_logs_says_nothing),
	    cmocka_unit_test(a_log_that_begins_after_a_snapshot_is_committed_up_to_there),
	};
	return UNIT_RUN(tests);
}
