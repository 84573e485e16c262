/* SPDX-License-Identifier: Apache-2.0 */
/* An edit of files that only other members check is saved unchecked. This waits briefly for what their checks say. */
#pragma once

#include "cli/change/change.h"

/* For a change that has been committed. Fails, with the check's output and the way back, if a member refuses it. */
[[nodiscard]] enum cli_exit edit_await_verdict(const struct change *change);
