/* SPDX-License-Identifier: Apache-2.0 */
/* Tells which service or container a process belongs to. */
#pragma once

#include "base/arena.h"

/* Its control group in systemd's hierarchy, such as "/system.slice/nginx.service". Empty if the process has gone. */
const char *cgroup_of_process(uint32_t pid, struct arena *arena);
