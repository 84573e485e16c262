/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Notices that the disk of the backups is not mounted: then the directory is empty or missing, and on another disk. A
 * note in the data directory, DATA/backup.place, has two lines: the directory, and where its disk was mounted when the
 * last backup was made.
 */
#pragma once

#include "base/problem.h"

/* The path is that of an existing directory. ERR_IO: logged. */
enum err place_note(const char *data_directory, const char *path);
/* The directory `path` has no backups, or does not exist. ERR_OK: it never had any. ERR_NOT_FOUND: it had some, and is
 * on the same disk. ERR_UNREACHABLE with the problem: that disk is not mounted. */
enum err place_check_empty(const char *data_directory, const char *path, struct problem *ret_problem);
