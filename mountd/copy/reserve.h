/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the copy from filling its disk. Even a tiny file costs a block and an inode in each tree, so the store's quota
 * does not prevent that. New names may therefore only use what is free above a reserve. In the data directory, the
 * copy also leaves room for a second store, which the node needs to receive a snapshot or to recover.
 */
#pragma once

#include "store/object/object.h"

/* The reserve is a tenth of the disk, up to these amounts. */
enum { RESERVE_BYTES_MAX = 256 << 20, RESERVE_INODES_MAX = 16384 };

/* What the new names of one tree may still use. */
struct allowance {
	uint64_t bytes, inodes;
	uint64_t block_bytes;
};

#define ALLOWANCE_UNLIMITED ((struct allowance){.bytes = UINT64_MAX, .inodes = UINT64_MAX, .block_bytes = 1})
#define ALLOWANCE_NONE ((struct allowance){.block_bytes = 1})

/* `store_bytes` must stay free in addition to the reserve. */
struct allowance allowance_measure(int directory, uint64_t store_bytes);
/* An estimate of the bytes that a file or an empty directory takes on that disk. */
uint64_t allowance_cost(const struct allowance *allowance, const struct object *object);
/* Deducts one name of that cost. False: it does not fit. */
bool allowance_take(struct allowance *allowance, uint64_t cost_bytes);
