/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recognizes access files: the rules of sudo, and the keys and principals that sshd accepts. A change of one may be a
 * revocation, so less can hold it up than other changes.
 */
#pragma once

#include "cli/local/synced.h"
#include "cli/sync/names.h"

/* Sets `access` and `lists_revoked` of the names that are not settled. */
void access_classify(const struct synced *synced, struct names *names);
/* The patterns from sshd's configuration that can match files in this path. */
struct setting_list access_patterns_in(const struct synced *synced, struct arena *arena);
/* The values of sshd's settings whose keywords match the pattern, including those in Match blocks, which apply to some
 * users. The list does not end with NULL. */
struct setting_list access_read_sshd(const char *pattern, struct arena *arena);
/* Takes the next line that is not a comment off the content of an access file. Empty at the end. */
struct bytes access_next_line(struct bytes *rest);
/* Whether the new content of an access file only lacks lines of the old one. Comments do not count. */
bool access_only_revokes(struct bytes old, struct bytes new);
