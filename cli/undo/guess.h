/* SPDX-License-Identifier: Apache-2.0 */
/* Without a range, the newest edit is only a guess at what the user means. If there is a sign that this edit is a good
 * one, it must not be undone on all machines unless somebody has looked at it. */
#pragma once

#include "cli/undo/revert.h"

/* If the guess is doubtful, it fails with --yes or if nobody can be asked, and otherwise warns. */
[[nodiscard]] enum cli_exit guess_check(const struct revert *revert);
