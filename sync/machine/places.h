/* SPDX-License-Identifier: Apache-2.0 */
/* The files that this machine's node uses. They are never synced, although their names do not say so. */
#pragma once

#include "client/local/synced.h"
#include "client/terminal/invocation.h"

/* Call this before a listing. Fails if the synced path as a whole belongs to the node. */
enum err places_find(const struct invocation *invocation, const struct synced *synced, struct problem *ret_problem);
/* Whether the last places_find() has found that this path belongs to the node. */
bool places_have(const char *path);
