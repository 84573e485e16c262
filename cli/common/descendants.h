/* SPDX-License-Identifier: Apache-2.0 */
/* Signals all processes below this one, also those in other process groups and sessions. The caller must be a subreaper
 * (PR_SET_CHILD_SUBREAPER), or it loses track of the processes whose parents have exited. */
#pragma once

#include <sys/types.h>

/* Skips the process group `spared`, unless that is 0. A process that is forked meanwhile can be missed. Without a /proc
 * of this PID namespace, it finds no process. */
void descendants_signal(int number, pid_t spared);
