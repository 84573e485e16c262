/* SPDX-License-Identifier: Apache-2.0 */
/* A FUSE request does not say which system call it belongs to, but /proc does while the caller waits. ON_ANY_THREAD */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* True if the thread is in one of the common system calls that hold no lock while they ask for a directory's
 * attributes, such as stat(2). False if it is in another call, or if the daemon may not inspect it. */
bool system_call_only_reads(int32_t thread);
