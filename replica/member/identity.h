/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The identity of this node on disk: the lock of the data directory, and the file `identity`, which says to which
 * member of which cluster the directory belongs. It overrides the cluster in the options; options that contradict it
 * are refused before anything is changed.
 *
 * Ids are derived as in etcd: a member's from its peer URL and the cluster's token, the cluster's from its members'. So
 * all nodes with the same initial cluster agree without communication.
 */
#pragma once

#include "base/arena.h"
#include "base/err.h"
#include "replica/types.h"
#include "store/kv.h"

#define IDENTITY_MOVED_REMEDY                                                                                          \
	"if most members have new addresses, list all members in --initial-cluster on each one, and set "              \
	"--initial-cluster-state=existing (see docs/recovery.md); run `etcfs recover` after that only if the "         \
	"others are lost"

struct identity {
	uint64_t cluster, member, token;
	uint64_t
	    directory; /* a random number of this data directory: if it is lost, the member's next one has another */
	uint64_t boot; /* number of starts: the incarnation */
	/* The longest election timeout under which this node may have promised a leader not to vote for another one,
	 * while the promise may still hold. */
	uint32_t promised_ms;
	bool formed; /* log and store exist: if one is missing later, it was lost */
	bool joined; /* it joined an existing cluster */
	/* The others have confirmed that this is the member's first directory. Until then it makes no promises. */
	bool confirmed;
	bool removed;               /* the member was removed from the cluster for good */
	bool names_no_cluster;      /* derived identities only: no option can contradict the stored cluster */
	bool cluster_exists;        /* derived identities only: see struct replica_options */
	bool is_from_etcd;          /* Not stored: this start has restored a snapshot of etcd. */
	const char *name;           /* of this member */
	struct kv_member *members;  /* the cluster's initial members, ascending by id; for a joiner: without itself */
	struct kv_member *contacts; /* for a joiner: the members when it was admitted */
	size_t member_count, contact_count;
};

/* Creates the directory if needed, and locks it for this process. ERR_LOCKED (logged with the pid), ERR_PERMISSION,
 * ERR_IO. *ret_lock: an open file; close it to unlock. */
enum err identity_lock(const char *data_directory, int *ret_lock);

/* Logs that the member of this directory was removed from its cluster, with the remedy. */
void identity_say_removed(const char *data_directory, const struct identity *identity);

/* Derives the identity from the options alone. ERR_INVALID: no members, too many, a duplicate name or URL, or this node
 * is not among them. */
enum err identity_derive(const struct replica_options *options, struct arena *arena, struct identity *ret_identity);

/* Reads the file; everything is allocated in the arena. ERR_NOT_FOUND: no identity and no other data: a new directory.
 * ERR_DAMAGED: only the identity is missing. ERR_FORMAT_NEWER, ERR_CORRUPT, ERR_PERMISSION, ERR_IO. Logged, except
 * ERR_NOT_FOUND. */
enum err identity_load(const char *data_directory, struct arena *arena, struct identity *ret_identity);
enum err identity_save(const char *data_directory, const struct identity *identity);
/* Decodes the content of the file. ERR_CORRUPT, ERR_FORMAT_NEWER. */
enum err identity_decode(struct bytes content, struct arena *arena, struct identity *ret_identity);
struct buffer;
void identity_encode(const struct identity *identity, struct buffer *buffer);

/* Checks that the options fit the stored identity. If the options name no cluster (a joiner's second start), `derived`
 * has one member. ERR_WRONG_MEMBER, ERR_WRONG_CLUSTER, ERR_REMOVED; logged with the remedy. */
enum err identity_check(const char *data_directory, const struct identity *stored, const struct identity *derived);

/* True if the cluster began with a backup: then its id is random, and not derived from the initial members. */
bool identity_is_restored(const struct identity *identity);
