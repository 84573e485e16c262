/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The file of the audit log. It has whole lines: the rest of a line after a crash or on a full disk is removed. Only
 * its owner can read it. Errors are returned, and not logged.
 */
#pragma once

#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "mountd/audit/line.h"

/* Opens the file, or creates it. *ret_revision: that of its last line. If the file is empty, that of the newest
 * uncompressed file beside it whose name continues its own, as logrotate names them. 0: there is none, or it is of
 * another cluster. ERR_INVALID: it is no audit log, and stays as it is. ERR_NOT_FOUND, ERR_PERMISSION, ERR_NO_SPACE,
 * ERR_IO. */
enum err logfile_open(const char *path, uint64_t cluster, int *ret_fd, int64_t *ret_revision);
/* Appends all lines, or none. */
enum err logfile_append(int fd, struct bytes lines);
