/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/mountd/copy/fixture.h"

#include <fts.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/memory.h"
#include "store/object/law.h"
#include "tests/unit/unit.h"

enum { CONTENT_BYTES_MAX = 4096, TEXT_BYTES_MAX = 64 << 20 };
static const int64_t then_ns = INT64_C(1000000000123456789);

int copied_begin(void **state)
{
	struct copied *copied = memory_new(sizeof *copied);
	log_level_set(LOG_ERROR_LEVEL + 1);
	/* in memory, because each update waits for the disk */
	snprintf(copied->folder, sizeof copied->folder, "%s/test_copy.XXXXXX",
	         access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
	assert_non_null(mkdtemp(copied->folder));
	snprintf(copied->directory, sizeof copied->directory, "%s/copy", copied->folder);
	AUTO_FREE char *data = memory_format("%s/data", copied->folder);
	const struct replica_options options = {.name = "solo",
	                                        .data_directory = data,
	                                        .law = &object_law,
	                                        .value_bytes_max = LIMIT_VALUE_BYTES_DEFAULT,
	                                        .memory_bytes = 8 << 20};
	assert_int_equal(replica_open(&options, &copied->replica), ERR_OK);
	assert_int_equal(replica_start(copied->replica), ERR_OK);
	solo_raise(copied->replica, KV_CLUSTER_NEWEST);
	*state = copied;
	return 0;
}

int copied_end(void **state)
{
	struct copied *copied = *state;
	replica_stop(copied->replica);
	replica_close(copied->replica);
	enum err err = file_remove_tree(copied->folder);
	arena_fini(&copied->arena);
	free(copied);
	return err == ERR_OK ? 0 : -1;
}

/* ---- changes ---- */

struct kv_op copied_op(struct copied *copied, const char *key, const char *content, const struct attr *attr)
{
	struct attr with = *attr;
	if (with.mtime_ns == 0)
		with.atime_ns = with.mtime_ns = with.ctime_ns = then_ns;
	return (struct kv_op){.kind = KV_PUT,
	                      .put = {.key = bytes_of_string(key),
	                              .value = bytes_of_string(content),
	                              .attr = attr_encode(&with, &copied->arena)}};
}

struct kv_op copied_file(struct copied *copied, const char *key, const char *content, unsigned mode)
{
	unsigned type = key[strlen(key) - 1] == '/' ? S_IFDIR : S_IFREG;
	return copied_op(copied, key, content, &(struct attr){.mode = type | mode});
}

struct kv_op copied_delete(struct copied *copied, const char *key)
{
	struct kv_range range = {.start = bytes_of_string(key)};
	if (key[strlen(key) - 1] == '/')
		range = kv_prefix(range.start, &copied->arena);
	return (struct kv_op){.kind = KV_DELETE, .del = {.range = range}};
}

struct kv_op copied_link(const char *from, const char *to)
{
	return (struct kv_op){.kind = KV_LINK, .link = {.from = bytes_of_string(from), .to = bytes_of_string(to)}};
}

void copied_apply(struct copied *copied, const struct kv_op *ops, size_t count)
{
	const struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = ops, .success_count = count}};
	struct kv_result *result = solo_apply_remote(copied->replica, &command);
	assert_int_equal(result->err, ERR_OK);
	kv_result_free(result);
}

/* ---- failures ---- */

void copied_die(struct follower *follower)
{
	target_close(&follower->target);
	selection_fini(&follower->selection);
	arena_fini(&follower->recent_arena);
	free(follower->root);
}

void copied_cut_power(struct copied *copied)
{
	const char *path = arena_format(&copied->arena, "%s/revision", copied->directory);
	struct bytes mark;
	assert_int_equal(file_read(path, CONTENT_BYTES_MAX, &copied->arena, &mark), ERR_OK);
	char *text = arena_dup_string(&copied->arena, mark), *boot = strstr(text, "boot=");
	assert_non_null(boot);
	boot[strlen("boot=")] = '\0';
	assert_int_equal(file_replace(path, bytes_of_string(text), 0600), ERR_OK);
}

/* ---- descriptions ---- */

static int by_name(const FTSENT **left, const FTSENT **right)
{
	return strcmp((*left)->fts_name, (*right)->fts_name);
}

static const char *describe_content(const FTSENT *entry, struct arena *arena)
{
	struct bytes content = BYTES_NONE;
	char target[PATH_MAX];
	if (S_ISLNK(entry->fts_statp->st_mode)) {
		ssize_t size = readlink(entry->fts_accpath, target, sizeof target);
		return arena_dup_string(arena, bytes_of(target, size > 0 ? (size_t)size : 0));
	}
	if (S_ISREG(entry->fts_statp->st_mode))
		assert_int_equal(file_read(entry->fts_accpath, CONTENT_BYTES_MAX, arena, &content), ERR_OK);
	return arena_dup_string(arena, content);
}

const char *copied_describe(const char *path, struct arena *arena)
{
	char *const paths[] = {arena_dup_string(arena, bytes_of_string(path)), NULL};
	AUTO_BUFFER struct buffer text;
	buffer_init(&text, TEXT_BYTES_MAX);
	if (access(path, F_OK) != 0)
		return NULL;
	FTS *walk = fts_open(paths, FTS_PHYSICAL | FTS_NOCHDIR, by_name);
	assert_non_null(walk);
	for (FTSENT *entry; (entry = fts_read(walk)) != NULL;) {
		const struct stat *status = entry->fts_statp;
		bool is_directory = S_ISDIR(status->st_mode);
		if (entry->fts_info == FTS_DP)
			continue;
		const char *line = arena_format(
		    arena, "%s %o %u:%u %ju %jd %jx %jd.%09ld %s\n", entry->fts_path + strlen(path), status->st_mode,
		    status->st_uid, status->st_gid, is_directory ? 0 : (uintmax_t)status->st_nlink,
		    is_directory ? 0 : (intmax_t)status->st_size, (uintmax_t)status->st_rdev,
		    (intmax_t)status->st_mtim.tv_sec, status->st_mtim.tv_nsec, describe_content(entry, arena));
		buffer_put(&text, bytes_of_string(line));
	}
	fts_close(walk);
	return arena_dup_string(arena, buffer_bytes(&text));
}

const char *copied_tree(struct copied *copied, const char *name)
{
	return copied_describe(arena_format(&copied->arena, "%s/%s", copied->directory, name), &copied->arena);
}
