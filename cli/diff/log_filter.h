/* SPDX-License-Identifier: Apache-2.0 */
/* The options --since, --until and --author of etcfs log. */
#pragma once

#include <regex.h>

#include "api/control/control.h"
#include "cli/common/moment.h"

/* With --author, the first page is short, because it mainly reveals whose changes are unwanted. */
enum { LOG_FILTER_FIRST_CHANGES = 50 };

struct log_filter {
	struct moment since, until; /* `when` is NULL if the option is missing. Both are inclusive. */
	const char *author_text;    /* It also matches a user whose uid it is. */
	bool has_author;
	regex_t author;
	int64_t before; /* For the first LogRequest: no later change is needed. 0 if it must begin with the newest. */
};

/* The filter begins as {0}, and must be freed after a failure too. */
[[nodiscard]] enum cli_exit log_filter_read(const struct invocation *invocation, struct arena *arena,
                                            struct log_filter *filter);
void log_filter_fini(struct log_filter *filter);

/* Adds the author of the change to the request's unwanted ones, if the filter never shows that author. The node can
 * then spare itself the work on their changes. It need not, so log_filter_shows() still has to see every change. */
void log_filter_narrow(const struct log_filter *filter, const Etcfs__Control__Change *change, struct arena *arena,
                       Etcfs__Control__LogRequest *request);

/* The log is read backwards, so it ends with the first change that is too old. */
bool log_filter_has_ended(const struct log_filter *filter, const Etcfs__Control__Change *change);
bool log_filter_shows(const struct log_filter *filter, const Etcfs__Control__Change *change);
