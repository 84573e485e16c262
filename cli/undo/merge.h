/* SPDX-License-Identifier: Apache-2.0 */
/* Takes an edit out of a file that may have changed again since. */
#pragma once

#include "cli/undo/revert.h"

/* All three versions exist. Sets either the file's wanted version, or its conflict. */
[[nodiscard]] enum cli_exit merge_file(const struct revert *revert, const struct file_versions *versions,
                                       struct revert_file *file);
/* Whether a file with this content holds sudo rules, SSH keys or an account. */
bool merge_is_access_file(struct bytes key, struct bytes text);
