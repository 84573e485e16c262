/* SPDX-License-Identifier: Apache-2.0 */
/* The conflicts of an undo that appear only when its files are considered together, and the report of all conflicts. */
#pragma once

#include "cli/undo/revert.h"

/* Call this after revert_plan(). If the plan has conflicts, it names the files and their later authors. It then fails,
 * unless a person is there to confirm the rest, and sets `is_partial`. */
[[nodiscard]] enum cli_exit conflicts_check(struct revert *revert);
