/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether a path outside /etc can be synced right now. Unlike /etc, such a path may be on a filesystem that is
 * not always mounted, and below directories that other users control.
 *
 *  1. A round touches the path only while root alone can change the directories above it.
 *  2. It does not touch the path while its filesystem is missing. The empty mount point is therefore neither taken for
 *     a deletion nor filled with the cluster's files.
 *  3. Changes that are found after the filesystem was exchanged, or after 1. was violated, are not edits.
 */
#pragma once

#include "client/local/synced.h"
#include "sync/policy/state.h"

/* `known` is where earlier rounds have found the path. ret_location is also set after a failure. */
enum err location_find(const struct synced *synced, const struct location *known, struct arena *arena,
                       struct location *ret_location, struct problem *ret_problem);
/* Fails unless the path is still where location_find() has found it. */
enum err location_confirm(const struct synced *synced, const struct location *location, struct problem *ret_problem);
/* The deepest existing directory at or above the path. */
const char *location_directory(const char *path, struct arena *arena);
