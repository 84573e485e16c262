/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs watch --exec. */
#pragma once

#include "cli/common/command.h"

/* Runs --exec or --reload after each change at, below or behind the path, until it is interrupted. */
enum cli_exit reload_follow(const struct invocation *invocation, struct bytes path, struct arena *arena);
