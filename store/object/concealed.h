/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Programs on the mount have no roles. So while etcd's authentication is enabled, the files and directories that
 * clients have made are shown as root's and private, until somebody sets their permissions.
 *
 * Nothing is stored for this: changing a key's attributes would change its revision, and wake the clients that watch
 * it. Like the translation of owners (base/idmap.h), the setting belongs to the process. It follows the newest state,
 * and also applies to old revisions. ON_ANY_THREAD
 */
#pragma once

#include "store/object/attr.h"

/* The key of the mount's root directory, without its final '/'. That directory and those above it are never concealed.
 * Call it before any thread starts. The key is lent for ever. */
void concealed_set_root(const char *key);
/* See kv_law.follow_users. */
void concealed_follow_users(bool are_enabled);
bool concealed_is_on(void);

/* Adjusts the attributes of a key. `record` is NULL for a directory without a marker. */
void concealed_apply(struct bytes key, const struct kv_record *record, struct attr *attr);

/* Changes whenever files get other owners or modes without a change in the store. It includes idmap_checksum(). */
uint32_t concealed_checksum(void);
