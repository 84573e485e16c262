/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/store/fixture.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/memory.h"
#include "store/db/database.h"

enum { MEMORY_BYTES = 8 << 20 };

unsigned fixture_version;
int fixture_failed;

static struct kv_record record_kept(const struct kv_record *record, struct arena *arena)
{
	struct kv_record copy = *record;
	copy.key = arena_dup(arena, record->key);
	if (record->value.data != NULL)
		copy.value = arena_dup(arena, record->value);
	copy.attr = arena_dup(arena, record->attr);
	return copy;
}

static void fixture_changed(void *argument, const struct kv_change *change)
{
	struct fixture *fixture = argument;
	size_t at = fixture->change_count++ % (sizeof fixture->changes / sizeof fixture->changes[0]);
	struct kv_event *events = arena_take(&fixture->arena, change->event_count * sizeof *events);
	fixture->changes[at] = *change;
	fixture->changes[at].note = arena_dup(&fixture->arena, change->note);
	fixture->changes[at].author.name = arena_dup(&fixture->arena, change->author.name);
	fixture->changes[at].events = events;
	for (size_t i = 0; i < change->event_count; i++) {
		events[i] = change->events[i];
		events[i].record = record_kept(&change->events[i].record, &fixture->arena);
		events[i].prev = record_kept(&change->events[i].prev, &fixture->arena);
	}
}

static void fixture_replaced(void *argument, struct kv_view *before)
{
	struct fixture *fixture = argument;
	assert_true(kv_view_index(before) < store_applied(fixture->store));
	fixture->replaced_count++;
}

static void fixture_leased(void *argument, const struct kv_lease_event *event)
{
	struct fixture *fixture = argument;
	fixture->lease_events[fixture->lease_event_count++ % 64] = *event;
}

void fixture_start(struct fixture *fixture)
{
	struct store_options options = {
	    .directory = fixture->directory,
	    .memory_bytes = MEMORY_BYTES,
	    .version_max = fixture->version_max,
	    .version_first = fixture_version,
	    .law = fixture->law,
	    .is_mirror = fixture->is_mirror,
	};
	assert_int_equal(store_open(&options, &fixture->store), ERR_OK);
	fixture->kv = store_kv(fixture->store);
	fixture->index = store_applied(fixture->store);
	store_observe(fixture->store,
	              &(struct kv_observer){fixture_changed, fixture_replaced, fixture, fixture_leased});
}

void fixture_open(struct fixture *fixture)
{
	*fixture = (struct fixture){.directory = "/tmp/etcfs-store-XXXXXX", .term = 1, .time_ns = 1000};
	arena_init(&fixture->arena);
	assert_non_null(mkdtemp(fixture->directory));
	fixture_start(fixture);
}

int fixture_setup(void **state)
{
	static struct fixture fixture;
	fixture_open(&fixture);
	*state = &fixture;
	return 0;
}

int fixture_teardown(void **state)
{
	fixture_close(*state);
	return 0;
}

void fixture_stop(struct fixture *fixture)
{
	store_close(fixture->store);
	fixture->store = NULL;
}

void fixture_reopen(struct fixture *fixture)
{
	fixture_stop(fixture);
	fixture_start(fixture);
}

void fixture_close(struct fixture *fixture)
{
	if (fixture->store != NULL)
		fixture_stop(fixture);
	arena_fini(&fixture->arena);
	assert_int_equal(file_remove_tree(fixture->directory), ERR_OK);
}

struct kv_result *fixture_apply(struct fixture *fixture, struct kv_command *command)
{
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, LIMIT_ENTRY_BYTES);
	command->proposer = fixture->proposer != 0 ? fixture->proposer : 7;
	command->session = fixture->session;
	command->sequence = fixture->sequence;
	command->done_below = fixture->done_below;
	command->quota_bytes = fixture->quota_bytes;
	assert_int_equal(kv_command_encode(command, &buffer), ERR_OK);
	struct store_entry entry = {.index = ++fixture->index,
	                            .term = fixture->term,
	                            .time_ns = ++fixture->time_ns,
	                            .payload = buffer_bytes(&buffer)};
	struct kv_result *result = NULL;
	store_apply(fixture->store, &entry, 1, (const bool[]){true}, &result);
	assert_non_null(result);
	return result;
}

struct kv_result *fixture_txn(struct fixture *fixture, const struct kv_txn *txn)
{
	struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = *txn};
	return fixture_apply(fixture, &command);
}

enum err fixture_ops(struct fixture *fixture, const struct kv_op *ops, size_t count)
{
	struct kv_result *result = fixture_txn(fixture, &(struct kv_txn){.success = ops, .success_count = count});
	enum err err = result->err;
	assert_int_equal(result->succeeded, err == ERR_OK);
	kv_result_free(result);
	return err;
}

enum err fixture_op(struct fixture *fixture, struct kv_op op)
{
	return fixture_ops(fixture, &op, 1);
}

enum err fixture_put(struct fixture *fixture, const char *key, const char *value)
{
	return fixture_op(fixture, (struct kv_op)PUT(.key = bytes_of_string(key), .value = bytes_of_string(value),
	                                             .keep_attr = true));
}

enum err fixture_delete(struct fixture *fixture, const char *key)
{
	return fixture_op(fixture, (struct kv_op)DELETE(.range = {.start = bytes_of_string(key)}));
}

static enum err fixture_outcome(struct fixture *fixture, struct kv_command command)
{
	struct kv_result *result = fixture_apply(fixture, &command);
	enum err err = result->err;
	kv_result_free(result);
	return err;
}

enum err fixture_compact(struct fixture *fixture, int64_t revision)
{
	return fixture_outcome(fixture, (struct kv_command){.kind = KV_COMMAND_COMPACT, .compact = {revision}});
}

enum err fixture_grant(struct fixture *fixture, int64_t lease, int64_t ttl_s)
{
	struct kv_command command = {.kind = KV_COMMAND_LEASE_GRANT, .lease_grant = {lease, ttl_s}};
	struct kv_result *result = fixture_apply(fixture, &command);
	enum err err = result->err;
	if (err == ERR_OK)
		assert_true(result->lease == lease && result->lease_ttl_s == ttl_s);
	kv_result_free(result);
	return err;
}

enum err fixture_revoke(struct fixture *fixture, int64_t lease)
{
	return fixture_outcome(fixture, (struct kv_command){.kind = KV_COMMAND_LEASE_REVOKE, .lease_revoke = {lease}});
}

/* ---- reading ---- */

void fixture_raise(struct fixture *fixture, enum kv_cluster_version version)
{
	struct kv_command command = {.kind = KV_COMMAND_RAISE, .raise = {.version = version}};
	struct kv_result *result = fixture_apply(fixture, &command);
	assert_true(result->succeeded);
	kv_result_free(result);
}

int64_t fixture_revision(struct fixture *fixture)
{
	struct kv_view *view = kv_view_open(fixture->kv);
	int64_t revision = kv_view_revision(view);
	kv_view_close(view);
	return revision;
}

struct kv_record fixture_get(struct fixture *fixture, const char *key)
{
	struct kv_view *view = kv_view_open(fixture->kv);
	struct kv_record record = {0};
	assert_int_equal(kv_get(view, bytes_of_string(key), &fixture->arena, &record), ERR_OK);
	kv_view_close(view);
	return record;
}

bool fixture_has(struct fixture *fixture, const char *key)
{
	struct kv_view *view = kv_view_open(fixture->kv);
	struct kv_record record;
	enum err err = kv_get(view, bytes_of_string(key), &fixture->arena, &record);
	kv_view_close(view);
	assert_true(err == ERR_OK || err == ERR_NOT_FOUND);
	return err == ERR_OK;
}

struct kv_directory fixture_directory(struct fixture *fixture, const char *prefix)
{
	struct kv_view *view = kv_view_open(fixture->kv);
	struct kv_directory directory = {0};
	assert_int_equal(kv_directory(view, bytes_of_string(prefix), &directory), ERR_OK);
	kv_view_close(view);
	return directory;
}

bool fixture_has_directory(struct fixture *fixture, const char *prefix)
{
	struct kv_view *view = kv_view_open(fixture->kv);
	struct kv_directory directory;
	enum err err = kv_directory(view, bytes_of_string(prefix), &directory);
	kv_view_close(view);
	assert_true(err == ERR_OK || err == ERR_NOT_FOUND);
	return err == ERR_OK;
}

uint64_t fixture_sum(struct fixture *fixture, size_t bytes)
{
	struct kv_sum *sum = kv_sum_new(kv_view_open(fixture->kv));
	bool done = false;
	while (!done)
		assert_int_equal(kv_sum_step(sum, bytes, &done), ERR_OK);
	uint64_t value = kv_sum_value(sum);
	kv_sum_free(sum);
	return value;
}

const char *fixture_list(struct fixture *fixture, const char *prefix)
{
	struct kv_view *view = kv_view_open(fixture->kv);
	struct kv_list_request request = {.prefix = bytes_of_string(prefix), .max = 1000};
	struct kv_child *children = NULL;
	size_t count = 0;
	assert_int_equal(kv_list(view, &request, &fixture->arena, &children, &count), ERR_OK);
	const char *text = "";
	for (size_t i = 0; i < count; i++)
		text = arena_format(&fixture->arena, "%s%s%.*s%s", text, i > 0 ? " " : "", (int)children[i].name.size,
		                    (const char *)children[i].name.data, children[i].is_directory ? "/" : "");
	kv_view_close(view);
	return text;
}

const char *fixture_range(struct fixture *fixture, const char *start, const char *end, int64_t revision)
{
	struct kv_view *view = kv_view_open(fixture->kv);
	struct kv_range_request request = {.range = {bytes_of_string(start), bytes_of_string(end)},
	                                   .revision = revision};
	struct kv_response response = {0};
	assert_int_equal(kv_range(view, &request, &fixture->arena, &response), ERR_OK);
	const char *text = "";
	for (size_t i = 0; i < response.record_count; i++)
		text = arena_format(&fixture->arena, "%s%s%.*s=%.*s", text, i > 0 ? " " : "",
		                    (int)response.records[i].key.size, (const char *)response.records[i].key.data,
		                    (int)response.records[i].value.size, (const char *)response.records[i].value.data);
	kv_view_close(view);
	return text;
}

/* Copies what the change points to, and closes the log. */
static enum err change_whole(struct kv_changes *log, enum err err, struct arena *arena, struct kv_change *change)
{
	if (err == ERR_OK) {
		struct kv_event *events = arena_zero(arena, change->event_count, sizeof *events);
		for (size_t i = 0; i < change->event_count && err == ERR_OK; i++) {
			err = kv_changes_event(log, &events[i]);
			events[i].record.key = arena_dup(arena, events[i].record.key);
			if (err == ERR_OK)
				err = kv_changes_record(log, arena, &events[i]);
			if (err == ERR_OK)
				err = kv_changes_prev(log, arena, &events[i]);
		}
		struct kv_event none;
		assert_true(err != ERR_OK || kv_changes_event(log, &none) == ERR_NOT_FOUND);
		change->events = events;
		change->note = arena_dup(arena, change->note);
		change->author.name = arena_dup(arena, change->author.name);
	}
	kv_changes_close(log);
	return err;
}

enum err fixture_change_from(struct kv_view *view, int64_t revision, struct arena *arena, struct kv_change *ret_change)
{
	struct kv_changes *log = kv_changes_open(view);
	return change_whole(log, kv_changes_from(log, revision, ret_change), arena, ret_change);
}

enum err fixture_change_until(struct kv_view *view, int64_t revision, struct arena *arena, struct kv_change *ret_change)
{
	struct kv_changes *log = kv_changes_open(view);
	return change_whole(log, kv_changes_until(log, revision, ret_change), arena, ret_change);
}

void assert_bytes(struct bytes actual, const char *expected)
{
	assert_int_equal(actual.size, strlen(expected));
	assert_memory_equal(actual.size != 0 ? (const char *)actual.data : "", expected, actual.size);
}

static void fixture_change_row(const char *path, enum family family, struct bytes row, const char *value)
{
	struct database_memory memory;
	struct database *database = NULL;
	database_memory_init(&memory, 0);
	assert_int_equal(database_open(path, DATABASE_EXISTING, &memory, &database), ERR_OK);
	rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
	if (value == NULL)
		rocksdb_writebatch_delete_cf(batch, database->families[family], (const char *)row.data, row.size);
	else
		rocksdb_writebatch_put_cf(batch, database->families[family], (const char *)row.data, row.size, value,
		                          strlen(value));
	assert_int_equal(database_write(database, batch), ERR_OK);
	rocksdb_writebatch_destroy(batch);
	database_unref(database); /* flushes */
	database_memory_fini(&memory);
}

void fixture_lose_row(const char *path, const char *key)
{
	fixture_change_row(path, FAMILY_HEAD, bytes_of_string(key), NULL);
}

void fixture_lose_directory(const char *path, const char *prefix)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	fixture_change_row(path, FAMILY_TREE, layout_tree(bytes_of_string(prefix), &arena), NULL);
}

void fixture_lose(struct fixture *fixture, enum family family, struct bytes row)
{
	AUTO_FREE char *path = memory_format("%s/db-1", fixture->directory);
	fixture_stop(fixture);
	fixture_change_row(path, family, row, NULL);
	fixture_start(fixture);
}

void fixture_break_row(const char *path, const char *key)
{
	fixture_change_row(path, FAMILY_HEAD, bytes_of_string(key), "?");
}

enum err fixture_txn_read(struct kv_view *view, const struct kv_txn *txn, const struct caller *caller,
                          struct arena *arena, struct kv_result *ret_result)
{
	struct kv_txn_reading *reading;
	bool done;
	enum err err = kv_txn_reading_new(view, txn, caller, arena, &reading);
	if (err != ERR_OK)
		return err;
	kv_view_ref(view);
	err = kv_txn_reading_step(reading, SIZE_MAX, &done);
	*ret_result = *kv_txn_reading_result(reading);
	kv_txn_reading_free(reading);
	return err;
}
