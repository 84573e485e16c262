/* SPDX-License-Identifier: Apache-2.0 */
/* The options --since, --until and --author of etcfs log. */
#pragma once

#include <regex.h>

#include "api/control/control.h"
#include "cli/common/moment.h"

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

/* The log is read backwards, so it ends with the first change that is too old. */
bool log_filter_has_ended(const struct log_filter *filter, const Etcfs__Control__Change *change);
bool log_filter_shows(const struct log_filter *filter, const Etcfs__Control__Change *change);
