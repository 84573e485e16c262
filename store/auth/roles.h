/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Judges callers by the roles of their user (store/users.h). As in etcd, a whole request is judged before it is
 * executed, whatever keys there are, and whichever branch a transaction takes. Source: etcd's
 * server/etcdserver/apply/auth.go and server/etcdserver/txn.
 */
#pragma once

#include "store/auth/spans.h"
#include "store/mvcc/batch.h"

/* Everything that the roles of a user allow together. */
struct rights {
	struct bytes user; /* empty: the caller has no name */
	bool is_certified; /* the caller has a certificate */
	bool is_root;      /* everything is allowed */
	struct spans read, write;
};

/* Do the roles count for this caller, and not the permissions of files? */
bool roles_count(const struct state *state, const struct caller *caller);

/* Reads the roles. An unknown user has no rights, and that is no error. ERR_CORRUPT, ERR_IO. */
enum err rights_read(struct kv_view *view, const struct caller *caller, struct arena *arena, struct rights *ret_rights);
/* ERR_NO_USER, ERR_PERMISSION. */
enum err rights_allow(const struct rights *rights, const struct kv_grant *wanted);

/* A request under review. */
struct review {
	const struct rights *rights;
	struct kv_view *view; /* has the leases */
	struct arena *arena;
	int64_t lease;        /* it was allowed; 0: none */
	struct bytes refused; /* the start of the range that was refused; empty: the caller did not name it */
};
/* ERR_NO_USER, ERR_PERMISSION, ERR_CORRUPT, ERR_IO. */
enum err review_txn(struct review *review, const struct kv_txn *txn);
/* A caller that ends a lease, or attaches keys to it, must be allowed to write all keys that it has. */
enum err review_lease(struct review *review, int64_t lease);

/* The rights by the state between two commands. Valid until the batch is reset. ERR_CORRUPT: the batch has failed. */
enum err batch_rights(struct batch *batch, const struct caller *caller, const struct rights **ret_rights);
