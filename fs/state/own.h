/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests that the daemon makes on its own mount. Its libraries read files such as /etc/hosts, which can be links into
 * the mount. These requests must not wait for the cluster: the node may need the file to find the cluster. So they read
 * what is applied here. Before the mount is served, they fail (fs/restart/backlog.h).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* True for a thread of this process, and for a child that runs the same program: a helper, or a check.
 * `thread` is numbered as in the kernel's requests. ON_ANY_THREAD */
bool own_thread(int32_t thread);
/* True if the thread runs a program with the name of ours, such as `etcfsd --reload`. Slower. ON_ANY_THREAD */
bool own_program(int32_t thread);
