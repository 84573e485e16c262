/* SPDX-License-Identifier: Apache-2.0 */
#include "store/dump/founding.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/log.h"
#include "base/memory.h"
#include "store/db/place.h"
#include "store/db/reserve.h"
#include "store/txn/lease.h"
#include "store/txn/member.h"

enum {
	DIRECTORY_MODE = 0700,
	WRITE_BYTES = 1 << 20, /* rows are written together, about so many bytes */
};
#define LOCK_PREFIX BYTES_LITERAL("\0etcfs.lock.") /* store/object/lock_record.h */

/* ---- opening and closing ---- */

static enum err founding_failed(const char *path, int error)
{
	enum err err = err_from_errno(error);
	log_error("store_not_made", "path=%s error=\"%s\"", path, strerror(error));
	return err;
}

static enum err founding_check(const struct founding *founding)
{
	struct stat status;
	if (lstat(founding->directory, &status) == 0)
		return founding_failed(founding->directory, EEXIST);
	return errno == ENOENT ? ERR_OK : founding_failed(founding->directory, errno);
}

/* The member publishes its key once it runs. */
static void founding_take_member(struct founding *founding, const struct load_options *options)
{
	const struct kv_member *member = options->member;
	founding->config = arena_dup(&founding->arena, options->config_payload);
	founding->member = (struct kv_member){
	    .id = member->id,
	    .name = arena_dup_string(&founding->arena, bytes_of_string(member->name)),
	    .peer_urls = arena_dup_string(&founding->arena, bytes_of_string(member->peer_urls)),
	    .client_urls = arena_dup_string(&founding->arena, bytes_of_string(member->client_urls)),
	    .claim = member->claim,
	};
	if (member->certificates != NULL)
		founding->member.certificates =
		    arena_dup_string(&founding->arena, bytes_of_string(member->certificates));
}

static enum err founding_open_database(struct founding *founding)
{
	AUTO_FREE char *path = memory_format("%s/db-1", founding->unfinished);
	enum err err = database_open(path, DATABASE_CREATE, &founding->memory, &founding->database);
	if (err != ERR_OK)
		return err;
	founding->database->is_unfinished = true;
	struct state state = state_first();
	state.version = KV_CLUSTER_NEWEST;
	batch_reset(&founding->batch, view_new(founding->database, &founding->memory, &state));
	return ERR_OK;
}

enum err founding_open(struct founding *founding, const struct load_options *options)
{
	*founding = (struct founding){
	    .directory = memory_dup_string(options->directory),
	    .unfinished = memory_format("%s.unfinished", options->directory),
	};
	arena_init(&founding->arena);
	batch_init(&founding->batch);
	database_memory_init(&founding->memory, options->memory_bytes);
	founding_take_member(founding, options);
	enum err err = founding_check(founding);
	if (err == ERR_OK)
		err = file_remove_tree(founding->unfinished);
	if (err == ERR_OK)
		err = file_make_directory(founding->unfinished, DIRECTORY_MODE);
	if (err == ERR_OK)
		err = reserve_check(founding->unfinished);
	if (err == ERR_OK)
		err = founding_open_database(founding);
	if (err != ERR_OK)
		founding_close(founding);
	for (size_t at = 0; err == ERR_OK && at < options->readers.count; at++)
		member_begin(&founding->batch, &options->readers.members[at]);
	for (size_t at = 0; err == ERR_OK && at < options->former.count; at++)
		member_remember(&founding->batch, &options->former.members[at]);
	return err;
}

static void founding_close_database(struct founding *founding)
{
	batch_fini(&founding->batch);
	if (founding->database != NULL)
		database_unref(founding->database);
	database_memory_fini(&founding->memory);
}

/* After a success, there is nothing under this name. */
static void founding_free(struct founding *founding)
{
	if (file_remove_tree(founding->unfinished) != ERR_OK)
		log_warn("store_left", "path=%s remedy=\"delete it: it is an unfinished store\"", founding->unfinished);
	arena_fini(&founding->arena);
	free(founding->locks);
	free(founding->directory);
	free(founding->unfinished);
}

void founding_close(struct founding *founding)
{
	founding_close_database(founding);
	founding_free(founding);
}

/* ---- rows ---- */

static enum err founding_write(struct founding *founding)
{
	struct batch *batch = &founding->batch;
	enum err err = database_write(founding->database, batch->writes);
	rocksdb_writebatch_clear(batch->writes);
	arena_reset(&batch->arena);
	if (err == ERR_OK && database_is_full(founding->database))
		database_flush(founding->database);
	return err;
}

enum err founding_put(struct founding *founding, enum family family, struct bytes row, struct bytes content)
{
	size_t size = 0;
	batch_put_bytes(&founding->batch, family, row, content);
	rocksdb_writebatch_data(founding->batch.writes, &size);
	return size < WRITE_BYTES ? ERR_OK : founding_write(founding);
}

enum err founding_write_batch(struct batch *batch)
{
	struct database *database = batch->base->database;
	batch_write(batch);
	if (batch->unreadable)
		return batch->cause;
	batch_reset(batch, view_new(database, batch->base->memory, &batch->state));
	if (database_is_full(database))
		database_flush(database);
	return ERR_OK;
}

enum err founding_settle(struct founding *founding)
{
	return founding_write_batch(&founding->batch);
}

/* Readers rely on an event in each change. This one deletes a key that does not exist. */
static void founding_put_mark(struct batch *batch, struct kv_change change, int64_t backup_revision)
{
	const struct kv_event event = {
	    .type = KV_EVENT_DELETE,
	    .record = {.key = KV_RESTORED_KEY, .id = (uint64_t)backup_revision},
	    .told = batch->state.version >= KV_CLUSTER_FOLDERS ? KV_TOLD_NOTHING : KV_TOLD_ALL,
	};
	change.events = &event;
	change.event_count = 1;
	row_change_encode(&change, BYTES_NONE, &batch->scratch);
	batch_put_row(batch, FAMILY_CHANGES, layout_change(change.revision, &batch->arena));
}

void founding_put_nothing(struct batch *batch, struct kv_change change)
{
	founding_put_mark(batch, change, 0);
}

static struct kv_change founding_change(const struct founding *founding, int64_t revision)
{
	const struct state *state = &founding->batch.state;
	return (struct kv_change){
	    .revision = revision, .time_ns = state->time_ns, .index = state->index, .proposer = founding->member.id};
}

void founding_put_change(struct founding *founding, int64_t revision)
{
	founding_put_nothing(&founding->batch, founding_change(founding, revision));
}

void founding_raise(struct founding *founding, int64_t revision, bool keeps_history)
{
	struct state *state = &founding->batch.state;
	founding_put_mark(&founding->batch, founding_change(founding, revision), keeps_history ? state->revision : 0);
	state->revision = revision;
	if (keeps_history)
		state->client_compacted = state->forgotten = revision;
	else
		state->compacted = revision;
}

/* ---- locks ---- */

void founding_note_lock(struct founding *founding, const struct kv_record *record)
{
	if (record->lease == 0 || !bytes_have_prefix(record->key, LOCK_PREFIX))
		return;
	for (size_t i = 0; i < founding->lock_count; i++)
		if (founding->locks[i] == record->lease)
			return;
	founding->locks = memory_resize(founding->locks, founding->lock_count + 1, sizeof *founding->locks);
	founding->locks[founding->lock_count++] = record->lease;
}

/* This makes a revision for each lease. */
static enum err founding_unlock(struct founding *founding)
{
	struct batch *batch = &founding->batch;
	enum err err = ERR_OK;
	for (size_t i = 0; i < founding->lock_count && err == ERR_OK; i++) {
		struct judge anybody = {0};
		bool changed = false;
		batch->state.index++;
		struct kv_change change = {.index = batch->state.index};
		err = lease_revoke(batch, founding->locks[i], &anybody, &change, &changed);
		if (err == ERR_OK)
			err = founding_settle(founding);
	}
	return err;
}

/* ---- the end ---- */

/* The member gets a session of the old cluster, so that the next one has a new number: see sessions_next(). */
static void founding_add_member(struct founding *founding)
{
	struct batch *batch = &founding->batch;
	member_begin(batch, &founding->member);
	buffer_put(&batch->scratch, founding->config);
	batch_put_row(batch, FAMILY_META, layout_config());
	if (founding->session == 0)
		return;
	row_session_encode(&(struct row_session){.session = founding->session, .member = founding->member.id},
	                   &batch->scratch);
	batch_put_row(batch, FAMILY_META, layout_session(founding->session, &batch->arena));
}

/* A flush reports no error, so look whether the files have the last state. */
static enum err founding_sync(struct founding *founding)
{
	struct bytes row = BYTES_NONE;
	struct state state = {0};
	const struct state *wanted = &founding->batch.state;
	database_flush(founding->database);
	enum err err = database_get_flushed(founding->database, &founding->arena, &row);
	if (err == ERR_OK)
		err = row_state_decode(row, &state);
	if (err == ERR_OK && state.revision == wanted->revision && state.index == wanted->index)
		return ERR_OK;
	err = founding_settle(founding); /* fails for the same reason */
	return err == ERR_OK ? ERR_IO : err;
}

static enum err founding_name(const struct founding *founding)
{
	AUTO_FREE char *parent = memory_format("%s/..", founding->directory);
	if (rename(founding->unfinished, founding->directory) != 0)
		return founding_failed(founding->directory, errno);
	enum err err = file_sync_directory(parent);
	if (err != ERR_OK && rename(founding->directory, founding->unfinished) != 0)
		return founding_failed(founding->directory, errno);
	return err;
}

enum err founding_finish(struct founding *founding, struct load_place *ret_place)
{
	struct state *state = &founding->batch.state;
	/* Index 0 is that of a store that waits for its first configuration. */
	state->index = state->index != 0 ? state->index : 1;
	state->term = state->term != 0 ? state->term : 1;
	enum err err = founding_settle(founding);
	if (err == ERR_OK)
		err = founding_unlock(founding);
	founding_add_member(founding);
	if (err == ERR_OK)
		err = founding_settle(founding);
	const struct load_place place = {.index = state->index, .term = state->term, .revision = state->revision};
	if (err == ERR_OK)
		err = founding_sync(founding);
	if (err == ERR_OK)
		err = place_name(founding->unfinished, founding->database, state->version);
	founding_close_database(founding);
	if (err == ERR_OK)
		err = founding_name(founding);
	if (err == ERR_OK)
		*ret_place = place;
	founding_free(founding);
	return err;
}
