/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the plan of an undo into one import, which is also how restore commits accounts and the files of a backup. */
#pragma once

#include "cli/undo/revert.h"

/* The request fails if a file that the plan changes or depends on has changed since the plan's revision. */
[[nodiscard]] enum cli_exit undo_request_build(const struct revert *revert, Etcfs__Control__ImportRequest *ret_request);
