/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Flushing a whole filesystem can take many seconds, and not even SIGKILL interrupts it. If the daemon crashed while
 * one of its threads was doing that, it would keep its locks, and the mount would wait for the next daemon until the
 * flush had ended. So a child process makes the call.
 */
#pragma once

/* Like syncfs(2). The descriptor must not hold a lock, because the child keeps it open. ON_ANY_THREAD */
int copy_flush_filesystem(int fd);
