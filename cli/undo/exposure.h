/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps an undo from giving content a new reader.
 *
 * An undo combines content and permissions from different times. Somebody may have stored a secret because the edit had
 * made the file private, or may have opened the file because the edit had removed a secret. So content that was saved
 * after the edit gets no reader that it lacks now, and content that comes back gets none that it lacked before the
 * edit.
 */
#pragma once

#include "cli/undo/revert.h"

/* Sets a conflict if the file's wanted version would break that rule. */
[[nodiscard]] enum cli_exit exposure_check(const struct revert *revert, struct revert_file *file);
/* Whether the plan lets somebody enter this directory who now cannot. */
bool exposure_opens(const struct revert_file *directory);
