/* SPDX-License-Identifier: Apache-2.0 */
/* The changes for a text message. One save in an editor can take a dozen revisions, so each file is reported once. */
#pragma once

#include "cli/notify/changes.h"

/* Adds each file's difference across the span, under its last revision and with the authors and messages of all. */
enum err net_changes_describe(const struct invocation *invocation, struct changes_span span, Notify__Message *message,
                              struct arena *arena);
