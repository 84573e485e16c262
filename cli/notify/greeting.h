/* SPDX-License-Identifier: Apache-2.0 */
/* The first message of a notifier. It shows that the command works, and whether the paths were understood. */
#pragma once

#include "cli/common/command.h"

/* Returns a phrase for the subject and the text, and logs each path that matches nothing. NULL: the cluster has not
 * answered, so try again. */
const char *greeting_compose(const struct invocation *invocation, const char *node, struct arena *arena);
