/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A small file in memory that outlives each daemon (record.proto). Under the supplied unit, it is in the runtime
 * directory, so it also outlives the supervisor. The daemon holds a lock on it, by which the next supervisor finds the
 * daemon. The supervisor writes to it only while there is no daemon.
 */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "mountd/supervisor/record.pb-c.h"

void record_open(void);
/* Returns an empty record if the file is new or damaged. */
Supervisor__Record record_read(void);
void record_write(const Supervisor__Record *record);
/* Notes that the daemon has exited without a crash. */
void record_note_exit(void);
/* The lock lasts until this process exits. */
void record_lock(void);
/* Returns the process that has the lock, or 0. */
pid_t record_find_daemon(void);
/* Whether systemd has removed the runtime directory, because the unit has stopped for good. */
bool record_is_removed(void);
