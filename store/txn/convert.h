/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts the records of older cluster versions, a few thousand with each KV_COMMAND_CONVERT. Empty keys that only
 * preserved a directory become folders, and large values get rows of their own. Readers of the mount see no
 * difference. etcd's clients lose keys that they never put, and are told so: each command that finds some makes a
 * revision. A row of meta has the next key, from KV_CLUSTER_FOLDERS on until everything is converted. Both forms can
 * be read at any time.
 */
#pragma once

#include "store/mvcc/batch.h"

/* Can the row with the progress be read? ERR_CORRUPT. */
enum err convert_check(struct bytes row);
/* The cluster's version has been raised: there may be something to convert. */
void convert_begin(struct batch *batch);
/* Needs a batch without changes. *ret_done: nothing is left. False: there is no new revision, and *change is not
 * set. */
bool convert_apply(struct batch *batch, struct kv_change *change, bool *ret_done);
/* Converts the keys of directories that a transaction moves, because the conversion may have passed their new names.
 * Needs a batch that had no changes before the transaction. */
struct converter {
	struct batch *batch;
	bool is_needed;
	int64_t raised; /* the revision of the raise */
};
void converter_init(struct converter *converter, struct batch *batch);
void converter_moves(const struct converter *converter, struct kv_record *record);
