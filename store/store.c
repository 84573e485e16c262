/* SPDX-License-Identifier: Apache-2.0 */
#include "store/txn/core.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/file.h"
#include "base/log.h"
#include "base/memory.h"
#include "store/auth/accounts.h"
#include "store/db/place.h"
#include "store/db/reserve.h"
#include "store/txn/alarm.h"
#include "store/txn/claims.h"
#include "store/txn/member.h"
#include "store/txn/room.h"
#include "store/weight.h"

static void store_free(struct store *store)
{
	batch_fini(&store->batch);
	kv_fini(&store->kv);
	sessions_fini(&store->sessions);
	database_memory_fini(&store->memory);
	free(store->changes);
	free(store->lease_events);
	free(store->directory);
	free(store);
}

/* Writes the rows that exist before the first entry, and makes them visible. */
static void store_write_first(struct store *store)
{
	struct batch *batch = &store->batch;
	check(batch->state.index == 0);
	batch_write(batch);
	kv_publish(&store->kv, view_new(batch->base->database, &store->memory, &batch->state));
	batch_reset(batch, kv_view_open(&store->kv));
}

/* A new cluster begins with its members, the same on each of them. */
static void store_add_members(struct store *store, const struct store_options *options)
{
	if (store->batch.state.index != 0 || options->initial_member_count == 0)
		return;
	for (size_t i = 0; i < options->initial_member_count; i++)
		member_begin(&store->batch, &options->initial_members[i]);
	store_write_first(store);
}

enum err store_open(const struct store_options *options, struct store **ret_store)
{
	struct store *store = memory_new(sizeof *store);
	store->directory = memory_dup_string(options->directory);
	store->version_max = options->version_max != 0 ? options->version_max : KV_CLUSTER_NEWEST;
	store->version_first = options->version_first != 0 ? options->version_first : KV_CLUSTER_LINKS;
	store->give_up = options->give_up;
	store->give_up_argument = options->argument;
	database_memory_init(&store->memory, options->memory_bytes);
	store->memory.is_mirror = options->is_mirror;
	kv_init(&store->kv);
	store->kv.law = options->law;
	batch_init(&store->batch);
	sessions_init(&store->sessions);
	struct database *database = NULL;
	reserve_give(options->directory);
	AUTO_FREE char *refill = memory_format("%s/" STORE_REFILL, options->directory);
	enum err err = options->is_mirror ? file_remove_tree(refill) : ERR_OK;
	if (err == ERR_OK)
		err = place_open(options->directory, &store->memory, &database);
	if (err == ERR_OK)
		err = store_stand_on(store, database);
	if (err != ERR_OK) {
		store_free(store);
		return err;
	}
	store_add_members(store, options);
	keeper_start(&store->keeper, &store->kv);
	reserve_take(store->directory, RESERVE_START_BYTES);
	*ret_store = store;
	return ERR_OK;
}

void store_close(struct store *store)
{
	keeper_stop(&store->keeper);
	reserve_give(store->directory);
	database_flush(store->batch.base->database);
	store_free(store);
}

struct kv *store_kv(struct store *store)
{
	return &store->kv;
}

void store_observe(struct store *store, const struct kv_observer *observer)
{
	check(store->observer_count < OBSERVERS_MAX);
	store->observers[store->observer_count++] = *observer;
}

uint64_t store_applied(struct store *store)
{
	return atomic_load(&store->applied);
}

uint64_t store_applied_term(struct store *store)
{
	return atomic_load(&store->applied_term);
}

uint64_t store_flushed(struct store *store)
{
	return atomic_load(&store->keeper.flushed);
}

void store_flush(struct store *store)
{
	reserve_take(store->directory, 0);
	keeper_flush(&store->keeper);
}

/* ---- configuration ---- */

enum err store_config(struct store *store, struct arena *arena, struct bytes *ret_payload)
{
	struct kv_view *view = kv_view_open(&store->kv);
	struct bytes payload = BYTES_NONE;
	enum err err = view_get(view, FAMILY_META, layout_config(), arena, &payload);
	kv_view_close(view);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return err;
	*ret_payload = payload;
	return ERR_OK;
}

enum err store_config_begin(struct store *store, struct bytes payload)
{
	struct batch *batch = &store->batch;
	buffer_put(&batch->scratch, payload);
	batch_put_row(batch, FAMILY_META, layout_config());
	store_write_first(store);
	return ERR_OK;
}

/* ---- proposals ---- */

enum err store_admit(struct store *store, const struct kv_command *command)
{
	enum err err = command->kind == KV_COMMAND_TXN ? txn_check(&command->txn) : ERR_OK;
	if (err == ERR_OK && command->kind == KV_COMMAND_TXN && weight_of_puts(&command->txn) > WEIGHT_REVISION_MAX)
		err = ERR_TOO_LARGE;
	if (err != ERR_OK)
		return err;
	struct kv_view *view = kv_view_open(&store->kv);
	err = alarm_refuses(&view->state, command);
	if (err == ERR_OK && command->kind == KV_COMMAND_TXN)
		err = alarm_admits(view, &command->txn);
	if (err == ERR_OK && command->kind == KV_COMMAND_USERS)
		err = accounts_admit(&view->state, &command->users);
	kv_view_close(view);
	return err;
}

uint64_t store_put_bytes(const struct kv_command *command)
{
	return command->kind == KV_COMMAND_TXN ? (uint64_t)txn_put_bytes(&command->txn) : 0;
}

bool store_has_room(struct store *store, uint64_t bytes)
{
	struct kv_view *view = kv_view_open(&store->kv);
	uint64_t needed = database_work_bytes(view->database);
	kv_view_close(view);
	/* Others have filled the disk of so small a store, and the log has room of its own. */
	return needed <= RESERVE_BYTES || file_room(store->directory) >= needed + 2 * bytes; /* also for the log */
}

bool store_would_exceed_quota(struct store *store, const struct kv_command *command)
{
	if (command->kind != KV_COMMAND_TXN || command->quota_bytes == 0 || command->quota_bytes > INT64_MAX)
		return false;
	struct kv_view *view = kv_view_open(&store->kv);
	bool passes = room_would_pass(view, &command->txn, (int64_t)command->quota_bytes);
	kv_view_close(view);
	return passes;
}

bool store_would_grow_by_more(struct store *store, const struct kv_txn *txn, int64_t bytes)
{
	if (txn_put_bytes(txn) <= bytes)
		return false;
	struct kv_view *view = kv_view_open(&store->kv);
	bool grows = room_would_pass(view, txn, view->state.value_bytes + bytes);
	kv_view_close(view);
	return grows;
}

enum err store_session_outcome(struct store *store, uint64_t session, uint64_t sequence, struct kv_result **ret_result)
{
	struct row_outcome outcome;
	switch (sessions_ask(&store->sessions, session, sequence, &outcome)) {
	case SESSION_NEW:
		return ERR_NOT_FOUND;
	case SESSION_STALE:
		return ERR_STALE_SESSION;
	case SESSION_REPEATED:
		break;
	}
	*ret_result = result_of_outcome(&outcome);
	return ERR_OK;
}
