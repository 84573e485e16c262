/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets the daemon notice that its notifier has died, since a dead notifier cannot say so itself. All notifiers of a
 * node hold a shared lock on one file in the data directory, and one that is told to stop removes that file. If the
 * file exists without a lock, health reports notify_failing (replica/health/vitals.c).
 */
#pragma once

/* From now on, SIGTERM, SIGINT and SIGHUP remove the file before they end the process. */
void notify_running_begin(const char *data_directory);
/* Call this in each round in which the daemon has answered, because another notifier may have removed the file. */
void notify_running_renew(void);
