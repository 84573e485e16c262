/* SPDX-License-Identifier: Apache-2.0 */
/* A store in its own directory, with short functions to apply commands and to read. */
#pragma once

#include "base/arena.h"
#include "store/db/layout.h"
#include "store/store.h"
#include "tests/unit/unit.h"

struct fixture {
	char directory[64];
	struct store *store;
	struct kv *kv;
	struct arena arena; /* for the test's own reads, until fixture_close() */
	uint64_t index, term;
	int64_t time_ns;
	uint64_t session, sequence, done_below; /* of the applied commands; session 0: none */
	uint64_t quota_bytes;                   /* the same; 0: none */
	uint64_t proposer;                      /* of the commands; 0: 7 */
	unsigned version_max;                   /* the newest that the member knows; 0: all */
	const struct kv_law *law;
	bool is_mirror;
	/* The changes that the observer was told, the newest last. Bytes are in the arena. */
	struct kv_change changes[64];
	size_t change_count;
	size_t replaced_count;
	struct kv_lease_event lease_events[64];
	size_t lease_event_count;
};

/* Runs the tests twice: with new stores of the oldest cluster version, and of the newest. */
extern unsigned fixture_version;
extern int fixture_failed; /* in the first run, which must end before the version changes */
#define FIXTURE_RUN(tests)                                                                                             \
	(fixture_failed = UNIT_RUN(tests), fixture_version = KV_CLUSTER_NEWEST, fixture_failed + UNIT_RUN(tests))

/* A test with a new fixture in *state. */
#define FIXTURE_TEST(name) cmocka_unit_test_setup_teardown(name, fixture_setup, fixture_teardown)
int fixture_setup(void **state);
int fixture_teardown(void **state);

void fixture_open(struct fixture *fixture);
/* Closes the store, and opens it again. */
void fixture_reopen(struct fixture *fixture);
void fixture_stop(struct fixture *fixture); /* only closes the store */
void fixture_start(struct fixture *fixture);
void fixture_close(struct fixture *fixture);

#define B(literal) BYTES_LITERAL(literal)

/* Each of these applies one entry. The caller frees the result. */
struct kv_result *fixture_apply(struct fixture *fixture, struct kv_command *command);
struct kv_result *fixture_txn(struct fixture *fixture, const struct kv_txn *txn);
/* Applies a transaction with only these operations, and returns its error. */
enum err fixture_ops(struct fixture *fixture, const struct kv_op *ops, size_t count);
enum err fixture_op(struct fixture *fixture, struct kv_op op);
enum err fixture_put(struct fixture *fixture, const char *key, const char *value);
enum err fixture_delete(struct fixture *fixture, const char *key);
enum err fixture_compact(struct fixture *fixture, int64_t revision);
enum err fixture_grant(struct fixture *fixture, int64_t lease, int64_t ttl_s);
enum err fixture_revoke(struct fixture *fixture, int64_t lease);
/* Raises the cluster's version. Only while the cluster has no members. */
void fixture_raise(struct fixture *fixture, enum kv_cluster_version version);

#define FIXTURE_OPS(fixture, ...)                                                                                      \
	fixture_ops(fixture, (const struct kv_op[]){__VA_ARGS__},                                                      \
	            sizeof((const struct kv_op[]){__VA_ARGS__}) / sizeof(struct kv_op))
#define PUT(...)                                                                                                       \
	{                                                                                                              \
		.kind = KV_PUT, .put = { __VA_ARGS__ }                                                                 \
	}
#define DELETE(...)                                                                                                    \
	{                                                                                                              \
		.kind = KV_DELETE, .del = { __VA_ARGS__ }                                                              \
	}
#define RANGE(...)                                                                                                     \
	{                                                                                                              \
		.kind = KV_RANGE, .range = { __VA_ARGS__ }                                                             \
	}
#define MOVE(from_, to_)                                                                                               \
	{                                                                                                              \
		.kind = KV_MOVE, .move = {.from = B(from_), .to = B(to_) }                                             \
	}
#define EXCHANGE(from_, to_)                                                                                           \
	{                                                                                                              \
		.kind = KV_EXCHANGE, .move = {.from = B(from_), .to = B(to_) }                                         \
	}
#define LINK(from_, to_)                                                                                               \
	{                                                                                                              \
		.kind = KV_LINK, .link = {.from = B(from_), .to = B(to_) }                                             \
	}

int64_t fixture_revision(struct fixture *fixture);
/* The key's present record. Fails the test if the key does not exist. */
struct kv_record fixture_get(struct fixture *fixture, const char *key);
bool fixture_has(struct fixture *fixture, const char *key);
struct kv_directory fixture_directory(struct fixture *fixture, const char *prefix);
bool fixture_has_directory(struct fixture *fixture, const char *prefix);
/* The checksum of the whole state, read in steps of this many bytes. */
uint64_t fixture_sum(struct fixture *fixture, size_t bytes);
/* The names of the children, separated by spaces; directories end in '/'. In the arena. */
const char *fixture_list(struct fixture *fixture, const char *prefix);
/* The keys and values of a range at a revision (0: the present one) as "key=value key=value". In the arena. */
const char *fixture_range(struct fixture *fixture, const char *start, const char *end, int64_t revision);
/* A change from the change log, with all its events and their records. */
enum err fixture_change_from(struct kv_view *view, int64_t revision, struct arena *arena, struct kv_change *ret_change);
enum err fixture_change_until(struct kv_view *view, int64_t revision, struct arena *arena,
                              struct kv_change *ret_change);
void assert_bytes(struct bytes actual, const char *expected);
/* Deletes the newest record of a key from a closed database, but not the rows that depend on it: a flush of RocksDB
 * 7.8.3 can do that. */
void fixture_lose_row(const char *path, const char *key);
/* The same for the row of a directory. The prefix ends in '/'. */
void fixture_lose_directory(const char *path, const char *prefix);
/* The same for any row, in the fixture's own database. */
void fixture_lose(struct fixture *fixture, enum family family, struct bytes row);
/* Makes the newest record of a key unreadable, in a closed database. */
void fixture_break_row(const char *path, const char *key);

/* Reads a transaction in one step. The view stays the caller's. */
enum err fixture_txn_read(struct kv_view *view, const struct kv_txn *txn, const struct caller *caller,
                          struct arena *arena, struct kv_result *ret_result);
