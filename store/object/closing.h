/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Closes the top directories to etcd's clients once a cluster has a mount: see KV_MOUNTED_KEY. Pure.
 *
 * A directory that clients made ends with its last key, and after the closing no client could make it again. So the
 * shared directories at the top become folders first. That includes those that are empty just now, such as the
 * directory of a lock that nobody holds.
 */
#pragma once

#include "store/kv.h"

/* The next transaction, in the arena. It has no operations if nothing is left to do. `root` is the directory that this
 * node mounts, with its '/'. Errors: those of the store. */
enum err closing_plan(struct kv_view *view, struct bytes root, struct arena *arena, struct kv_txn *ret_txn);
