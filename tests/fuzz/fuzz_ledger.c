/* SPDX-License-Identifier: Apache-2.0 */
/* The ledger of a crashed daemon: its slots, and the recovery from records whose checksums are right. */
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "base/limits.h"
#include "fs/fs.h"
#include "fs/ledger/layout.h"
#include "fs/restart/restart.h"
#include "tests/fuzz/rows.h"
#include "tests/support/solo.h"

enum { SEED_RECORDS = 8, SEED_INODES = 4, SEED_FIRST_ID = 4096, STORE_BYTES = 8 << 20 };

static char directory[] = "/tmp/fuzz.XXXXXX";
static struct replica *replica;

/* Each input gets its own struct fs, so the replica must not remember them. */
#define IGNORED(function, ...)                                                                                         \
	void ignored_##function(__VA_ARGS__) __asm__("__wrap_" #function);                                             \
	void ignored_##function(__VA_ARGS__)                                                                           \
	{                                                                                                              \
	}
IGNORED(follow_subscribe, struct fs *fs)
IGNORED(replica_add_status, struct replica *to, const struct replica_status_source *source)
IGNORED(replica_add_metrics, struct replica *to, const struct metrics_source *source)
IGNORED(replica_set_cache, struct replica *to, const struct replica_cache *cache)

static void store_remove(void)
{
	replica_stop(replica);
	replica_close(replica);
	check(file_remove_tree(directory) == ERR_OK);
}

static void store_make(void)
{
	static const struct kv_op changes[] = {
	    {.kind = KV_PUT, .put = {.key = BYTES_LITERAL("/a/a"), .value = BYTES_LITERAL("1")}},
	    {.kind = KV_PUT, .put = {.key = BYTES_LITERAL("/b"), .value = BYTES_LITERAL("2")}},
	    {.kind = KV_PUT, .put = {.key = BYTES_LITERAL("/a/b"), .value = BYTES_LITERAL("3")}},
	    {.kind = KV_DELETE, .del.range.start = BYTES_LITERAL("/a/a")},
	};
	const struct replica_options options = {.name = "solo",
	                                        .data_directory = mkdtemp(directory),
	                                        .value_bytes_max = LIMIT_VALUE_BYTES_DEFAULT,
	                                        .memory_bytes = STORE_BYTES};
	check(replica_open(&options, &replica) == ERR_OK && replica_start(replica) == ERR_OK);
	for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
		struct kv_command command = {.kind = KV_COMMAND_TXN,
		                             .txn = {.success = &changes[i], .success_count = 1}};
		kv_result_free(solo_apply_remote(replica, &command));
	}
	atexit(store_remove);
}

/* ---- records ---- */

static void records_read(struct bytes input)
{
	ProtobufCAllocator allocator = proto_allocator(&fuzz_arena);
	struct crash crash = {.records.list = arena_zero(&fuzz_arena, input.size + 1, sizeof(Ledger__Record *))};
	for (struct cursor cursor = cursor_over(input); cursor.rest.size != 0 && !cursor.bad;) {
		struct bytes packed = cursor_sized(&cursor);
		Ledger__Record *record = ledger__record__unpack(&allocator, packed.size, packed.data);
		if (record != NULL)
			crash.records.list[crash.records.count++] = record;
	}
	if (replica == NULL)
		store_make();
	struct fs *fs;
	const struct fs_options options = {.mount_point = directory,
	                                   .is_covered = true,
	                                   .stays_closed = true,
	                                   .read_lease_ms = 1,
	                                   .keeps_ledger = true};
	check(fs_open(&options, replica, &fs) == ERR_OK);
	int64_t revision = node_table_revision(fs->nodes);
	if (recovery_load(fs, &crash) == NULL)
		check(node_table_revision(fs->nodes) == revision && node_staged_count(fs->nodes) == 0);
	check(inflight_count(fs->inflight) == 0);
	fs_close(fs);
}

static void record_append(struct buffer *buffer, const Ledger__Record *record)
{
	uint8_t *packed = arena_take(&fuzz_arena, ledger__record__get_packed_size(record));
	buffer_put_sized(buffer, bytes_of(packed, ledger__record__pack(record, packed)));
}

static bool coin(struct random *random)
{
	return random_below(random, 2) != 0;
}

static void inode_seed(struct random *random, uint64_t id, struct buffer *buffer)
{
	ProtobufCBinaryData name = proto_data(bytes_of_string(coin(random) ? "a" : "b"));
	protobuf_c_boolean is_directory = id == SEED_FIRST_ID || coin(random);
	bool is_local = !is_directory && coin(random);
	uint64_t number = id;
	id |= is_local ? KV_ID_OWN : 0;
	uint64_t parent = coin(random) ? NODE_ID_ROOT : SEED_FIRST_ID;
	Ledger__Inode inode = {
	    .base = PROTO_BASE(ledger__inode), .id = id, .is_directory = is_directory, .lookups = coin(random)};
	Ledger__Place place = {.base = PROTO_BASE(ledger__place),
	                       .inode = id,
	                       .parent = parent,
	                       .segment = name,
	                       .awaits_close = coin(random)};
	place.state = coin(random) ? NODE_LINKED : is_local ? NODE_STAGED : NODE_GONE;
	place.record_id = !is_local || coin(random) ? 0 : SEED_FIRST_ID + random_below(random, SEED_INODES);
	Ledger__DeletedFile deleted = {.base = PROTO_BASE(ledger__deleted_file),
	                               .attr = proto_data(attr_encode(&(struct attr){.mode = S_IFREG}, &fuzz_arena)),
	                               .has_content = coin(random),
	                               .content = name,
	                               .key = proto_data(BYTES_LITERAL("/a/a")),
	                               .revision = 2};
	Ledger__FileBuffer file_buffer = {.base = PROTO_BASE(ledger__file_buffer),
	                                  .inode = id,
	                                  .is_unsaved = coin(random),
	                                  .deleted = place.state == NODE_GONE ? &deleted : NULL};
	Ledger__Reading reading = {.base = PROTO_BASE(ledger__reading),
	                           .revision = 2,
	                           .size = 1,
	                           .crc = crc32c(0, proto_bytes(name)),
	                           .next_offset = 1};
	Ledger__OpenFile file = {.base = PROTO_BASE(ledger__open_file),
	                         .number = number,
	                         .kind = is_directory ? HANDLE_DIRECTORY : HANDLE_FILE,
	                         .inode = id,
	                         .writes = coin(random),
	                         .reading = &reading};
	Ledger__Listing listing = {.base = PROTO_BASE(ledger__listing),
	                           .open_file = number,
	                           .n_segments = 1,
	                           .segments = &name,
	                           .n_are_directories = 1,
	                           .are_directories = &is_directory};
	Ledger__Dentry dentry = {.base = PROTO_BASE(ledger__dentry), .directory = parent, .inode = id, .name = name};
	Ledger__StepName at = {.base = PROTO_BASE(ledger__step_name), .directory = parent, .name = name, .object = id};
	Ledger__Step step = {.base = PROTO_BASE(ledger__step), .kind = HELPER_RENAME, .at = &at, .to = &at};
	record_append(buffer, LEDGER_RECORD(INODE, .inode = &inode));
	record_append(buffer, LEDGER_RECORD(PLACE, .place = &place));
	record_append(buffer, LEDGER_RECORD(OPEN_FILE, .open_file = &file));
	record_append(buffer, is_directory ? LEDGER_RECORD(LISTING, .listing = &listing)
	                                   : LEDGER_RECORD(FILE_BUFFER, .file_buffer = &file_buffer));
	record_append(buffer, LEDGER_RECORD(DENTRY, .dentry = &dentry));
	record_append(buffer, is_directory ? LEDGER_RECORD(STEP, .step = &step)
	                                   : LEDGER_RECORD(LOCKING_FILE, .locking_file = number * coin(random)));
}

static void records_seed(struct random *random, struct buffer *buffer)
{
	record_append(buffer, LEDGER_RECORD(REVISION, .revision = 1 + (int64_t)random_below(random, 5)));
	for (uint64_t count = 1 + random_below(random, SEED_INODES); count != 0; count--)
		inode_seed(random, SEED_FIRST_ID + count - 1, buffer);
}

/* ---- slots ---- */

static void slots_read(struct bytes input)
{
	struct crash *crash = crash_read(input);
	check(crash->records.count <= input.size / sizeof(struct slot));
	crash_free(crash);
}

static void slots_seed(struct random *random, struct buffer *buffer)
{
	struct ledger *ledger = ledger_new();
	struct ledger_entry entries[SEED_INODES] = {0};
	for (int i = 0; i < SEED_RECORDS; i++) {
		ledger_put_deferred(ledger, &entries[random_below(random, SEED_INODES)],
		                    LEDGER_RECORD(REVISION, .revision = i));
		if (coin(random))
			ledger_begin(ledger);
	}
	uint8_t *body;
	size_t size = sizeof(struct ledger_header) + SEED_RECORDS * slot_size(2);
	check(buffer_extend(buffer, size, &body) == ERR_OK);
	check(pread(ledger_share(ledger, BYTES_LITERAL("")), body, size, LEDGER_PREAMBLE_BYTES) == (ssize_t)size);
	ledger_free(ledger);
}

const struct fuzz_row fuzz_rows[] = {{records_read, records_seed}, {slots_read, slots_seed}};
const size_t fuzz_row_count = sizeof fuzz_rows / sizeof *fuzz_rows;
