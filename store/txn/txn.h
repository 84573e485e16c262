/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Transactions like etcd's (server/etcdserver/txn). All compares, also those of nested transactions, see the state
 * before the transaction. Reads see the writes before them in the transaction. If one operation of the chosen path is
 * refused, the whole transaction is.
 */
#pragma once

#include "store/auth/judge.h"
#include "store/auth/roles.h"
#include "store/mvcc/edit.h"
#include "store/mvcc/scan.h"

struct txn_run {
	struct edit *edit;
	bool as_etcd;
	bool is_root; /* local root is the client */
	struct judge judge;
	const struct rights *rights; /* NULL: the caller's roles do not count */
	enum err err;                /* of a compare */
	/* For the responses and what they point to; NULL: nobody wants them. */
	struct arena *results;
	bool *path; /* results of the compares: of the transaction, and of the nested ones on its path, in order */
	size_t path_count, path_capacity, path_at;
};

/* Executes the transaction of a command. On success, the edit has the changes, and the caller settles it. After an
 * error, the caller undoes it. If txn_scans(), the batch must not be dirty. */
enum err txn_execute(struct edit *edit, const struct kv_command *command, struct arena *results,
                     struct kv_result *ret_result);
/* Judges the command's caller by the state between two commands. */
struct judge batch_judge(struct batch *batch, const struct caller *caller);

/* How compares see the state. */
struct comparer {
	struct kv_view *view;
	struct judge *judge;
	bool as_etcd;
};
/* Evaluates one compare on the batch's state. ERR_PERMISSION. */
enum err compare_holds(struct batch *batch, const struct comparer *comparer, const struct kv_compare *compare,
                       bool *ret_holds);
/* Evaluates a compare on a view, in pieces. This is the progress; begins as zeros. */
struct comparing {
	struct scan scan;
	bool scans, any, holds;
};
/* Reads about *bytes more, and subtracts the cost. *ret_done: *ret_holds is final. ERR_CORRUPT, ERR_IO,
 * ERR_PERMISSION. */
enum err compare_step(const struct comparer *comparer, const struct kv_compare *compare, struct comparing *comparing,
                      size_t *bytes, bool *ret_holds, bool *ret_done);
void comparing_end(struct comparing *comparing); /* after any step */
/* The id for a put of the key: that of its record, or a new one. A marker and its directory are one object, whichever
 * of them came first. */
uint64_t slot_id(struct batch *batch, const struct slot *slot);
/* Is a new key in this directory open to etcd's clients? The nearest directory that exists says so, and `at_top` if
 * there is none below a top directory (enum kv_top). */
bool directory_opens(struct batch *batch, struct bytes prefix, bool at_top);
/* KV_MOVE and KV_EXCHANGE. */
enum err move_execute(struct edit *edit, const struct kv_op *op, int64_t *ret_count);
