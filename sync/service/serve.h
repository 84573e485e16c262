/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs sync serve, and what other commands need to know about it. */
#pragma once

#include "api/control/control.h"
#include "client/terminal/invocation.h"

/* Returns only with an error. */
enum err serve_run(const struct invocation *invocation, struct problem *ret_problem);

/* Whether it runs on this machine. */
bool serve_is_running(void);
/* How far behind the running service is with a path; 0: it is not, or does not say. Otherwise sets the reason. */
uint64_t serve_behind_ms(const char *path, struct arena *arena, const char **ret_reason);
/* Makes the service look at all paths again, after a command has changed their state. */
void serve_wake(void);
