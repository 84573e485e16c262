/* SPDX-License-Identifier: Apache-2.0 */
/* The changes to the paths of etcfs notify, with the diffs that every user could read. */
#pragma once

#include "cli/common/command.h"
#include "cli/notify/notify.pb-c.h"

struct changes_span {
	int64_t after, until;
};

/* The revision of the newest change in the span, or span.after if it has none. */
enum err changes_find(const struct invocation *invocation, struct changes_span span, int64_t *ret_revision) MUST_USE;
enum err changes_describe(const struct invocation *invocation, struct changes_span span, Notify__Message *message,
                          struct arena *arena) MUST_USE;
