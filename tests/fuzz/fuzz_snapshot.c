/* SPDX-License-Identifier: Apache-2.0 */
/* Snapshots of etcd: a small database without a digest, so that every change gets to the readers. */
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/check.h"
#include "base/file.h"
#include "base/proto.h"
#include "store/backup/etcd/private.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/store/backup/etcd/small.h"

enum { SEED_RECORDS_MAX = 6 };

static void snapshot_read(struct etcd *etcd)
{
	AUTO_ARENA struct arena arena;
	struct kv_record record;
	struct problem problem;
	struct bytes last = BYTES_NONE;
	enum err err;
	arena_init(&arena);
	check(etcd_check(etcd, NULL, &problem) == ERR_OK || problem.text[0] != '\0');
	check(etcd_seek(etcd, BYTES_NONE) == ERR_OK);
	while ((err = etcd_next(etcd, &arena, &record)) == ERR_OK) {
		check(record.key.size > 0 && bytes_compare(last, record.key) < 0);
		check(record.is_hidden || record.version > 0);
		last = record.key;
	}
	check(err == ERR_NOT_FOUND || err == ERR_CORRUPT);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char path[64];
	struct source *source;
	struct etcd *etcd;
	struct problem problem = {""};
	int fd = memfd_create("fuzz", MFD_CLOEXEC);
	check(fd >= 0 && file_write_all(fd, bytes_of(data, size)) == ERR_OK);
	snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	if (source_open(path, BYTES_NONE, NULL, &source, &problem) == ERR_OK) {
		if (etcd_open(source, &etcd, &problem) == ERR_OK) {
			snapshot_read(etcd);
			etcd_close(etcd);
		} else {
			check(problem.text[0] != '\0');
		}
		source_close(source);
	}
	close(fd);
	return 0;
}

/* ---- valid inputs ---- */

static struct bytes seed_pack(const ProtobufCMessage *message, struct arena *arena)
{
	uint8_t *packed = arena_take(arena, protobuf_c_message_get_packed_size(message));
	return bytes_of(packed, protobuf_c_message_pack(message, packed));
}

static struct bytes seed_attributes(struct random *random, struct arena *arena)
{
	Snapshot__Entry entry = {.base = PROTO_BASE(snapshot__entry),
	                         .key = proto_data(BYTES_LITERAL("a")),
	                         .create_revision = 1,
	                         .mod_revision = (int64_t)random_below(random, 4),
	                         .is_hidden = random_below(random, 2) == 0};
	Snapshot__Entry *entries = &entry;
	const Snapshot__Attributes attributes = {
	    .base = PROTO_BASE(snapshot__attributes), .n_entries = 1, .entries = &entries};
	return seed_pack(&attributes.base, arena);
}

void fuzz_seed(struct random *random, uint64_t kind, struct buffer *buffer)
{
	AUTO_ARENA struct arena arena;
	struct small_item items[SEED_RECORDS_MAX];
	uint8_t keys[SEED_RECORDS_MAX][18];
	arena_init(&arena);
	size_t count = kind % SEED_RECORDS_MAX;
	for (size_t at = 0; at < count; at++) {
		const bool has_attributes = at + 1 == count;
		const Snapshot__KeyValue record = {
		    .base = PROTO_BASE(snapshot__key_value),
		    .key = proto_data(has_attributes ? attributes_key(0, &arena) : BYTES_LITERAL("a")),
		    .create_revision = 1,
		    .mod_revision = (int64_t)at + 1,
		    .version = (int64_t)at + 1,
		    .value = proto_data(has_attributes ? seed_attributes(random, &arena) : BYTES_LITERAL("value"))};
		memcpy(keys[at], "\0\0\0\0\0\0\0\0_\0\0\0\0\0\0\0\0t", sizeof keys[at]);
		keys[at][7] = (uint8_t)(at + 1);
		items[at] = (struct small_item){bytes_of(keys[at], random_below(random, 8) == 0 ? 18 : 17),
		                                seed_pack(&record.base, &arena)};
	}
	const struct small_item mark = {BYTES_LITERAL("finishedCompactRev"), SMALL_REVISION("\2", "\0")};
	const struct small_bucket buckets[] = {{"key", items, count}, {"meta", &mark, 1}};
	small_file(1024, buckets, 2, buffer);
}
