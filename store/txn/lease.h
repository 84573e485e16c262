/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Leases: their time, and the keys that are attached to them. The leader decides when a lease ends, and proposes a
 * command for it. Source: etcd lease/lessor.go.
 */
#pragma once

#include "store/auth/judge.h"
#include "store/mvcc/edit.h"

/* ERR_LEASE_EXISTS, ERR_INVALID. */
enum err lease_grant(struct batch *batch, int64_t id, int64_t ttl_s);
/* The same, with the time that it had elsewhere. */
enum err lease_bring(struct batch *batch, const struct kv_lease *lease);
/* Deletes the keys of the lease in one revision, in order. From KV_CLUSTER_SAFE on, those that do not fit into an edit
 * remain for the next call, and the lease remains with a TTL of 0. The batch must not be dirty.
 * ERR_LEASE_NOT_FOUND; ERR_PERMISSION: the caller may not delete one of them, and nothing was changed. */
enum err lease_revoke(struct batch *batch, int64_t id, struct judge *judge, struct kv_change *change,
                      bool *ret_changed);
/* ERR_LEASE_NOT_FOUND. */
enum err lease_checkpoint(struct batch *batch, const struct kv_lease_left *left);
bool lease_exists(struct batch *batch, int64_t id);
/* Whether the lease has ended, but not all of its keys are deleted yet. */
bool lease_has_rest(struct batch *batch, int64_t id);
/* The present state of a lease that exists. */
struct kv_lease lease_now(struct batch *batch, int64_t id);
