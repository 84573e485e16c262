/* SPDX-License-Identifier: Apache-2.0 */
/* Copies standard input or a pipe to a temporary file without a name, in TMPDIR or /var/tmp. */
#pragma once

#include "base/bytes.h"
#include "base/err.h"
#include "base/problem.h"

/* `head`: the bytes that were read from it already. ERR_NO_SPACE, ERR_PERMISSION, ERR_IO. */
enum err spool_copy(struct bytes head, int from, int *ret_fd, struct problem *ret_problem);
