/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "mountd/backups/schedule.h"
#include "tests/support/solo.h"
#include "tests/unit/mountd/backups/fake_backup.h"

enum { KEEP = 2 };

static char folder[64], directory[96];
static struct replica *replica;
static struct schedule *schedule;
static uint64_t every_s;

/* The usual cost takes a third of a second of processor time: on a busy machine, more than the deadline. */
struct cipher *__real_cipher_new(struct bytes passphrase, unsigned cost);
struct cipher *__wrap_cipher_new(struct bytes passphrase, unsigned cost);
struct cipher *__wrap_cipher_new(struct bytes passphrase, unsigned cost)
{
	return __real_cipher_new(passphrase, 1);
}

static void begin_in(enum solo_weather weather, struct bytes passphrase)
{
	const struct schedule_options options = {.directory = directory,
	                                         .data_directory = folder,
	                                         .every_s = every_s,
	                                         .keep = KEEP,
	                                         .passphrase = passphrase,
	                                         .node = "solo",
	                                         .version = "1"};
	schedule = schedule_new(&options, replica);
	assert_int_equal(replica_start(replica), ERR_OK);
	solo_set_weather(replica, weather);
	schedule_start(schedule);
}

static int setup(void **state)
{
	log_level_set(LOG_ERROR_LEVEL + 1);
	every_s = 1;
	atomic_store(&fake_backup.pieces, 30);
	atomic_store(&fake_backup.written, 0);
	snprintf(folder, sizeof folder, "/tmp/test_schedule.XXXXXX");
	assert_non_null(mkdtemp(folder));
	snprintf(directory, sizeof directory, "%s/backups", folder);
	const struct replica_options options = {.name = "solo",
	                                        .data_directory = folder,
	                                        .value_bytes_max = LIMIT_VALUE_BYTES_DEFAULT,
	                                        .memory_bytes = 8 << 20};
	assert_int_equal(replica_open(&options, &replica), ERR_OK);
	return 0;
}

static int teardown(void **state)
{
	schedule_stop(schedule);
	replica_stop(replica);
	schedule_free(schedule);
	replica_close(replica);
	WAIT_FOR(file_remove_tree(folder) == ERR_OK); /* a slow worker outlives the schedule, and removes its file */
	return 0;
}

static struct replica_backups status(struct arena *arena, const char **ret_warnings)
{
	struct replica_status status;
	replica_status(replica, arena, &status);
	*ret_warnings = status.warnings != NULL ? status.warnings : "";
	return *status.backups;
}

/* Whether the warnings have this text; "": whether there is a backup. */
static bool shows(const char *warning)
{
	AUTO_ARENA struct arena arena = {0};
	const char *warnings;
	unsigned count = status(&arena, &warnings).count;
	return warning[0] != '\0' ? strstr(warnings, warning) != NULL : count != 0;
}

/* The number of files in the directory. *ret_path is a finished one. */
static unsigned files(char *ret_path, size_t size)
{
	unsigned count = 0;
	DIR *opened = opendir(directory);
	for (const struct dirent *entry; opened != NULL && (entry = readdir(opened)) != NULL;) {
		count += entry->d_name[0] != '.';
		if (strstr(entry->d_name, ".backup") != NULL && strstr(entry->d_name, ".partial") == NULL)
			snprintf(ret_path, size, "%s/%s", directory, entry->d_name);
	}
	if (opened != NULL)
		closedir(opened);
	return count;
}

static void backups_come_by_themselves(void **state)
{
	AUTO_ARENA struct arena arena = {0};
	const char *warnings;
	char path[512];
	struct stat file;
	every_s = 100; /* the first begins after a tenth of that, and no second one while it is looked at */
	begin_in(SOLO_FAIR, BYTES_NONE);
	WAIT_FOR(shows(""));
	struct replica_backups backups = status(&arena, &warnings);
	assert_string_equal(backups.directory, directory);
	assert_int_equal(backups.count, 1);
	assert_true(backups.next_ns > backups.newest_ns && backups.newest_ns > 0);
	assert_int_equal(backups.failed_ns, 0);
	assert_int_equal(files(path, sizeof path), 1);
	assert_int_equal(stat(path, &file), 0);
	assert_int_equal(file.st_size, backups.bytes);
	assert_true(backups.bytes > 2 << 20); /* several steps have written it */
}

static void a_passphrase_encrypts_them(void **state)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes content;
	char path[512];
	begin_in(SOLO_FAIR, BYTES_LITERAL("correct horse"));
	WAIT_FOR(shows(""));
	schedule_stop(schedule);
	assert_true(files(path, sizeof path) >= 1);
	assert_int_equal(file_read(path, 64 << 20, &arena, &content), ERR_OK);
	assert_null(memmem(content.data, content.size, FAKE_TEXT, strlen(FAKE_TEXT)));
}

static void a_node_without_a_quorum_makes_none(void **state)
{
	char path[512];
	begin_in(SOLO_DIFFERS, BYTES_NONE);
	WAIT_FOR(shows("cannot confirm that this node's data is up to date"));
	assert_int_equal(atomic_load(&fake_backup.written), 0);
	assert_int_equal(files(path, sizeof path), 0);
	solo_set_weather(replica, SOLO_FAIR);
	WAIT_FOR(shows(""));
}

static void a_stop_ends_a_backup_and_leaves_nothing_of_it(void **state)
{
	char path[512];
	atomic_store(&fake_backup.pieces, SIZE_MAX);
	begin_in(SOLO_FAIR, BYTES_NONE);
	WAIT_FOR(atomic_load(&fake_backup.written) >= 100);
	schedule_stop(schedule);
	WAIT_FOR(files(path, sizeof path) == 0); /* the other thread removes it */
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
	    TEST(backups_come_by_themselves),
	    TEST(a_passphrase_encrypts_them),
	    TEST(a_node_without_a_quorum_makes_none),
	    TEST(a_stop_ends_a_backup_and_leaves_nothing_of_it),
	};
	return UNIT_RUN(tests);
}
