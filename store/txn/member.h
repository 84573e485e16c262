/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rows of members: one for each member of the newest configuration, and one for each former member, forever. They
 * are read only from the database. So an entry that changes who is a member is written before the next entry is
 * applied.
 */
#pragma once

#include "store/mvcc/batch.h"
#include "store/store.h"

/* Changes the rows to those of a configuration. */
void members_follow(struct batch *batch, const struct store_entry *entry);
/* Changes the name and addresses of a member. ERR_NOT_FOUND: it is not a member. ERR_INVALID, ERR_TOO_LARGE. */
enum err member_publish(struct batch *batch, const struct kv_member *member);
void member_begin(struct batch *batch, const struct kv_member *member);
/* Records a member of an earlier cluster as a removed member without a vote. */
void member_remember(struct batch *batch, const struct kv_member *member);
