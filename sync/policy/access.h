/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Access files are the rules of sudo, and the keys and principals that sshd accepts. A change of one may be a
 * revocation, so fewer things can delay it than other changes.
 */
#pragma once

#include "sync/policy/context.h"

/* Takes the next line that is not a comment off the content of an access file. Empty at the end. */
struct bytes access_next_line(struct bytes *rest);
/* Whether the new content of an access file only lacks lines of the old one. Comments do not count. */
bool access_only_drops_lines(struct bytes old, struct bytes new);
/* The same for this side's version of a name, compared with the other side's. False if it is not an access file. */
bool access_only_revokes(const struct policy *policy, const struct name *name, enum side side);
/* Whether the new content lacks a line of the old one, whatever it has gained. The order of the lines counts. */
bool access_drops_any_line(struct bytes old, struct bytes new);
/* Whether applying the cluster's version would remove a line from this access file. False if that would also replace
 * a local change. */
bool access_loses_lines(const struct policy *policy, const struct name *name);
/* Whether copying this side's content, or its deletion, would take access away on the other side. */
enum removal access_find_removal(const struct policy *policy, const struct name *name, enum side from);
/* Whether the step of a file takes access away. Replacing a file that has come back from a backup does. */
bool access_is_revoked(const struct policy *policy, const struct name *name);
