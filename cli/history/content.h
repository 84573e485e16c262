/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the contents of file versions, and prints their differences. */
#pragma once

#include "cli/common/command.h"
#include "cli/history/file_version.h"

/* The file must exist. Its content is in the arena, or borrowed from the version. */
[[nodiscard]] enum cli_exit content_read(const struct invocation *invocation, const struct file_version *version,
                                         struct arena *arena, struct bytes *ret_content);
/* Prints the difference as etcfs diff does, but includes the text of an added or removed file. Both are known. */
[[nodiscard]] enum cli_exit content_print_difference(const struct invocation *invocation,
                                                     const struct file_version *before,
                                                     const struct file_version *after);
