/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets the daemon notice that its notifier has died or hangs, since such a notifier cannot say so itself. All notifiers
 * of a node hold a shared lock on one file in the data directory, and one that is told to stop removes that file.
 *
 * Each lock begins at the offset that equals its holder's deadline, in seconds of the steady clock, and each round
 * moves it on. Unlike a file's time, this needs no disk, and is not affected when the wall clock is set. If the file
 * exists without a lock, or a deadline has passed, health reports notify_failing (replica/health/vitals.c).
 */
#pragma once

#include <stdbool.h>

/* From now on, SIGTERM, SIGINT and SIGHUP remove the file before they end the process. */
void notify_running_begin(const char *data_directory);
/* Call this in each round. If another notifier has removed the file, it is created again once the daemon answers. */
void notify_running_renew(bool is_connected);
