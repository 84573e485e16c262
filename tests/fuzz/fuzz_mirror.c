/* SPDX-License-Identifier: Apache-2.0 */
/* The bytes that an observer takes from its upstream: pieces, and lists of open files. Its revision never goes back. */
#include <stdlib.h>

#include "base/check.h"
#include "base/file.h"
#include "base/log.h"
#include "base/proto.h"
#include "replica/mirror/mirror.h"
#include "replica/mirror/piece.h"
#include "replica/upstream/open_files.h"
#include "tests/fuzz/rows.h"

static char directory[] = "/tmp/etcfs-fuzz-XXXXXX";
static struct store *store;
static struct mirror *mirror;

static void close_store(void)
{
	mirror_close(mirror);
	store_close(store);
	check(file_remove_tree(directory) == ERR_OK);
}

static int64_t present_revision(void)
{
	if (store == NULL) {
		log_level_set(LOG_ERROR_LEVEL);
		check(mkdtemp(directory) != NULL);
		check(store_open(&(struct store_options){.directory = directory, .is_mirror = true}, &store) == ERR_OK);
		mirror = mirror_open(store);
		atexit(close_store);
	}
	return mirror_position(mirror).revision;
}

static void read_piece(struct bytes input)
{
	int64_t before = present_revision();
	enum err err = mirror_take(mirror, input);
	check(err == ERR_OK || err == ERR_PROTOCOL);
	check(present_revision() >= before);
	mirror_forget_transfer(mirror);
}

static void seed_piece(struct random *random, struct buffer *buffer)
{
	static const char *const keys[] = {"/a/", "/a/b", "/a/c/d", "/e"};
	int64_t after = present_revision();
	bool is_snapshot = after == 0 || random_below(random, 200) == 0;
	Mirror__Position reached = {.base = PROTO_BASE(mirror__position), .cluster = 1, .revision = after + 2};
	for (size_t at = random_below(random, 4); at < 4; at++) {
		const struct kv_event event = {.type = random_below(random, 4) == 0 ? KV_EVENT_DELETE : KV_EVENT_PUT,
		                               .record = {.key = bytes_of_string(keys[at]),
		                                          .mod_revision = reached.revision,
		                                          .id = 1 + random_below(random, 3),
		                                          .is_linked = at != 0 && random_below(random, 2) == 0}};
		if (is_snapshot)
			piece_put_record(buffer, &event.record);
		piece_put_event(buffer, &event);
	}
	if (is_snapshot)
		piece_put_directory(buffer, BYTES_LITERAL("/"), &(struct kv_directory){0});
	piece_put_change(buffer, &(struct kv_change){.revision = reached.revision});
	piece_put(buffer, &(Mirror__Piece){.base = PROTO_BASE(mirror__piece),
	                                   .after = after,
	                                   .is_snapshot = is_snapshot,
	                                   .reached = &reached,
	                                   .compacted = is_snapshot ? reached.revision : after});
}

static void hear_list(void *argument, const struct replica_writing *writing)
{
	check(writing->count <= REPLICA_WRITING_MAX && writing->last_saves.size <= REPLICA_SAVES_BYTES_MAX);
}

static void read_lists(struct bytes input)
{
	open_files_unpack(input, &(struct replica_writers){.heard = hear_list});
}

static void keep_notice(void *buffer, struct bytes body)
{
	buffer_put(buffer, body);
}

static void seed_lists(struct random *random, struct buffer *buffer)
{
	const uint64_t ids[] = {random_next(random), random_next(random)};
	struct open_files *files = open_files_new(keep_notice, buffer);
	open_files_hear(files, &(struct replica_writing){1, random_next(random), ids, random_below(random, 3),
	                                                 bytes_of(ids, sizeof ids)});
	open_files_free(files);
}

const struct fuzz_row fuzz_rows[] = {{read_piece, seed_piece}, {read_lists, seed_lists}};
const size_t fuzz_row_count = sizeof fuzz_rows / sizeof *fuzz_rows;
