/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the command of etcfs lock, and makes sure that no part of it outlives the lock. That takes three processes, and
 * each has the locked file open:
 *
 *   etcfs        the one that the user has started. It passes signals on to the keeper, and exits with its status.
 *    |- asker    keeps asking the mount how long the lock is safe. It hangs as long as a stopped node does.
 *    `- keeper   starts the job, adopts its orphans, and ends them all after a signal or when the last answer expires.
 *        `- sh   the job, which does not inherit the file
 *
 * If etcfs gets SIGKILL, the other two hold and watch the lock until the job ends. If the keeper gets it, etcfs kills
 * the job. Processes that the job leaves in the background survive only if its shell exits by itself.
 */
#pragma once

#include "cli/common/command.h"

/* Until when the lock on the file is safe, by clock_steady_ns(). 0: it is lost, see errno. */
uint64_t lock_sure_until_ns(int file);
/* Returns the status of the command. After a signal, it ends this process by that signal instead. */
enum cli_exit lock_job_run(int file, const char *name, const char *command, uint64_t until_ns);
