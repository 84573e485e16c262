/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Refuses the requests that a crash has made unsafe, before any handler sees them:
 *
 *  1. Those of the dead daemon's replay helper. It only pretends to change files, and this daemon would take its
 *     unlink(2) for a real one. The helper is being killed, but can still send requests until its system call ends.
 *  2. Changes that the kernel sends again. They may have been made already, and others may have followed.
 *  3. Those for a broken open file (handle.h). Such files also outlast later reloads.
 */
#pragma once

#include "fs/state/state.h"

enum leftovers_source { LEFTOVERS_OF_HAND_OVER, LEFTOVERS_OF_CRASH };

/* Call it once fs->handles_given covers all open files of the earlier daemons. */
struct leftovers *leftovers_new(struct fs *fs, enum leftovers_source source);
/* False: the process may be running, but cannot be watched. */
[[nodiscard]] bool leftovers_add_helper(struct fs *fs, pid_t pid);

/* The other functions accept a mount without leftovers. */

/* For session_serve(). */
bool leftovers_refuse(struct fs *fs, struct bytes request);
/* For the background thread: forgets the helpers that have ended, long before their pids can be used again. */
void leftovers_review(struct fs *fs);
/* A hand-over does not pass the helpers on, so it waits for their end. False: one still runs at that time. */
bool leftovers_await_helpers(const struct leftovers *leftovers, uint64_t until_ns);
void leftovers_free(struct leftovers *leftovers);
