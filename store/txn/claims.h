/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks a transaction without a state: its limits, its fields, and that it does not write a key twice.
 *
 * Source: etcd api/v3rpc/key.go (checkTxnRequest, checkIntervals), with etcd's quirk: a put in a nested transaction may
 * overlap with a delete in a later sibling. Moves, which etcd does not have, claim both names and may not overlap with
 * anything.
 */
#pragma once

#include "store/kv.h"

/* ERR_INVALID, ERR_TOO_LARGE, ERR_LIMIT, ERR_DUPLICATE_KEY. */
enum err txn_check(const struct kv_txn *txn);
/* Does it read anything but the present state of single keys? */
bool txn_scans(const struct kv_txn *txn);
/* Does it put keys with leases? */
bool txn_attaches(const struct kv_txn *txn);
