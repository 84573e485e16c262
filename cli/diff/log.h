/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs log --revisions: a line for each event, or a line of JSON for each change. */
#pragma once

#include "api/control/control.h"
#include "cli/diff/log_filter.h"

/* Prints at most `wanted` changes. *ret_has_any: the path has a history. */
[[nodiscard]] enum cli_exit log_show_revisions(const struct invocation *invocation, const struct log_filter *filter,
                                               int64_t wanted, bool *ret_has_any);
void log_print_message(struct bytes rest, int indent, struct arena *arena);
/* Removes the events that are about other accounts. */
void log_select_account(const char *account, Etcfs__Control__Change *change);

/* An answer to the request has only some events of a large change. This adds the others, in the arena, but stops once
 * there are `events_max`. */
[[nodiscard]] enum cli_exit log_complete(const struct invocation *invocation, Etcfs__Control__LogRequest request,
                                         size_t events_max, Etcfs__Control__Change *change, struct arena *arena);
