/* SPDX-License-Identifier: Apache-2.0 */
/* Checks and writes a path's entry in the list, for etcfs sync add and import. These functions print their errors. */
#pragma once

#include "cli/sync/session.h"

/* Whether the path can be synced alongside those in session->list. Asks before it lets a guard be dropped. */
enum cli_exit entry_check(const struct session *session, const struct synced *synced) MUST_USE;
bool entry_is_listed(const struct synced *synced, struct arena *arena);

/* Keeps other commands from adding this path, or one that overlaps with it. Returns -1 on failure. */
int entry_lock(const struct synced *synced, struct arena *arena);
void entry_unlock(int lock);
/* Sets synced->is_paused from the old entry, and session->has_changed if the entry was different. */
enum cli_exit entry_write(struct session *session, struct synced *synced) MUST_USE;
