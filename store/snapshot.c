/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Snapshots are RocksDB checkpoints (hard links). Their place in the log is read from their files, because entries may
 * have been applied since the checkpoint began.
 */
#include "store/txn/core.h"

#include <inttypes.h>

#include "base/check.h"
#include "base/file.h"
#include "base/log.h"
#include "base/role.h"
#include "store/db/place.h"
#include "store/mvcc/scan.h"

enum { SNAPSHOT_LOOK_ROWS = 4096 /* rows between two calls of give_up() */ };

static enum err snapshot_describe(const struct store *store, struct database *database, struct arena *arena,
                                  struct store_snapshot *ret_snapshot)
{
	rocksdb_readoptions_t *reads = rocksdb_readoptions_create();
	struct bytes row, config = BYTES_NONE;
	struct state state;
	enum err err = database_get(database, reads, FAMILY_META, layout_state(), arena, &row);
	if (err == ERR_OK)
		err = store_state_decode(store, row, &state);
	enum err found = database_get(database, reads, FAMILY_META, layout_config(), arena, &config);
	rocksdb_readoptions_destroy(reads);
	if (err == ERR_OK && found != ERR_NOT_FOUND)
		err = found;
	if (err == ERR_NOT_FOUND)
		err = ERR_CORRUPT; /* there is no state in it */
	if (err == ERR_OK)
		*ret_snapshot = (struct store_snapshot){.index = state.index,
		                                        .term = state.term,
		                                        .config_payload = config,
		                                        .revision = state.revision,
		                                        .version = state.version};
	return err;
}

static enum err snapshot_look(const struct store *store, const char *directory, struct arena *arena,
                              struct store_snapshot *ret_snapshot)
{
	struct database *database = NULL;
	enum err err = database_open(directory, DATABASE_READ_ONLY, &store->memory, &database);
	if (err != ERR_OK)
		return err;
	err = snapshot_describe(store, database, arena, ret_snapshot);
	database_unref(database);
	return err;
}

enum err store_snapshot_make(struct store *store, const char *directory, struct arena *arena,
                             struct store_snapshot *ret_snapshot)
{
	struct kv_view *view = kv_view_open(&store->kv);
	enum err err = database_checkpoint(view->database, directory);
	kv_view_close(view);
	if (err == ERR_OK)
		err = snapshot_look(store, directory, arena, ret_snapshot);
	if (err != ERR_OK && file_remove_tree(directory) != ERR_OK)
		log_warn("snapshot_left", "path=%s remedy=\"delete it: it is an unfinished snapshot\"", directory);
	return err;
}

/* Reads every row of a family, and so every block. */
static enum err snapshot_read(struct database *database, enum family family, const struct store_snapshot_claim *claim)
{
	struct walk walk;
	enum err err = ERR_OK;
	size_t rows = 0;
	walk_open_once(&walk, database, NULL, family, BYTES_NONE);
	for (walk_seek(&walk, BYTES_NONE); err == ERR_OK && walk_at_row(&walk); walk_next(&walk))
		if (++rows % SNAPSHOT_LOOK_ROWS == 0 && claim->give_up != NULL && claim->give_up(claim->argument))
			err = ERR_CANCELED;
	if (err == ERR_OK)
		err = walk_err(&walk);
	walk_close(&walk);
	return err;
}

enum err store_snapshot_check(struct store *store, const struct store_snapshot_claim *claim)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct database *database = NULL;
	struct store_snapshot snapshot = {0};
	enum err err = database_open(claim->directory, DATABASE_READ_ONLY, &store->memory, &database);
	if (err != ERR_OK)
		return err;
	err = snapshot_describe(store, database, &arena, &snapshot);
	if (err == ERR_OK && (snapshot.index != claim->index || snapshot.term != claim->term))
		err = ERR_CORRUPT;
	for (int family = 0; err == ERR_OK && family < FAMILY_COUNT; family++)
		err = snapshot_read(database, (enum family)family, claim);
	database_unref(database);
	return err;
}

/* A view of the snapshot, which has the only reference to its database. */
static enum err snapshot_view(struct store *store, const char *directory, struct kv_view **ret_view)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct database *database = NULL;
	struct state state;
	struct bytes row;
	enum err err = database_open(directory, DATABASE_READ_ONLY, &store->memory, &database);
	if (err != ERR_OK)
		return err;
	rocksdb_readoptions_t *reads = rocksdb_readoptions_create();
	err = database_get(database, reads, FAMILY_META, layout_state(), &arena, &row);
	rocksdb_readoptions_destroy(reads);
	if (err == ERR_OK)
		err = store_state_decode(store, row, &state);
	if (err == ERR_OK)
		*ret_view = view_new(database, &store->memory, &state);
	database_unref(database);
	return err;
}

/* Two scans of all records, side by side. */
struct difference {
	struct kv_view *ours, *theirs;
	struct scan scan; /* of theirs */
	struct kv_record there;
	bool more;
	enum err (*fn)(void *argument, const struct kv_record *record);
	void *argument;
};

/* Moves theirs on to the key of our record, and tells the caller if they lack it. */
static enum err difference_look(struct difference *difference, struct kv_record *record)
{
	struct kv_record *there = &difference->there;
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	while (difference->more && bytes_compare(there->key, record->key) < 0)
		difference->more = scan_next(&difference->scan, there);
	bool same = difference->more && bytes_equal(there->key, record->key) &&
	            there->mod_revision == record->mod_revision && there->value.size == record->value.size;
	enum err err = kv_content(difference->ours, &arena, record);
	if (err == ERR_OK && same)
		err = kv_content(difference->theirs, &arena, there);
	if (err != ERR_OK)
		return err;
	return same && bytes_equal(there->value, record->value) ? ERR_OK : difference->fn(difference->argument, record);
}

enum err store_snapshot_lacks(struct store *store, const char *directory,
                              enum err (*fn)(void *argument, const struct kv_record *record), void *argument)
{
	const struct kv_range all = {.end = bytes_of("", 1)}; /* from the first key on */
	struct difference difference = {.fn = fn, .argument = argument};
	enum err err = snapshot_view(store, directory, &difference.theirs);
	if (err != ERR_OK)
		return err;
	difference.ours = kv_view_open(&store->kv);
	struct scan ours;
	struct kv_record record;
	scan_open(&ours, &(struct scan_options){.view = difference.ours, .range = all, .revision = INT64_MAX});
	scan_open(&difference.scan,
	          &(struct scan_options){.view = difference.theirs, .range = all, .revision = INT64_MAX});
	difference.more = scan_next(&difference.scan, &difference.there);
	while (err == ERR_OK && scan_next(&ours, &record))
		err = difference_look(&difference, &record);
	enum err failed = scan_close(&ours);
	err = err == ERR_OK ? failed : err;
	failed = scan_close(&difference.scan);
	kv_view_close(difference.ours);
	kv_view_close(difference.theirs);
	return err == ERR_OK ? failed : err;
}

static enum err snapshot_bring(struct store *store, const char *directory, struct database **ret_database,
                               enum kv_cluster_version *ret_version)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct store_snapshot snapshot = {0};
	enum err err = snapshot_look(store, directory, &arena, &snapshot);
	if (err == ERR_OK && snapshot.index < store->batch.state.index)
		err = ERR_CONFLICT;
	if (err != ERR_OK) {
		log_error("snapshot_refused", "path=%s condition=%s index=%" PRIu64 " applied=%" PRIu64, directory,
		          err_name(err), snapshot.index, store->batch.state.index);
		return err;
	}
	*ret_version = snapshot.version;
	return place_bring(store->directory, directory, &store->memory, ret_database);
}

static void store_tell_replaced(struct store *store, struct kv_view *before)
{
	for (size_t i = 0; i < store->observer_count; i++)
		store->observers[i].replaced(store->observers[i].argument, before);
}

enum err store_snapshot_install(struct store *store, const char *directory)
{
	role_check(&role_apply);
	check(store->batch.state.index == store->batch.base->state.index);
	struct database *database = NULL;
	enum kv_cluster_version version = KV_CLUSTER_LINKS;
	enum err err = snapshot_bring(store, directory, &database, &version);
	if (err == ERR_OK)
		err = place_name(store->directory, database, version);
	if (err != ERR_OK) {
		if (database != NULL) {
			atomic_store(&database->removed, true);
			database_unref(database);
		}
		return err;
	}
	struct kv_view *before = kv_view_open(&store->kv);
	atomic_store(&before->database->removed, true); /* when its last view is closed */
	err = store_stand_on(store, database);
	if (err != ERR_OK)
		log_fatal("snapshot_unreadable", "path=%s condition=%s", store->directory, err_name(err));
	keeper_found_flushed(&store->keeper, store->batch.state.index);
	keeper_sweep(&store->keeper); /* the other member may have been in the middle of it */
	store_tell_replaced(store, before);
	kv_view_close(before);
	log_info("snapshot_installed", "index=%" PRIu64 " revision=%" PRId64, store->batch.state.index,
	         store->batch.state.revision);
	return ERR_OK;
}
