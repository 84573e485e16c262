/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs log: a line for each event, or a line of JSON for each change. */
#pragma once

#include "api/control/control.h"
#include "cli/common/command.h"

/* An answer to the request has only some events of a large change. This adds the others, in the arena. */
enum cli_exit log_complete(const struct invocation *invocation, Etcfs__Control__LogRequest request,
                           Etcfs__Control__Change *change, struct arena *arena) MUST_USE;
