/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Starting diff(1) takes longer than comparing a typical file, so comparisons wait until one process can do many.
 *
 * While any are waiting, `stdout` and `stderr` are replaced to keep all output in order. Text for stdout waits with the
 * comparisons. Anything for stderr, such as an error, a question or the spinner, first makes the batch print itself.
 * Only for a process with one thread.
 */
#pragma once

#include "cli/diff/lines.h"

/* Like lines_print_difference(), but the output may wait. The contents must differ. A failure can also be that of an
 * earlier comparison. */
[[nodiscard]] enum cli_exit batch_add(const struct lines *before, const struct lines *after);
/* Prints all that is waiting. */
[[nodiscard]] enum cli_exit batch_print(void);
/* The same at the end of work that may have called batch_add(), even if it has failed. Returns the status of that work,
 * unless the batch fails. */
[[nodiscard]] enum cli_exit batch_finish(enum cli_exit status);
