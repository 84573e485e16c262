/* SPDX-License-Identifier: Apache-2.0 */
/* The diff of a file in a notification. It shows only what every user could read. */
#pragma once

#include "api/control/control.h"
#include "cli/common/command.h"
#include "cli/history/net.h"
#include "cli/notify/notify.pb-c.h"

enum { DIFFS_MAX = 30 /* in one message */ };

/* Sets the file's diff across all the edits, or its note. Fails only if diff_may_retry(). */
enum err diff_add(const struct invocation *invocation, struct key_history history, size_t *diffs_left,
                  Notify__File *file, struct arena *arena);
/* Whether a request has failed only because the cluster did not answer. */
bool diff_may_retry(enum err err);
/* Escapes the control characters, except for tabs and line ends. */
char *diff_escape(struct bytes text, struct arena *arena);
