/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps an undo from bringing back revoked access.
 *
 * A file of SSH keys, sudo rules or accounts can look as if nobody had touched it since the edit, although a key was
 * typed in again and then revoked. Only its history shows that. So an undo changes the content of such a file only if
 * the file has had no other content since the edit.
 */
#pragma once

#include "cli/undo/revert.h"

/* Whether any version of the file that the undo deals with holds sudo rules, SSH keys or an account. */
[[nodiscard]] enum cli_exit access_is_held(const struct revert *revert, const struct revert_file *file,
                                           bool *ret_is_held);
/* Sets the file's conflict if its history forbids the plan. */
[[nodiscard]] enum cli_exit access_check(const struct revert *revert, struct revert_file *file);
