/* SPDX-License-Identifier: Apache-2.0 */
/* Tells from /proc whether another process runs in a container. ON_ANY_THREAD */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Whether the process has our root directory, or that of process 1. A sandboxed service has its own mounts, but the
 * host's root directory. `process` is its open directory in /proc. False in doubt. */
bool process_has_hosts_root(int process);
/* Whether the thread is in a container whose ids are unrelated to the host's accounts: it has another root directory
 * and PID namespace, but the same user namespace. A chroot and a rootless container run as accounts of the host. False
 * in doubt. */
bool process_has_own_accounts(int32_t thread);
