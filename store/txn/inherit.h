/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a key gets from its directory if a put brings no attributes: an owner, a default ACL, and a group. Members
 * decide this when they apply the put, because a client's transaction is not planned like a save on the mount.
 */
#pragma once

#include "store/mvcc/edit.h"

/* The author to store in the record that the edit is about to put at the key. */
struct kv_author inherit_author(const struct edit *edit, struct bytes key, const struct kv_record *record);
/* Gives a new record the attributes that it inherits, if any. The missing directories above it must pass those on to
 * later keys, so it creates them as folders. ERR_TOO_LARGE, ERR_LIMIT. */
enum err inherit_attributes(struct edit *edit, struct bytes key, struct kv_record *record);
/* Call it after a client's deletions. Those folders go with their last key, like directories that have no record. */
void inherit_prune(struct edit *edit);
