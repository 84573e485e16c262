/* SPDX-License-Identifier: Apache-2.0 */
/* The changes to the paths of etcfs notify, with the diffs that every user could read. */
#pragma once

#include "api/control/control.h"
#include "cli/common/command.h"
#include "cli/notify/notify.pb-c.h"

struct changes_span {
	int64_t after, until;
};

/* The revision of the newest change in the span, or span.after if it has none. */
enum err changes_find(const struct invocation *invocation, struct changes_span span, int64_t *ret_revision);
/* Asks for the newest changes of the span. The answer may have older ones too. */
Etcfs__Control__LogRequest changes_request(const char *path, struct changes_span span, uint32_t limit);
bool changes_is_news(const Etcfs__Control__Event *event);
/* Everything about a change except its files. */
Notify__Change *changes_heading(const Etcfs__Control__Change *change, struct arena *arena);
/* Adds the newest revisions one by one, as --json reports them. */
enum err changes_describe(const struct invocation *invocation, struct changes_span span, Notify__Message *message,
                          struct arena *arena);
