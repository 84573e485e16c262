/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The files that are never synced although their names do not say so (for the others, see synced_skips()): those that
 * this machine's node uses, and private keys.
 *
 * Both sides leave such a file alone. But release 0.3 synced keys and certificates in /etc, and sync must not drop them
 * silently. There, a certificate is therefore still synced, and publishing a private key is held.
 */
#pragma once

#include "cli/sync/round.h"

/* Call this before a listing. Fails if the synced path as a whole belongs to the node. */
enum err excluded_find_places(const struct round *round, struct problem *ret_problem) MUST_USE;
/* Whether the last call of that has found the path. */
bool excluded_has_place(const char *path);
/* Call this after each listing. It ignores the secrets that only this machine has, and fails if the synced path itself
 * is one. */
enum err excluded_ignore_secrets(struct round *round, struct problem *ret_problem) MUST_USE;
/* Holds the secrets that are about to be published. */
void excluded_hold_secrets(struct round *round);

/* The --except that looks like a list of patterns, one of which would exclude this new file. NULL: there is none. */
const char *excluded_find_list(const struct synced *synced, const struct name *name);
/* After the rule, for STEP_SEND: holds such a file, and then returns true. Not even a push publishes it. */
bool excluded_hold_listed(struct round *round, struct name *name);
