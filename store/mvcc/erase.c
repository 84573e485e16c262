/* SPDX-License-Identifier: Apache-2.0 */
#include "store/mvcc/erase.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "store/mvcc/thin.h"

enum {
	ERASE_REST_MS = 20,
	ERASE_RETRY_MS = 10000,
	/* RocksDB can move a table to its last level without reading it. The next round rewrites it there. */
	ERASE_ROUNDS_USUAL = 3,
	ERASE_FREES_PARTS = 4,
	ERASE_FREES_BYTES_MIN = 1 << 20,
	ERASE_FREES_WAIT_MS = 1000, /* A scrub keeps its view for up to an hour. */
};

void erase_reset(struct erase *erase)
{
	if (erase->database != NULL)
		database_unref(erase->database);
	arena_fini(&erase->arena);
	*erase = (struct erase){0};
}

static void erase_await_views(struct erase *erase, struct kv *kv, struct kv_view *view)
{
	database_ref(view->database);
	atomic_store(&view->database->forgotten_bytes, 0);
	*erase = (struct erase){.state = ERASE_WAITING,
	                        .database = view->database,
	                        .index = view->state.erase_index,
	                        .sequence = database_sequence(view->database)};
	atomic_store(&kv->wants_refresh, true);
}

static bool erase_would_free_space(struct database *database)
{
	uint64_t bytes = atomic_load(&database->forgotten_bytes);
	return bytes >= ERASE_FREES_BYTES_MIN &&
	       bytes >= database_sum(database, "rocksdb.total-sst-files-size") / ERASE_FREES_PARTS;
}

static enum err erase_begin(struct erase *erase, struct kv *kv, struct sweep *sweep)
{
	struct kv_view *view = sweep->view;
	int64_t done = 0;
	enum err err = sweep_read_progress(sweep, layout_erased(), &done);
	if (err != ERR_OK)
		return err;
	if ((uint64_t)done >= view->state.erase_index) {
		atomic_store(&kv->erased, (uint64_t)done);
		if (erase_would_free_space(view->database))
			erase_await_views(erase, kv, view);
		erase->only_frees_space = erase->state != ERASE_IDLE;
		return ERR_OK;
	}
	err = thin_compacted_change(sweep);
	if (err == ERR_OK)
		err = database_write(view->database, sweep->writes);
	if (err == ERR_OK)
		erase_await_views(erase, kv, view);
	return err;
}

static enum err erase_list(struct erase *erase)
{
	if (database_oldest_read(erase->database) < erase->sequence)
		return ERR_OK;
	if (!database_flush(erase->database))
		return ERR_NO_SPACE;
	arena_reset(&erase->arena);
	erase->tables = database_tables(erase->database, &erase->arena);
	erase->at = 0;
	erase->rounds++;
	erase->state = ERASE_REWRITING;
	return ERR_OK;
}

/* From the end of one table to the end of the next, so that a step takes little time and space. */
static enum err erase_rewrite(struct erase *erase)
{
	if (erase->at == erase->tables.count) {
		erase->state = ERASE_DELETING;
		return ERR_OK;
	}
	const struct database_table *table = &erase->tables.list[erase->at];
	bool is_first = erase->at == 0 || table[-1].family != table->family;
	struct bytes first = is_first ? BYTES_NONE : table[-1].last_key;
	bool is_wanted = !erase->only_frees_space || table->family == FAMILY_CHANGES || table->family == FAMILY_PAST;
	if (is_wanted && !database_rewrite(erase->database, table->family, first, table->last_key))
		return ERR_NO_SPACE;
	erase->at++;
	return ERR_OK;
}

/* A table can have a new level, but keeps its name. */
static bool erase_left_one_out(const struct erase *erase, struct arena *arena)
{
	struct database_tables now = database_tables(erase->database, arena);
	for (size_t i = 0; i < now.count; i++)
		for (size_t j = 0; j < erase->tables.count; j++)
			if (strcmp(now.list[i].path, erase->tables.list[j].path) == 0)
				return true;
	return false;
}

/* An iterator keeps the files that it has begun with. */
static bool erase_has_old_file(const struct erase *erase)
{
	for (size_t i = 0; i < erase->tables.count; i++)
		if (access(erase->tables.list[i].path, F_OK) == 0)
			return true;
	return false;
}

/* ERR_IO: RocksDB fails to rewrite a table, and does not say why. */
static enum err erase_end(struct erase *erase, struct kv *kv, struct sweep *sweep)
{
	if (erase_left_one_out(erase, &sweep->arena)) {
		erase->state = ERASE_WAITING;
		return erase->rounds < ERASE_ROUNDS_USUAL ? ERR_OK : ERR_IO;
	}
	if (erase_has_old_file(erase))
		return ERR_OK;
	sweep_put_progress(sweep, layout_erased(), (int64_t)erase->index);
	enum err err = database_write(erase->database, sweep->writes);
	if (err != ERR_OK)
		return err;
	log_info("history_erased", "path=%s index=%" PRIu64, erase->database->path, erase->index);
	atomic_store(&kv->erased, erase->index);
	erase_reset(erase);
	return ERR_OK;
}

static enum err erase_move(struct erase *erase, struct kv *kv, struct sweep *sweep)
{
	switch (erase->state) {
	case ERASE_IDLE:
		return erase_begin(erase, kv, sweep);
	case ERASE_WAITING:
		return erase_list(erase);
	case ERASE_REWRITING:
		return erase_rewrite(erase);
	case ERASE_DELETING:
		return erase_end(erase, kv, sweep);
	}
	return ERR_OK;
}

uint64_t erase_step(struct erase *erase, struct kv *kv, struct kv_view *view)
{
	struct sweep sweep;
	if (erase->state != ERASE_IDLE &&
	    (erase->database != view->database || erase->index != view->state.erase_index))
		erase_reset(erase); /* a snapshot has replaced the state, or there is more to erase */
	if (clock_steady_ns() < erase->retry_ns)
		return ERASE_REST_MS * CLOCK_NS_PER_MS;
	sweep_open(&sweep, view);
	enum err err = erase_move(erase, kv, &sweep);
	sweep_close(&sweep);
	if (erase->only_frees_space && (err != ERR_OK || erase->state == ERASE_DELETING)) {
		erase_reset(erase); /* A full disk is reported elsewhere. */
		return 0;
	}
	if (erase->only_frees_space && erase->state == ERASE_WAITING)
		return ERASE_FREES_WAIT_MS * CLOCK_NS_PER_MS;
	if (err == ERR_OK)
		return erase->state != ERASE_IDLE ? ERASE_REST_MS * CLOCK_NS_PER_MS : 0;
	log_warn("erase_failed", "path=%s condition=%s remedy=\"check the disk and its free space; it is tried again\"",
	         view->database->path, err_name(err));
	erase->retry_ns = clock_steady_ns() + ERASE_RETRY_MS * CLOCK_NS_PER_MS;
	return ERASE_REST_MS * CLOCK_NS_PER_MS;
}
