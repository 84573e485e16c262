/* SPDX-License-Identifier: Apache-2.0 */
/* The conflicts of an undo that appear only when its files are considered together, and the report of all conflicts. */
#pragma once

#include "cli/undo/revert.h"

/* Call this after revert_plan(). If the plan has conflicts, it names the files and their later authors, and fails. */
enum cli_exit conflicts_check(const struct revert *revert) MUST_USE;
/* Whether the plan lets the group or others enter this directory, or read this file, who now cannot. */
bool conflicts_opens(const struct revert_file *file);
