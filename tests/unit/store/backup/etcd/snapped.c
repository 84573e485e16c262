/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/store/backup/etcd/snapped.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/file.h"
#include "base/memory.h"
#include "store/object/attr.h"

enum { SNAPPED_BYTES_MAX = 64 << 20 };

int snapped_setup(void **state)
{
	snapped_setup_file(state);
	struct snapped *snapped = *state;
	fixture_open(&snapped->store);
	fixture_raise(&snapped->store, KV_CLUSTER_NEWEST);
	return 0;
}

int snapped_setup_file(void **state)
{
	struct snapped *snapped = memory_new(sizeof *snapped);
	buffer_init(&snapped->file, SNAPPED_BYTES_MAX);
	snapped->fd = memfd_create("snapshot", MFD_CLOEXEC);
	assert_true(snapped->fd >= 0);
	snprintf(snapped->path, sizeof snapped->path, "/proc/self/fd/%d", snapped->fd);
	*state = snapped;
	return 0;
}

int snapped_teardown(void **state)
{
	struct snapped *snapped = *state;
	snapped_close(snapped);
	if (snapped->store.store != NULL)
		fixture_close(&snapped->store);
	buffer_fini(&snapped->file);
	arena_fini(&snapped->arena);
	close(snapped->fd);
	free(snapped);
	return 0;
}

static void snapped_write(struct snapped *snapped, const struct backup_wish *wish)
{
	struct etcd_writer *writer = NULL;
	struct backup_progress progress = {0};
	bool is_done = false;
	struct kv_view *view = kv_view_open(snapped->store.kv);
	assert_int_equal(etcd_writer_new(view, wish, &writer), ERR_OK);
	kv_view_close(view);
	buffer_clear(&snapped->file);
	while (!is_done) {
		size_t before = snapped->file.size;
		assert_int_equal(etcd_writer_next(writer, &snapped->file, &is_done), ERR_OK);
		assert_in_range(snapped->file.size - before, 0, BACKUP_PIECE_BYTES);
		progress = etcd_writer_progress(writer);
		assert_true(progress.done <= progress.total);
		assert_true(snapped->file.size == 0 || progress.done == snapped->file.size);
	}
	assert_int_equal(progress.total, snapped->file.size);
	etcd_writer_free(writer);
}

void snapped_make(struct snapped *snapped)
{
	snapped_write(snapped, &(struct backup_wish){.kind = BACKUP_ETCD, .spool = snapped->store.directory});
}

void snapped_make_bare(struct snapped *snapped)
{
	snapped_write(snapped,
	              &(struct backup_wish){.kind = BACKUP_ETCD, .spool = snapped->store.directory, .bare = true});
}

void snapped_close(struct snapped *snapped)
{
	etcd_close(snapped->etcd);
	source_close(snapped->source);
	snapped->etcd = NULL;
	snapped->source = NULL;
}

enum err snapped_open(struct snapped *snapped, struct bytes file)
{
	snapped_close(snapped);
	assert_int_equal(ftruncate(snapped->fd, 0), 0);
	assert_int_equal(lseek(snapped->fd, 0, SEEK_SET), 0);
	assert_int_equal(file_write_all(snapped->fd, file), ERR_OK);
	assert_int_equal(source_open(snapped->path, BYTES_NONE, NULL, &snapped->source, &snapped->problem), ERR_OK);
	snapped->problem.text[0] = '\0';
	enum err err = etcd_open(snapped->source, &snapped->etcd, &snapped->problem);
	assert_true(err == ERR_OK || snapped->problem.text[0] != '\0');
	return err;
}

enum err snapped_check(struct snapped *snapped, struct bytes file)
{
	enum err err = snapped_open(snapped, file);
	if (err == ERR_OK)
		err = etcd_check(snapped->etcd, NULL, &snapped->problem);
	assert_true(err == ERR_OK || snapped->problem.text[0] != '\0');
	return err;
}

void snapped_same_attr(const struct kv_record *actual, const struct kv_record *expected)
{
	struct attr left, right;
	if (!expected->is_hidden) {
		assert_true(bytes_equal(actual->attr, expected->attr));
		return;
	}
	assert_int_equal(attr_decode(actual->attr, &left), ERR_OK);
	assert_int_equal(attr_decode(expected->attr, &right), ERR_OK);
	assert_int_equal(left.mode, right.mode);
	assert_int_equal(left.uid, right.uid);
}
