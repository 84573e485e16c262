/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes access files (sync/policy/access.h), by their usual names and by sshd's configuration. */
#pragma once

#include "client/local/synced.h"
#include "sync/policy/names.h"

/* Sets `access`, `lists_revoked` and `has_access_name` of the names that are not settled. */
void access_classify(const struct synced *synced, struct names *names);
/* The size of the largest local access file, whether it is settled or not; `least` if none is larger. */
uint64_t access_largest_size(const struct synced *synced, const struct names *names, uint64_t least);
/* The patterns from sshd's configuration that can match files in this path. */
struct setting_list access_patterns_in(const struct synced *synced, struct arena *arena);
/* The values of sshd's settings whose keywords match the pattern, including those in Match blocks, which apply to some
 * users. The list does not end with NULL. */
struct setting_list access_read_sshd(const char *pattern, struct arena *arena);
