/* SPDX-License-Identifier: Apache-2.0 */
/* Who may read a file or enter a directory, by its owner, group, mode and ACL. A synced file counts with the owner that
 * it has on the machines. Root reads everything, and is ignored. These functions do no I/O. */
#pragma once

#include "api/control/control.h"

/* Describes somebody who can read `after` but not `before`, such as "all users". NULL if there is nobody. */
const char *readers_gained(const Etcfs__Control__ApplyFile *before, const Etcfs__Control__ApplyFile *after,
                           struct arena *arena);
/* Whether a local id stands for an owner that was stored before a conversion, and so grants nothing (base/idmap.h). */
bool readers_is_locked_out(uint32_t id);
