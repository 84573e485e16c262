/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/store/backup/archive/saved.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/file.h"
#include "base/memory.h"

enum { SAVED_BYTES_MAX = 64 << 20 };

int saved_setup(void **state)
{
	struct saved *saved = memory_new(sizeof *saved);
	fixture_open(&saved->store);
	buffer_init(&saved->file, SAVED_BYTES_MAX);
	saved->fd = memfd_create("backup", MFD_CLOEXEC);
	assert_true(saved->fd >= 0);
	snprintf(saved->path, sizeof saved->path, "/proc/self/fd/%d", saved->fd);
	*state = saved;
	return 0;
}

int saved_teardown(void **state)
{
	struct saved *saved = *state;
	saved_close(saved);
	fixture_close(&saved->store);
	buffer_fini(&saved->file);
	close(saved->fd);
	free(saved);
	return 0;
}

void saved_make(struct saved *saved, bool with_history)
{
	struct backup_wish wish = {
	    .history = with_history, .version = "1.2.3", .node = "n1", .cluster = 0xabcdef, .made_ns = 77};
	struct archive_writer *writer = NULL;
	struct backup_progress progress = {0};
	bool is_done = false;
	struct kv_view *view = kv_view_open(saved->store.kv);
	assert_int_equal(archive_writer_new(view, &wish, &writer), ERR_OK);
	kv_view_close(view);
	buffer_clear(&saved->file);
	while (!is_done) {
		size_t before = saved->file.size;
		assert_int_equal(archive_writer_next(writer, &saved->file, &is_done), ERR_OK);
		assert_in_range(saved->file.size - before, 1, BACKUP_PIECE_BYTES);
		assert_true(archive_writer_progress(writer).done >= progress.done);
		progress = archive_writer_progress(writer);
		assert_true(progress.done <= progress.total);
	}
	assert_int_equal(progress.done, progress.total);
	archive_writer_free(writer);
}

void saved_close(struct saved *saved)
{
	archive_close(saved->archive);
	source_close(saved->source);
	saved->archive = NULL;
	saved->source = NULL;
}

enum err saved_open(struct saved *saved, struct bytes file)
{
	saved_close(saved);
	assert_int_equal(ftruncate(saved->fd, 0), 0);
	assert_int_equal(lseek(saved->fd, 0, SEEK_SET), 0);
	assert_int_equal(file_write_all(saved->fd, file), ERR_OK);
	assert_int_equal(source_open(saved->path, BYTES_NONE, NULL, &saved->source, &saved->problem), ERR_OK);
	saved->problem.text[0] = '\0';
	enum err err = archive_open(saved->source, &saved->archive, &saved->problem);
	assert_true(err == ERR_OK || saved->problem.text[0] != '\0');
	return err;
}

enum err saved_check(struct saved *saved, struct bytes file)
{
	enum err err = saved_open(saved, file);
	if (err == ERR_OK)
		err = archive_check(saved->archive, NULL, &saved->problem);
	assert_true(err == ERR_OK || saved->problem.text[0] != '\0');
	return err;
}
