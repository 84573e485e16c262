/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs health: the verdict on the cluster, and its findings. */
#pragma once

#include "api/control/control.h"
#include "cli/common/command.h"

enum { HEALTH_INDENT = 9 }; /* the width of the labels */

void health_print(const Etcfs__Control__Health *health, struct arena *arena);
/* Replaces the status of a daemon that has just started by a later one, until it has reached the other members or has
 * had its time for that. */
enum cli_exit health_await_connection(const struct invocation *invocation, struct arena *arena,
                                      const Etcfs__Control__StatusResponse **response);
