/* SPDX-License-Identifier: Apache-2.0 */
/* An open snapshot. Restoring and writing are apart from the readers, because `etcfs` has no RocksDB. */
#pragma once

#include "store/backup/etcd/attributes.h"
#include "store/backup/etcd/etcd.h"
#include "store/backup/etcd/index.h"

enum {
	ETCD_DIGEST_BYTES = 32, /* SHA-256 */
	ETCD_SECTOR_BYTES =
	    512, /* a file without a digest is a multiple of it: etcdutl tells them apart by that, too */
};

struct etcd {
	struct bolt bolt;
	struct backup_about about;
	struct index index;
	struct bucket *records; /* for the values of the index */
	struct arena arena;     /* has the attributes */
	size_t next;            /* entry of the index */
	int64_t users_revision;
	struct kv_member_list readers; /* of the cluster of etcfs that wrote the attributes */
	bool names_readers;            /* else that version left them out */
	struct kv_member_list former;  /* its members that had certificates */
	const Snapshot__Directory **directories;
	size_t directory_count;
};

/* The key of a record in the file: its revision, and its place in the transaction. */
struct etcd_revision {
	int64_t revision;
	uint64_t order;
	bool is_deletion;
};
/* False: it is not one. */
bool etcd_read_revision(struct bytes key, struct etcd_revision *ret_revision);

/* A record as it is in the file, without attributes. Of a deletion, only the key. In the arena. ERR_CORRUPT. */
enum err etcd_read_record(struct bytes value, struct arena *arena, struct kv_record *ret_record);
/* The newest record of a key that exists. */
enum err etcd_record(struct etcd *etcd, const struct index_entry *entry, struct arena *arena,
                     struct kv_record *ret_record);
/* Reads all of the file once, for the index and for what it says of itself. */
enum err etcd_scan(struct etcd *etcd);
/* Not a key of etcfs's own. */
bool etcd_is_shown(const struct index_entry *entry);
/* The problem of a damaged file, and of others. */
enum err etcd_problem(enum err err, struct problem *ret_problem);
/* Tells the listener. ERR_CANCELED. */
enum err etcd_tell(const struct backup_listener *listener, struct backup_progress progress,
                   struct problem *ret_problem);
/* A message from the arena. NULL: it is not valid. */
void *etcd_unpack(const ProtobufCMessageDescriptor *type, struct bytes value, struct arena *arena);
