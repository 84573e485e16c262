/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the processes of a user on this machine. */
#pragma once

#include <sys/types.h>

#include "base/arena.h"

/* A command that would kill all processes whose real or effective uid is this one, or NULL if there are none. The same
 * uid in a container that root has started is another user's, so such processes neither count nor would be killed. */
const char *processes_kill_command(uid_t uid, struct arena *arena);
