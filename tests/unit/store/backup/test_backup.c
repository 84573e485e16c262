/* SPDX-License-Identifier: Apache-2.0 */
/* Backups of both kinds are written, read and restored by the same functions. */
#include "store/backup/backup.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "base/memory.h"
#include "store/backup/source/seal.h"
#include "tests/unit/store/damage.h"

enum { FILE_BYTES_MAX = 4 << 20, MEMORY_BYTES = 8 << 20, LARGE_BYTES = 300000 };

#define PASSPHRASE BYTES_LITERAL("correct horse")

struct world {
	struct fixture store, restored;
	struct buffer file;
	char path[80];
	struct backup *backup;
	struct problem problem;
};

static int setup(void **state)
{
	struct world *w = memory_new(sizeof *w);
	uint8_t *large = memory_new(LARGE_BYTES);
	memset(large, 'l', LARGE_BYTES);
	fixture_open(&w->store);
	fixture_raise(&w->store, KV_CLUSTER_NEWEST);
	assert_int_equal(fixture_put(&w->store, "/a", "old"), ERR_OK);
	assert_int_equal(fixture_put(&w->store, "/a", "new"), ERR_OK);
	assert_int_equal(FIXTURE_OPS(&w->store, PUT(.key = B("/d/large"), .value = bytes_of(large, LARGE_BYTES))),
	                 ERR_OK);
	buffer_init(&w->file, FILE_BYTES_MAX);
	snprintf(w->path, sizeof w->path, "%s/backup", w->store.directory);
	snprintf(w->restored.directory, sizeof w->restored.directory, "%.50s/home", w->store.directory);
	free(large);
	*state = w;
	return 0;
}

static int teardown(void **state)
{
	struct world *w = *state;
	backup_close(w->backup);
	if (w->restored.store != NULL)
		fixture_close(&w->restored);
	fixture_close(&w->store);
	buffer_fini(&w->file);
	free(w);
	return 0;
}

/* Writes the backup to w->file. */
static void make(struct world *w, enum backup_kind kind)
{
	const struct backup_wish wish = {
	    .kind = kind, .history = true, .spool = w->store.directory, .version = "1.2.3", .node = "n1"};
	struct backup_writer *writer = NULL;
	bool is_done = false;
	struct kv_view *view = kv_view_open(w->store.kv);
	assert_int_equal(backup_writer_new(view, &wish, &writer), ERR_OK);
	kv_view_close(view);
	buffer_clear(&w->file);
	while (!is_done)
		assert_int_equal(backup_writer_next(writer, &w->file, &is_done), ERR_OK);
	assert_int_equal(backup_writer_progress(writer).done, backup_writer_progress(writer).total);
	backup_writer_free(writer);
}

static enum err open_file(struct world *w, struct bytes file, struct bytes passphrase)
{
	backup_close(w->backup);
	w->backup = NULL;
	w->problem.text[0] = '\0';
	assert_int_equal(file_replace(w->path, file, 0600), ERR_OK);
	enum err err = backup_open(w->path, passphrase, &w->backup, &w->problem);
	assert_true(err == ERR_OK || strncmp(w->problem.text, w->path, strlen(w->path)) == 0);
	return err;
}

static void has_the_records(struct world *w)
{
	struct kv_record record;
	struct arena *arena = &w->store.arena;
	assert_int_equal(backup_check(w->backup, NULL, &w->problem), ERR_OK);
	assert_int_equal(backup_seek(w->backup, BYTES_NONE), ERR_OK);
	assert_int_equal(backup_next(w->backup, arena, &record), ERR_OK);
	assert_int_equal(backup_content(w->backup, arena, &record), ERR_OK);
	assert_bytes(record.key, "/a");
	assert_bytes(record.value, "new");
	assert_int_equal(backup_next(w->backup, arena, &record), ERR_OK);
	assert_int_equal(backup_content(w->backup, arena, &record), ERR_OK);
	assert_bytes(record.key, "/d/large");
	assert_int_equal(record.value.size, LARGE_BYTES);
	assert_int_equal(record.value.data[LARGE_BYTES - 1], 'l');
	assert_int_equal(backup_next(w->backup, arena, &record), ERR_NOT_FOUND);
}

static void both_kinds_are_known_by_their_first_bytes(void **state)
{
	struct world *w = *state;
	for (enum backup_kind kind = BACKUP_ETCFS; kind <= BACKUP_ETCD; kind++) {
		make(w, kind);
		assert_int_equal(open_file(w, buffer_bytes(&w->file), BYTES_NONE), ERR_OK);
		assert_int_equal(backup_about(w->backup)->kind, kind);
		assert_int_equal(backup_about(w->backup)->keys, 2);
		has_the_records(w);
	}
}

static void an_encrypted_backup_is_read_like_a_plain_one(void **state)
{
	struct world *w = *state;
	AUTO_BUFFER struct buffer sealed;
	struct seal *seal = seal_new(PASSPHRASE);
	buffer_init(&sealed, FILE_BYTES_MAX);
	make(w, BACKUP_ETCFS);
	seal_add(seal, buffer_bytes(&w->file), &sealed);
	seal_finish(seal, &sealed);
	seal_free(seal);
	assert_int_equal(open_file(w, buffer_bytes(&sealed), BYTES_NONE), ERR_INVALID);
	assert_int_equal(open_file(w, buffer_bytes(&sealed), PASSPHRASE), ERR_OK);
	assert_true(backup_about(w->backup)->is_sealed);
	has_the_records(w);
}

static void a_backup_comes_through_a_pipe(void **state)
{
	struct world *w = *state;
	int ends[2], input = dup(STDIN_FILENO), status = 0;
	make(w, BACKUP_ETCFS);
	assert_int_equal(pipe(ends), 0);
	pid_t writer = fork();
	if (writer == 0) {
		close(ends[0]);
		_exit(file_write_all(ends[1], buffer_bytes(&w->file)) == ERR_OK ? 0 : 1);
	}
	close(ends[1]);
	dup2(ends[0], STDIN_FILENO);
	close(ends[0]);
	enum err err = backup_open("-", BYTES_NONE, &w->backup, &w->problem);
	dup2(input, STDIN_FILENO);
	close(input);
	assert_int_equal(waitpid(writer, &status, 0), writer);
	assert_int_equal(status, 0);
	assert_int_equal(err, ERR_OK);
	has_the_records(w);
}

static void other_files_are_refused(void **state)
{
	struct world *w = *state;
	assert_int_equal(open_file(w, BYTES_NONE, BYTES_NONE), ERR_CORRUPT);
	assert_non_null(strstr(w->problem.text, ": the file is empty; copy it again, or use another backup"));
	assert_int_equal(open_file(w, BYTES_LITERAL("root:x:0:0"), BYTES_NONE), ERR_INVALID);
	assert_non_null(strstr(w->problem.text, ": the file is neither an etcfs backup nor an etcd snapshot"));
	unlink(w->path);
	assert_int_equal(backup_open(w->path, BYTES_NONE, &w->backup, &w->problem), ERR_NOT_FOUND);
	assert_non_null(strstr(w->problem.text, "backup: cannot open the backup: No such file or directory"));
}

/* ---- restoring ---- */

static bool heard(void *argument, const struct backup_progress *progress)
{
	double *share = argument;
	assert_true(progress->done <= progress->total);
	assert_true((double)progress->done / (double)progress->total >= *share);
	*share = (double)progress->done / (double)progress->total;
	return false;
}

static enum err restore(struct world *w, enum load_revisions revisions, double *share)
{
	static const struct kv_member alone = {.id = 77, .name = "n", .peer_urls = "tcp://n:1", .client_urls = ""};
	const struct load_options options = {.directory = w->restored.directory,
	                                     .memory_bytes = MEMORY_BYTES,
	                                     .revisions = revisions,
	                                     .member = &alone,
	                                     .config_payload = B("config"),
	                                     .now_ns = 1};
	struct load_place place;
	return backup_restore(w->backup, &options, &(struct backup_listener){heard, share}, &place, &w->problem);
}

static void a_restored_store_has_everything(void **state)
{
	struct world *w = *state;
	double share = 0;
	make(w, BACKUP_ETCFS);
	assert_int_equal(open_file(w, buffer_bytes(&w->file), BYTES_NONE), ERR_OK);
	assert_int_equal(restore(w, LOAD_REVISIONS_KEPT, &share), ERR_OK);
	assert_true(share > 0.5);
	w->restored.term = 1;
	arena_init(&w->restored.arena);
	fixture_start(&w->restored);
	assert_int_equal(fixture_revision(&w->restored), fixture_revision(&w->store));
	for (int64_t revision = 2; revision <= fixture_revision(&w->store); revision++)
		assert_string_equal(fixture_range(&w->restored, "/", "0", revision),
		                    fixture_range(&w->store, "/", "0", revision));
}

/* The first block is read when the file is opened. The damage is in the next one. */
static void a_damaged_backup_changes_nothing(void **state)
{
	struct world *w = *state;
	double share = 0;
	make(w, BACKUP_ETCFS);
	w->file.data[w->file.size / 2] ^= 1;
	assert_int_equal(open_file(w, buffer_bytes(&w->file), BYTES_NONE), ERR_OK);
	assert_int_equal(restore(w, LOAD_REVISIONS_ABOVE, &share), ERR_CORRUPT);
	assert_non_null(strstr(w->problem.text, "; copy it again, or use another backup"));
	assert_int_not_equal(access(w->restored.directory, F_OK), 0);
	assert_true(share <= 0.5);
}

static void a_backup_with_missing_rows_says_so(void **state)
{
	struct world *w = *state;
	double share = 0;
	fixture_lose_family(&w->store, FAMILY_TREE);
	make(w, BACKUP_ETCFS);
	assert_int_equal(open_file(w, buffer_bytes(&w->file), BYTES_NONE), ERR_OK);
	assert_int_equal(restore(w, LOAD_REVISIONS_ABOVE, &share), ERR_CORRUPT);
	assert_non_null(strstr(w->problem.text, "its contents are inconsistent"));
}

static void the_files_come_back_without_an_inconsistent_history(void **state)
{
	struct world *w = *state;
	double share = 0;
	fixture_lose(&w->store, FAMILY_CHANGES, layout_change(3, &w->store.arena));
	make(w, BACKUP_ETCFS);
	assert_int_equal(open_file(w, buffer_bytes(&w->file), BYTES_NONE), ERR_OK);
	assert_int_equal(restore(w, LOAD_REVISIONS_ABOVE, &share), ERR_OK);
	arena_init(&w->restored.arena);
	fixture_start(&w->restored);
	assert_string_equal(fixture_range(&w->restored, "/", "0", 0), fixture_range(&w->store, "/", "0", 0));
}

static void an_existing_store_stays(void **state)
{
	struct world *w = *state;
	double share = 0;
	make(w, BACKUP_ETCFS);
	assert_int_equal(open_file(w, buffer_bytes(&w->file), BYTES_NONE), ERR_OK);
	assert_int_equal(file_make_directory(w->restored.directory, 0700), ERR_OK);
	assert_int_equal(restore(w, LOAD_REVISIONS_ABOVE, &share), ERR_EXISTS);
	assert_non_null(strstr(w->problem.text, w->restored.directory));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(both_kinds_are_known_by_their_first_bytes),
	    TEST(an_encrypted_backup_is_read_like_a_plain_one),
	    TEST(a_backup_comes_through_a_pipe),
	    TEST(other_files_are_refused),
	    TEST(a_restored_store_has_everything),
	    TEST(a_damaged_backup_changes_nothing),
	    TEST(a_backup_with_missing_rows_says_so),
	    TEST(the_files_come_back_without_an_inconsistent_history),
	    TEST(an_existing_store_stays),
	};
	return UNIT_RUN(tests);
}
