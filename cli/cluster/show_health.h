/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs health: the verdict on the cluster, and its findings. */
#pragma once

#include "api/control/control.h"

enum { HEALTH_INDENT = 9 }; /* the width of the labels */

void health_print(const Etcfs__Control__Health *health, struct arena *arena);
