/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads transactions that change nothing from a view: they need no log entry. Operations are executed in order, and
 * those of a nested transaction in its place. A stack has the transactions under way, and a reading has the progress of
 * the current range.
 */
#include <stdlib.h>

#include "base/check.h"
#include "base/memory.h"
#include "store/txn/claims.h"
#include "store/txn/range.h"
#include "store/txn/room.h"
#include "store/txn/txn.h"

enum { READ_OP_BYTES = 256 /* cost of an operation in a step, in addition to what it reads */ };

/* A transaction that is being read: first its compares, which choose the operations. */
struct read_level {
	const struct kv_txn *txn;
	struct kv_result *result;
	size_t compared; /* how many compares are true so far */
	bool chosen;
	const struct kv_op *ops;
	struct kv_response *responses;
	size_t count, at;
};

struct kv_txn_reading {
	struct kv_view *view;
	struct arena *arena;
	struct judge judge;
	enum err refusal; /* by the roles of the caller: the first step returns it */
	bool as_etcd;
	struct kv_result result;
	struct read_level levels[KV_TXN_DEPTH_MAX];
	size_t depth;
	struct comparing comparing; /* for the current compare */
	struct kv_reading *range;   /* for the current operation; NULL: not begun */
};

static void read_enter(struct kv_txn_reading *reading, const struct kv_txn *txn, struct kv_result *result)
{
	check(reading->depth < KV_TXN_DEPTH_MAX); /* by txn_check() */
	reading->levels[reading->depth++] = (struct read_level){.txn = txn, .result = result};
}

/* Chooses the operations. Their responses are still empty. */
static void read_choose(struct kv_txn_reading *reading, struct read_level *level, bool holds)
{
	const struct kv_txn *txn = level->txn;
	level->chosen = true;
	level->ops = holds ? txn->success : txn->failure;
	level->count = holds ? txn->success_count : txn->failure_count;
	level->responses = arena_zero(reading->arena, level->count, sizeof *level->responses);
	level->result->succeeded = holds;
	level->result->responses = level->responses;
	level->result->response_count = level->count;
	level->result->revision = reading->view->state.revision;
}

/* Evaluates the next compare, or a piece of it. */
static enum err read_compare(struct kv_txn_reading *reading, struct read_level *level, size_t *bytes)
{
	bool holds = true, done = true;
	if (level->compared == level->txn->compare_count) {
		read_choose(reading, level, true);
		return ERR_OK;
	}
	const struct comparer comparer = {reading->view, &reading->judge, reading->as_etcd};
	enum err err =
	    compare_step(&comparer, &level->txn->compares[level->compared], &reading->comparing, bytes, &holds, &done);
	if (err == ERR_OK && done && !holds)
		read_choose(reading, level, false);
	level->compared += done;
	return err;
}

static void read_spend(size_t *bytes, size_t size)
{
	*bytes -= size < *bytes ? size : *bytes;
}

static enum err read_range(struct kv_txn_reading *reading, const struct kv_op *op, size_t *bytes,
                           struct kv_response *response, bool *ret_done)
{
	enum err err = ERR_OK;
	const struct range_options options = {
	    .view = reading->view, .as_etcd = reading->as_etcd, .judge = &reading->judge};
	if (range_is_single(&op->range.range)) {
		*ret_done = true;
		err = range_read(&options, &op->range, reading->arena, response);
		if (err == ERR_OK && response->record_count != 0)
			read_spend(bytes, response->records->key.size + response->records->value.size);
		return err;
	}
	if (reading->range == NULL)
		err = reading_new_lent(&options, &op->range, &reading->range);
	if (err == ERR_OK)
		err = reading_step(reading->range, bytes, reading->arena, response, ret_done);
	if (err == ERR_OK && *ret_done) {
		kv_reading_free(reading->range);
		reading->range = NULL;
	}
	return err;
}

/* Executes the next operation of the innermost transaction, or a piece of it. */
static enum err read_op(struct kv_txn_reading *reading, size_t *bytes)
{
	struct read_level *level = &reading->levels[reading->depth - 1];
	const struct kv_op *op = &level->ops[level->at];
	struct kv_response *response = &level->responses[level->at];
	bool done = true;
	enum err err = ERR_OK;
	if (op->kind == KV_RANGE) {
		err = read_range(reading, op, bytes, response, &done);
	} else {
		struct kv_result *result = arena_zero(reading->arena, 1, sizeof *result);
		*response = (struct kv_response){.kind = KV_TXN, .txn = result};
		read_enter(reading, op->txn, result);
	}
	response->revision = reading->view->state.revision;
	level->at += done;
	return err;
}

static enum err read_step(struct kv_txn_reading *reading, size_t bytes, bool *ret_done)
{
	enum err err = reading->refusal;
	while (err == ERR_OK && reading->depth > 0 && bytes > 0) {
		struct read_level *level = &reading->levels[reading->depth - 1];
		if (!level->chosen) {
			err = read_compare(reading, level, &bytes);
			continue;
		}
		if (level->at == level->count) {
			reading->depth--;
			continue;
		}
		err = read_op(reading, &bytes);
		read_spend(&bytes, READ_OP_BYTES);
	}
	*ret_done = reading->depth == 0;
	return err;
}

/* By the roles, the whole transaction is judged before anything of it is read. */
static enum err read_review(struct kv_txn_reading *reading, const struct kv_txn *txn, const struct caller *caller)
{
	struct rights rights;
	struct review review = {.rights = &rights, .view = reading->view, .arena = reading->arena};
	if (!roles_count(&reading->view->state, caller))
		return ERR_OK;
	enum err err = rights_read(reading->view, caller, reading->arena, &rights);
	if (err == ERR_OK)
		err = review_txn(&review, txn);
	reading->judge.refused = review.refused;
	return err;
}

static enum err read_begin(struct kv_txn_reading *reading, const struct kv_txn *txn, const struct caller *caller)
{
	reading->judge = view_judge(reading->view, caller, reading->arena);
	reading->as_etcd = txn->as_etcd;
	enum err err = txn_changes(txn) ? ERR_INVALID : txn_check(txn);
	if (err != ERR_OK)
		return err;
	reading->refusal = read_review(reading, txn, caller);
	read_enter(reading, txn, &reading->result);
	return ERR_OK;
}

static void read_end(struct kv_txn_reading *reading)
{
	if (reading->range != NULL)
		kv_reading_free(reading->range);
	reading->range = NULL;
	comparing_end(&reading->comparing);
}

enum err kv_txn_reading_new(struct kv_view *view, const struct kv_txn *txn, const struct caller *caller,
                            struct arena *arena, struct kv_txn_reading **ret_reading)
{
	struct kv_txn_reading *reading = memory_new(sizeof *reading);
	reading->view = view;
	reading->arena = arena;
	enum err err = read_begin(reading, txn, caller);
	if (err == ERR_OK)
		*ret_reading = reading;
	else
		free(reading);
	return err;
}

void kv_txn_reading_free(struct kv_txn_reading *reading)
{
	read_end(reading);
	kv_view_close(reading->view);
	free(reading);
}

enum err kv_txn_reading_step(struct kv_txn_reading *reading, size_t bytes, bool *ret_done)
{
	enum err err = read_step(reading, bytes, ret_done);
	if (err == ERR_PERMISSION)
		reading->result.refused = reading->judge.refused;
	return err;
}

const struct kv_result *kv_txn_reading_result(const struct kv_txn_reading *reading)
{
	return &reading->result;
}
