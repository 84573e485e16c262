/* SPDX-License-Identifier: Apache-2.0 */
/* The view of etcfs log that lists edits. */
#pragma once

#include "cli/diff/log_filter.h"
#include "cli/history/reader.h"

/* Prints at most `limit` edits. The filter judges each by its last change. *ret_has_any: the path has a history. */
[[nodiscard]] enum cli_exit edits_show(struct edit_reader *reader, const struct log_filter *filter, int64_t limit,
                                       bool *ret_has_any);
/* Prints the revisions, the time, the author and the messages. */
void edit_print_heading(const struct edit_reader *reader, const struct edit *edit);
/* "41-56", or "41" for a single revision. */
const char *edit_name(const struct edit *edit, struct arena *arena);
