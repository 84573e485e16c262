/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The open files that a crash has broken. Their programs keep running, so the administrator has to be told about them.
 *
 * A broken file that had a lock stays in the lock table as a lost holder until it is closed. The attributes lock_left
 * and lock_token belong to the file and not to a descriptor, so its program would otherwise read the next holder's.
 */
#pragma once

#include "fs/stage/stage.h"

/* Breaks the open file, and reports that in the log and to health. Does nothing if it is already broken. */
void broken_add(struct fs *fs, struct handle *handle);
/* The same for a file through which this process had taken a lock. The pid is 0 if it is unknown. */
void broken_add_locked(struct fs *fs, struct handle *handle, int32_t pid);
/* For the background thread. Before Linux 6.9, a crash can swallow the RELEASE of a file, whose lost holder would then
 * stay for ever. This removes the lost holders of files that no process has open. */
void broken_review(struct fs *fs);
